package released

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// A cluster of the last release without an index builds it while clients write and leaders are
// killed. The result equals a recount on every node, and so does that of "registry reindex".
func TestIndexIsBuiltUnderLoadAndLeaderKills(t *testing.T) {
	testtier.Soak(t)
	old := programsOf(t, releases(t)[5]) // 5c8c48c
	t.Parallel()
	u, rnd := startUpgrade(t, old, 3), testrand.New(t)
	u.keepRetrying = true
	const objects = 2500 // five steps
	u.fillEmpty(objects)
	u.obey(old.partctl, "upgrade --hold")
	u.restartAll(today)
	u.under(rnd, func() {
		u.notYet(1, "registry", "reindex")
		u.operate(1, "upgrade", "--release")
		// On a busy machine a build can end before its leader is killed. Then another one is tried.
		for kills, builds := 0, 0; kills < 2 || builds < 2; builds++ {
			if builds > 0 {
				u.operate(u.leader(), "registry", "reindex")
			}
			kills += u.killLeaderWhileIndexing()
			for node := 1; node <= u.Count(); node++ {
				u.recountIndex(node, objects)
			}
			t.Logf("%d builds, %d of them interrupted", builds+1, kills)
			if builds == 10 {
				t.Fatal("the builds always end before a leader is killed")
			}
		}
	})
}

// fillEmpty stores empty objects, which are quick to write because they have no chunks.
func (u *upgrade) fillEmpty(objects int) {
	u.T.Helper()
	writers := make([]int, 50)
	for i := range writers {
		writers[i] = i
	}
	client := u.Client(u.leader())
	u.Must(errors.Join(fanout.Map(writers, func(first int) error {
		for i := first; i < objects; i += len(writers) {
			if err := client.PutObject(u.T.Context(), bucket, fmt.Sprint("empty/", i), strings.NewReader(""), 0); err != nil {
				return err
			}
		}
		return nil
	})...))
}

// indexBuild returns the progress on a node that has the cluster version, or nil if it is done.
func (u *upgrade) indexBuild(node int) (*admin.IndexBuild, error) {
	is, err := u.version(node)
	if err == nil && is.Version < metadata.Version7 {
		err = fmt.Errorf("the cluster has version %d", is.Version)
	}
	if err != nil {
		return nil, err
	}
	s, err := u.Status(node)
	return s.IndexBuild, err
}

// killLeaderWhileIndexing kills the leader once a part of the index is built, restarts it, and waits
// for the rest. It returns 1 if another leader had to finish the build, else 0.
func (u *upgrade) killLeaderWhileIndexing() (interrupted int) {
	u.T.Helper()
	leader := u.leader()
	u.Await("the first step of the index", func() error {
		build, err := u.indexBuild(leader)
		if build != nil && build.Rows == 0 {
			err = errors.New("no rows yet")
		}
		return err
	})
	u.Must(u.Kill(leader))
	if build, _ := u.indexBuild(leader%u.Count() + 1); build != nil {
		interrupted = 1
	}
	u.leader()
	u.Must(u.Start(leader))
	u.AwaitReady()
	for node := 1; node <= u.Count(); node++ {
		u.Await("a complete index", func() error {
			build, err := u.indexBuild(node)
			if build != nil {
				err = fmt.Errorf("node %d has %d rows", node, build.Rows)
			}
			return err
		})
	}
	return interrupted
}

// recountIndex checks a node's copy twice: partctl derives the whole index again when it verifies
// the backup, and this test counts by the description in formats.md.
func (u *upgrade) recountIndex(node, leastObjects int) {
	u.T.Helper()
	path := filepath.Join(u.T.TempDir(), "backup")
	u.operate(node, "registry", "backup", path)
	backup, err := os.ReadFile(path)
	u.Must(err)
	rows := backupRows(backup)
	count := map[string]uint64{}
	for key, value := range rows {
		count[key[:1]]++
		var upload []byte
		switch first, _ := binary.Uvarint(value); {
		case key == "Y":
			count["counted g"] = first
		case key[0] == 'Y':
			count["counted p"] += first
		case key[0] == 'g' && value[16] != 1: // not for a single part
			upload = value[:16]
		case key[0] == 'o':
			_, rest := cutField(value) // bucket
			_, rest = cutField(rest)   // key
			upload = rest[:16]
		}
		if upload != nil {
			count["references"]++
			if _, found := rows["j"+string(upload)+key]; !found {
				u.T.Fatalf("node %d: row %q is not in the index", node, key)
			}
		}
	}
	if count["o"] < uint64(leastObjects) || count["j"] != count["references"] || count["p"] != count["counted p"] || count["g"] != count["counted g"] {
		u.T.Fatalf("node %d: the index differs from the rows: %v", node, count)
	}
}

// backupRows reads a verified backup.
func backupRows(backup []byte) map[string][]byte {
	const headerSize, frameHeaderSize = 41, 8
	rows, r := map[string][]byte{}, bytes.NewBuffer(backup[headerSize:])
	for r.Len() > 0 {
		size := binary.LittleEndian.Uint32(r.Next(frameHeaderSize))
		for frame := r.Next(int(size)); len(frame) > 0; {
			var key []byte
			key, frame = cutField(frame)
			rows[string(key)], frame = cutField(frame)
		}
	}
	return rows
}

// cutField splits off a field that begins with its length.
func cutField(b []byte) (field, rest []byte) {
	size, n := binary.Uvarint(b)
	return b[n : n+int(size)], b[n+int(size):]
}
