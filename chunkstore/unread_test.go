package chunkstore_test

import (
	"errors"
	"maps"
	"path"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
)

const tombstonesFile = storeDir + "/tombstones"

// badRange fails the reads of some bytes of one file, until it is fixed or the file is replaced.
type badRange struct {
	vfs.FS
	name       string
	start, end int64
	fixed      atomic.Bool
}

func (b *badRange) Open(name string) (vfs.File, error) { return b.OpenWrite(name) }

func (b *badRange) OpenWrite(name string) (vfs.File, error) {
	f, err := b.FS.OpenWrite(name)
	if err != nil || name != b.name {
		return f, err
	}
	return badRangeFile{f, b}, nil
}

func (b *badRange) Rename(from, to string) error {
	if to == b.name {
		b.fixed.Store(true)
	}
	return b.FS.Rename(from, to)
}

type badRangeFile struct {
	vfs.File
	bad *badRange
}

func (f badRangeFile) ReadAt(b []byte, at int64) (int, error) {
	if !f.bad.fixed.Load() && at < f.bad.end && at+int64(len(b)) > f.bad.start {
		return 0, syscall.EIO
	}
	return f.File.ReadAt(b, at)
}

func wholeFileBad(fsys vfs.FS, name string) *badRange {
	return &badRange{FS: fsys, name: name, end: 1 << 40}
}

func openSwept(t *testing.T, fsys vfs.FS) *chunkstore.Disk {
	t.Helper()
	return openDisk(t, crashConfig(fsys, layout.DriveID{}))
}

func TestAnUnreadSegmentChangesNoFile(t *testing.T) {
	_, crashed, acknowledged := sweptDrive(t)
	must(t, crashed.Remove(indexFile))
	must(t, crashed.SyncDir(storeDir))
	segments := segmentFiles(t, crashed)
	for _, name := range segments {
		t.Run(path.Base(name), func(t *testing.T) {
			mem, l := crashed.Crash(), maps.Clone(acknowledged)
			bad := wholeFileBad(mem, name)
			d := openSwept(t, bad)
			if !slices.ContainsFunc(d.UnreadFiles(), func(u chunkstore.UnreadFile) bool {
				return path.Join(storeDir, u.Name) == name && errors.Is(u.Err, chunkstore.ErrUnreadable)
			}) {
				t.Errorf("unread files: %v", d.UnreadFiles())
			}
			must(t, l.churn(t, d, 100))
			d.Compact()
			for _, other := range segments {
				if !slices.Equal(readFile(t, mem, other), readFile(t, crashed, other)) {
					t.Errorf("%s has changed", other)
				}
			}
			if d.RetryUnread() {
				t.Error("RetryUnread succeeds while reads fail")
			}
			bad.fixed.Store(true)
			if !d.RetryUnread() {
				t.Error("RetryUnread fails although reads work")
			}
			must(t, d.Close())
			d = openSwept(t, bad)
			l.check(t, d)
			if unread := d.UnreadFiles(); unread != nil {
				t.Errorf("still unread: %v", unread)
			}
		})
	}
}

func TestSequenceNumbersOfUnreadFilesAreNotUsedAgain(t *testing.T) {
	t.Run("each start misses the newest segment", func(t *testing.T) {
		mem, _, l := sweptDrive(t)
		for start := range 3 {
			d := openSwept(t, wholeFileBad(mem, slices.Max(segmentFiles(t, mem))))
			must(t, l.churn(t, d, 100+10*start))
			must(t, d.Close())
		}
		l.check(t, openSwept(t, mem))
	})
	t.Run("tombstones of an emptied segment", func(t *testing.T) {
		mem, _, l := sweptDrive(t)
		d := openSwept(t, wholeFileBad(mem, slices.Max(segmentFiles(t, mem))))
		must(t, l.write(t, d, 100, 100))
		must(t, l.delete(t, d, 100))
		must(t, d.Close())
		d = openSwept(t, &badRange{FS: mem, name: tombstonesFile, end: 1})
		must(t, l.write(t, d, 101, 100))
		must(t, d.Close())
		l.check(t, openSwept(t, mem))
	})
}

// heal does what a node does: it writes the chunks that it cannot read, and deletes those that nothing references.
func (l ledger) heal(t *testing.T, d *chunkstore.Disk) (healed int) {
	for id, content := range l {
		_, err := chunkstoretest.Read(t.Context(), d, id, 0, -1)
		switch missing := errors.Is(err, chunkstore.ErrNotFound); {
		case content == nil && !missing:
			must(t, d.Delete(t.Context(), id))
		case content == nil || err == nil:
		case missing:
			must(t, chunkstoretest.Write(t.Context(), d, id, nil, content))
			if healed++; !d.MayReplaceUnread(id) {
				t.Errorf("chunk %s would not be verified before its old copy is discarded", id)
			}
		default:
			must(t, replaceChunk(t, d, id, content))
			healed++
		}
	}
	return healed
}

func TestBadSectorSweep(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	closed, crashed, acknowledged := sweptDrive(t)
	for state, base := range map[string]*vfs.Mem{"closed": closed, "crashed": crashed} {
		for _, name := range append(segmentFiles(t, base), tombstonesFile, indexFile) {
			try := func(t *testing.T, sector int) {
				start := int64(sector) * vfs.Align
				bad, l := &badRange{FS: base.Crash(), name: name, start: start, end: start + vfs.Align}, maps.Clone(acknowledged)
				d := openSwept(t, bad)
				if healed := l.heal(t, d); healed > 1 {
					t.Errorf("one sector has cost %d chunks", healed)
				}
				must(t, l.churn(t, d, 100))
				must(t, d.DiscardUnread())
				d.Compact()
				must(t, d.Close())
				d = openSwept(t, bad)
				if unread := d.UnreadFiles(); unread != nil {
					t.Errorf("unread after the discard: %v", unread)
				}
				l.check(t, d)
			}
			t.Run(state+"/"+path.Base(name), func(t *testing.T) {
				sectors := (len(readFile(t, base, name)) + vfs.Align - 1) / vfs.Align
				t.Run("first", func(t *testing.T) { try(t, 0) })
				t.Run("last", func(t *testing.T) { try(t, sectors-1) })
				sweep(t, sectors, 2, try)
			})
		}
	}
}

func TestDiscardingFreesTheUnreadSegment(t *testing.T) {
	mem := vfs.NewMem()
	d := openSwept(t, mem)
	must(t, ledger{}.write(t, d, 1, 17*layout.BlockSize))
	must(t, d.Close())
	old := segmentFiles(t, mem)
	d, l := openSwept(t, wholeFileBad(mem, slices.Max(old))), ledger{}
	must(t, l.write(t, d, 2, 100))
	must(t, d.DiscardUnread())
	if left := segmentFiles(t, mem); len(old) != 2 || len(left) != 1 {
		t.Errorf("segments before: %v, after: %v", old, left)
	}
	l.check(t, d)
}
