package journal

import (
	"bytes"
	"encoding/binary"
	"flag"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

var update = flag.Bool("update", false, "rewrite golden files")

func sampleVote() vote {
	return vote{
		owner:    codec.Owner{Cluster: layout.ClusterID{1, 2, 3}, Server: codec.Server{Node: layout.NodeID{4}, Generation: 5}},
		sequence: 6, term: 7, votedTerm: 6, candidate: layout.NodeID{9}.String(),
	}
}

// The encodings of an entry's envelope, the vote file and the witness file must not change by accident.
func TestGoldenFilesOfRaft(t *testing.T) {
	entry := &raft.Log{Index: 300, Term: 7, Type: raft.LogConfiguration, Data: []byte("configuration")}
	seal(entry, 0x01020304)
	for name, got := range map[string][]byte{
		"envelope.golden": entry.Extensions,
		"vote.golden":     sectorFile(t, sampleVote().encode()),
		"witness.golden":  sectorFile(t, witnessState{last: 300, term: 7, sum: 0x01020304, removed: 40, vote: 6}.encode()),
	} {
		path := filepath.Join("testdata", name)
		if *update {
			if err := os.WriteFile(path, got, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got, want) {
			t.Errorf("%s: %x, want %x", name, got, want)
		}
	}
}

// sectorFile returns the contents of a disk.Sector file that holds payload.
func sectorFile(t *testing.T, payload []byte) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "sector")
	if err := disk.CreateSector(vfs.Default, path, payload); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func FuzzVote(f *testing.F) {
	f.Add(sampleVote().encode())
	f.Add(append(vote{}.encode(), make([]byte, 100)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		v, err := decodeVote(b)
		if err != nil {
			return
		}
		if again := v.encode(); !bytes.HasPrefix(b, again) {
			t.Fatalf("%x encodes to %x", b, again)
		}
	})
}

func FuzzWitness(f *testing.F) {
	f.Add(witnessState{last: 3, term: 2, sum: 9, removed: 1, vote: 4}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := decodeWitness(b)
		if err != nil {
			return
		}
		if again := s.encode(); !bytes.HasPrefix(b, again) {
			t.Fatalf("%x encodes to %x", b, again)
		}
	})
}

func FuzzEnvelope(f *testing.F) {
	l := &raft.Log{Index: 1, Term: 2, Data: []byte("x")}
	seal(l, 3)
	f.Add(l.Extensions, l.Data, l.Index, l.Term, uint8(l.Type))
	f.Fuzz(func(t *testing.T, ext, data []byte, index, term uint64, kind uint8) {
		l := &raft.Log{Index: index, Term: term, Type: raft.LogType(kind), Data: data, Extensions: ext}
		e, err := unseal(l)
		if err != nil {
			return
		}
		if seal(l, e.prev); !bytes.Equal(l.Extensions, ext) {
			t.Fatalf("%x is sealed as %x", ext, l.Extensions)
		}
	})
}

// FuzzBoltPage checks that the validation of a bbolt file terminates and does not panic, whatever the pages
// contain. The fuzzer overwrites one page of a four-page file that has valid meta pages.
func FuzzBoltPage(f *testing.F) {
	f.Add(uint8(3), []byte{3, 0, 0, 0, 0, 0, 0, 0, boltLeaf, 0, 1, 0})
	f.Add(uint8(2), []byte{2, 0, 0, 0, 0, 0, 0, 0, boltBranch, 0, 1, 0, 0, 0, 0, 0, 16, 0, 0, 0, 0, 0, 0, 0, 2})
	f.Fuzz(func(t *testing.T, number uint8, b []byte) {
		pages := make([]byte, 4*logPageSize)
		for n := range uint64(2) {
			meta := pages[n*logPageSize+boltHeader:]
			order := binary.NativeEndian
			order.PutUint32(meta, boltMagic)
			order.PutUint32(meta[4:], boltVersion)
			order.PutUint32(meta[8:], logPageSize)
			order.PutUint64(meta[16:], 2)
			order.PutUint64(meta[40:], 4)
			order.PutUint64(meta[48:], n)
			order.PutUint64(meta[boltMetaSize-8:], fnvOf(meta[:boltMetaSize-8]))
		}
		copy(pages[int(number%4)*logPageSize:][:logPageSize], b)
		file := &boltFile{f: bytes.NewReader(pages)}
		m, err := file.meta()
		if err != nil {
			return
		}
		_ = file.checkTree(m)
		_ = file.checkPath(m, logsBucket, indexKey(uint64(crc32.ChecksumIEEE(b))))
	})
}
