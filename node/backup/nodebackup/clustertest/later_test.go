package clustertest

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

const laterVersion = int(metadata.Known) + 1

var versionField = regexp.MustCompile(`"(reads|version|cluster_version)": *\d+`)

func raiseVersions(text []byte) []byte {
	return versionField.ReplaceAll(text, fmt.Appendf(nil, `"$1":%d`, laterVersion))
}

func laterJSON(text []byte) []byte {
	text = versionField.ReplaceAll(raiseVersions(text), []byte(`$0,"unknown":[{}]`))
	return regexp.MustCompile(`"formed": *true`).ReplaceAll(text, []byte(`"formed":"a new type"`))
}

// laterSnapshot makes every row of the registry undecodable, extends those of the inventory, and adds a kind of row.
func laterSnapshot(snapshot []byte) []byte {
	const headerSize = 41
	le := binary.LittleEndian
	var in, out []byte
	for frames := snapshot[headerSize:]; len(frames) > 0; frames = frames[8+le.Uint32(frames):] {
		in = append(in, frames[8:][:le.Uint32(frames)]...)
	}
	take := func() []byte {
		size, n := binary.Uvarint(in)
		field := bytes.Clone(in[n:][:size])
		in = in[n:][size:]
		return field
	}
	var rows uint32
	add := func(key, value []byte) {
		out = append(binary.AppendUvarint(out, uint64(len(key))), key...)
		out = append(binary.AppendUvarint(out, uint64(len(value))), value...)
		rows++
	}
	for len(in) > 0 {
		switch key, value := take(), take(); {
		case rows == 0:
			add(key, laterJSON(value))
		case key[0] == 0:
			add(key, append(value, "a new field"...))
		default:
			add(key, append(bytes.Repeat([]byte{0xff}, 11), value...))
		}
	}
	add([]byte{0xfe}, []byte("a new kind"))
	frame := le.AppendUint32(le.AppendUint32(nil, uint32(len(out))), crc32.Checksum(out, crc32.MakeTable(crc32.Castagnoli)))
	return slices.Concat(snapshot[:headerSize], frame, out, le.AppendUint32(make([]byte, 4), rows))
}

// upgraded returns a client that sees the cluster at a later version.
func (s *site) upgraded() *admin.Client {
	return s.intercept(map[string]func(*exchange){
		"start": func(x *exchange) { x.respond(laterJSON(x.forward())) },
		"snapshot": func(x *exchange) {
			x.body = raiseVersions(x.body) // the node sends its inventory to any other release
			x.respond(laterSnapshot(x.forward()))
		},
	})
}

func worksWithALaterVersion(t *testing.T, s *site) {
	s.put(100, 200, 600<<10)
	s.backUp(s.Admin(1), options{Keep: 1})
	later := s.upgraded()
	for range 3 {
		s.put(300)
		if b := s.backUp(later, options{}); b.ClusterVersion != laterVersion || b.Objects != 3 || b.Copied > 300<<10 {
			t.Errorf("backup: %+v", b)
		}
		s.wantOnlyCurrentData()
	}
	s.onBackup(0, func(d *nodebackup.Dir, m *nodebackup.Manifest) {
		s.Must(d.CheckRegistry(t.Context(), m))
		_, err := d.PlanRestore(t.Context(), m, nodebackup.Target{DataDir: filepath.Join(t.TempDir(), "new")}, noProgress)
		if !errors.Is(err, metadata.ErrNewer) {
			t.Errorf("a restore ends with %v", err)
		}
	})
	for name, content := range s.files() {
		s.write(name, bytes.Replace(content, []byte(s.objects["1"]), make([]byte, 200), 1))
	}
	if lost := s.lostKeys(0); !slices.Equal(lost, []string{"1"}) {
		t.Errorf("the lost objects are %q, want 1", lost)
	}
}

// A later partctl needs no inventory, so its backups have none.
func keepsWhatItCannotInterpret(t *testing.T, s *site) {
	s.put(100)
	s.backUp(s.Admin(1), options{})
	original := s.files()["1.json"]
	var file struct{ Backup json.RawMessage }
	s.Must(json.Unmarshal(original, &file))
	later := laterJSON(file.Backup)
	s.write("1.json", fmt.Appendf(nil, `{"sha256":"%x","backup":%s}`, sha256.Sum256(later), later))

	s.put(200)
	if b := s.backUp(s.upgraded(), options{}); !strings.Contains(strings.Join(b.Warnings, "\n"), "not cleaned up") {
		t.Errorf("the warnings are %q", b.Warnings)
	}
	s.write("1.json", original)
	if lost := s.lostKeys(1); len(lost) > 0 {
		t.Errorf("the backup of a later partctl has lost %q", lost)
	}
}
