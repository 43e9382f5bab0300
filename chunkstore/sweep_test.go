package chunkstore_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
)

var sweepAll = flag.Bool("sweep-all", false, "fail every operation in TestFaultSweep, and every sector in TestBadSectorSweep")

// ledger has the content of each chunk whose write was acknowledged, and nil for each whose delete was.
type ledger map[layout.ChunkID][]byte

func (l ledger) write(t *testing.T, d *chunkstore.Disk, n, size int) error {
	id := chunkstoretest.ID(n)
	content := chunkstoretest.Content(id, size)
	err := chunkstoretest.Write(t.Context(), d, id, nil, content)
	if err == nil {
		l[id] = content
	}
	return err
}

func (l ledger) delete(t *testing.T, d *chunkstore.Disk, n int) error {
	id := chunkstoretest.ID(n)
	err := d.Delete(t.Context(), id)
	if err == nil {
		l[id] = nil
	} else if !errors.Is(err, chunkstore.ErrNotFound) {
		delete(l, id)
	}
	return err
}

// churn writes and deletes enough chunks to hit the records of sweptDrive, if their sequence numbers were used again.
func (l ledger) churn(t *testing.T, d *chunkstore.Disk, first int) error {
	for n := first; n < first+8; n++ {
		if err := l.write(t, d, n, 100); err != nil {
			return err
		}
		if err := l.delete(t, d, n); err != nil {
			return err
		}
	}
	return l.write(t, d, first+8, 100)
}

func (l ledger) check(t *testing.T, d *chunkstore.Disk) {
	t.Helper()
	for id, want := range l {
		got, err := chunkstoretest.Read(t.Context(), d, id, 0, -1)
		if want == nil && !errors.Is(err, chunkstore.ErrNotFound) {
			t.Errorf("deleted chunk %s is back: %v", id, err)
		}
		if want != nil && (err != nil || !bytes.Equal(got, want)) {
			t.Errorf("acknowledged chunk %s is lost: %v", id, err)
		}
	}
}

// sweptDrive returns a drive after a clean stop and after a crash. It has an index file that covers some segments,
// chunks that span segments, tombstones, and a segment that is due for compaction.
func sweptDrive(t *testing.T) (closed, crashed *vfs.Mem, l ledger) {
	closed, l = vfs.NewMem(), ledger{}
	d := openDisk(t, crashConfig(closed, layout.DriveID{}))
	for n := range 12 {
		must(t, l.write(t, d, n, 100_000))
	}
	d.AwaitBackground()
	must(t, d.SaveIndex())
	must(t, l.write(t, d, 12, 17*layout.BlockSize))
	must(t, l.write(t, d, 13, 9*layout.BlockSize))
	for n := 14; n < 18; n++ {
		must(t, l.write(t, d, n, 3000))
	}
	for _, n := range []int{0, 1, 2, 3, 5, 6, 7, 8, 11} {
		must(t, l.delete(t, d, n))
	}
	d.AwaitBackground()
	crashed = closed.Crash()
	must(t, d.Close())
	return closed, crashed, l
}

// outage fails `length` operations with EIO, beginning with number `first`.
type outage struct {
	first, length int64
	readsOnly     bool
	count         atomic.Int64
	over          atomic.Bool
}

func (o *outage) before(op vfs.Op) error {
	if o.over.Load() || o.readsOnly && op.Kind != vfs.OpRead {
		return nil
	}
	if n := o.count.Add(1) - 1; n >= o.first && n-o.first < o.length {
		return syscall.EIO
	}
	return nil
}

// survive opens, compacts and uses a drive during the outage. It then checks that nothing is lost or stuck.
func survive(t *testing.T, mem *vfs.Mem, l ledger, o *outage) {
	if d, err := chunkstore.OpenDisk(crashConfig(&vfs.Fault{FS: mem, Before: o.before}, layout.DriveID{})); err == nil {
		d.Compact()
		l.write(t, d, 50, 9*layout.BlockSize)
		l.delete(t, d, 10)
		d.SaveIndex()
		o.over.Store(true)
		if err := l.churn(t, d, 100); err != nil && d.Fenced() == nil {
			t.Errorf("the drive is stuck after the outage: %v", err)
		}
		d.Compact()
		d.Close()
	}
	d, err := chunkstore.OpenDisk(crashConfig(mem, layout.DriveID{}))
	must(t, err)
	defer d.Close()
	if d.Fenced() != nil {
		if o.readsOnly {
			t.Errorf("a failed read has fenced the drive: %v", d.Fenced())
		}
		d = reopenFenced(t, mem, d)
		must(t, d.RemoveFence())
	}
	must(t, l.churn(t, d, 200))
	d.Compact()
	l.check(t, openDisk(t, crashConfig(mem.Crash(), layout.DriveID{})))
}

// sweep runs try for each n below count, or for a sample of the given size.
func sweep(t *testing.T, count, sample int, try func(t *testing.T, n int)) {
	step := max(1, count/sample)
	if *sweepAll {
		step = 1
	}
	for n := testrand.New(t).IntN(step); n < count; n += step {
		t.Run(fmt.Sprint(n), func(t *testing.T) { try(t, n) })
	}
}

func TestFaultSweep(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	closed, crashed, l := sweptDrive(t)
	for state, mem := range map[string]*vfs.Mem{"closed": closed, "crashed": crashed} {
		for failing, readsOnly := range map[string]bool{"reads": true, "everything": false} {
			none := &outage{readsOnly: readsOnly}
			survive(t, mem.Crash(), maps.Clone(l), none)
			count := int(none.count.Load())
			if count < 10 {
				t.Fatalf("only %d operations were counted", count)
			}
			for duration, length := range map[string]int64{"once": 1, "for a while": 6, "until the end": math.MaxInt64} {
				t.Run(state+"/"+failing+"/"+duration, func(t *testing.T) {
					sweep(t, count, 6, func(t *testing.T, n int) {
						survive(t, mem.Crash(), maps.Clone(l), &outage{first: int64(n), length: length, readsOnly: readsOnly})
					})
				})
			}
		}
	}
}
