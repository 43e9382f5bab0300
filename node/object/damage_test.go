package object

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"math/bits"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/chunkstore/chunkstoretest"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
)

// drive is a chunk store on its own in-memory file system, with a single segment file.
type drive struct {
	*chunkstore.Disk
	fs     *vfs.Mem
	intact []byte      // the contents of the segment before any damage
	gone   atomic.Bool // simulates the loss of all chunks; atomic because abandoned reads may still check it
}

const driveDir = "/store"

// blocks returns the start and end offsets, in d.intact, of each block of a chunk, including its checksum.
func (d *drive) blocks(t *testing.T, id layout.ChunkID) (spans [][2]int) {
	t.Helper()
	r, err := d.Open(t.Context(), id, 0, -1)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	buf := make([]byte, chunkstore.MaxFrameSize)
	for {
		n, err := r.(chunkstore.FrameReader).NextFrame(buf)
		if errors.Is(err, io.EOF) {
			return spans
		}
		at := bytes.Index(d.intact, buf[:n])
		if err != nil || at < 0 {
			t.Fatalf("block %d of chunk %s is at %d, %v", len(spans), id, at, err)
		}
		spans = append(spans, [2]int{at, at + n})
	}
}

// driveBench is a Service with six drives and the scheme 4+2.
type driveBench struct {
	*Service
	drives []*drive // indexed by slot in the placement group
}

func newDriveBench(t *testing.T) *driveBench {
	b := &driveBench{}
	view := &layout.View{Drives: map[layout.DriveID]layout.DriveStatus{}}
	group := layout.Group{Epoch: 1, Purpose: layout.Purpose{Scheme: layout.Scheme{Data: 4, Parity: 2}}}
	drives := map[layout.DriveID]*drive{}
	for range group.Scheme.Total() {
		d := &drive{fs: vfs.NewMem()}
		var err error
		d.Disk, err = chunkstore.OpenDisk(chunkstore.DiskConfig{FS: d.fs, Dir: driveDir, Cluster: layout.ClusterID{1}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = d.Close() }) // all writes have finished
		b.drives, drives[d.ID()] = append(b.drives, d), d
		group.Slots = append(group.Slots, d.ID())
		view.Drives[d.ID()] = layout.DriveStatus{ID: d.ID(), Alive: true, Writable: true}
	}
	view.Groups = []layout.Group{group}
	log := slog.New(slog.DiscardHandler)
	b.Service = New(Config{
		Engine: erasure.New(erasure.Config{Hedge: time.Hour, Stall: time.Hour}),
		Holders: &holders.Lookup{
			View: func() *layout.View { return view },
			Drive: func(id layout.DriveID) (chunkstore.Store, error) {
				if drives[id].gone.Load() {
					return chunkstore.NewMemory(), nil
				}
				return drives[id], nil
			},
		},
		Attempts: &Attempts{Now: func() layout.RegistryTime { return 1 }}, Avoid: func(layout.DriveID, error) {},
		AvoidReads: NewAvoidance(nil, nil, log), Now: time.Now, Logger: log,
		Suspect: func(layout.UploadID, metadata.Part, int, error) {},
	})
	b.cfg.Attempts.Begin(1)
	t.Cleanup(func() { _ = b.cfg.Engine.Close() }) // waits, and never fails
	return b
}

func (b *driveBench) put(t *testing.T, body []byte) metadata.Part {
	t.Helper()
	p, err := b.storePayload(t.Context(), Payload{Body: bytes.NewReader(body), Size: int64(len(body))}, label{number: 1})
	if err != nil || p.Layout.DurableCount() != len(b.drives) {
		t.Fatalf("put = %b durable, %v", p.Layout.Durable, err)
	}
	return p.Part
}

func (b *driveBench) get(t *testing.T, p metadata.Part) ([]byte, error) {
	r, err := b.openPiece(t.Context(), piece{part: p, length: p.Size})
	if err != nil {
		return nil, err
	}
	return readPayload(r)
}

// damagedDrive is the argument of the functions in damages: a segment file to modify, and blocks that they can
// copy over others.
type damagedDrive struct {
	rnd     *rand.Rand
	file    []byte
	at      int      // offset of block in file
	block   []byte   // the block to damage
	chunk   [][]byte // all blocks of the chunk
	next    []byte   // another block of the chunk
	stale   []byte   // the corresponding block of an earlier attempt to write the part
	foreign [][]byte // the blocks of another chunk of the part, from another drive
	gone    bool     // set to simulate the loss of all chunks on the drive
}

// damages lists ways in which a drive can corrupt or lose data. Each one damages at least one block of the chunk.
var damages = []struct {
	name string
	do   func(d *damagedDrive)
}{
	{"flipped", func(d *damagedDrive) { d.block[d.rnd.IntN(len(d.block))] ^= 1 << d.rnd.IntN(8) }},
	{"zeroed", func(d *damagedDrive) { clear(d.block) }},
	{"zeroed in full", func(d *damagedDrive) {
		for _, b := range d.chunk {
			clear(b)
		}
	}},
	{"cut off", func(d *damagedDrive) { d.file = d.file[:d.at+d.rnd.IntN(len(d.block))] }},
	{"cut short", func(d *damagedDrive) { d.file = slices.Delete(d.file, d.at, d.at+vfs.Align) }},
	{"extended", func(d *damagedDrive) { d.file = slices.Insert(d.file, d.at, make([]byte, vfs.Align)...) }},
	{"repeated", func(d *damagedDrive) { d.file = slices.Insert(d.file, d.at, d.file[:vfs.Align]...) }},
	{"misplaced", func(d *damagedDrive) { copy(d.block, d.next) }},
	{"swapped", func(d *damagedDrive) {
		saved := bytes.Clone(d.block)
		copy(d.block, d.next)
		copy(d.next, saved)
	}},
	{"stale", func(d *damagedDrive) { copy(d.block, d.stale) }},
	{"foreign", func(d *damagedDrive) { copy(d.block, d.foreign[0]) }},
	{"all foreign", func(d *damagedDrive) {
		for i, b := range d.chunk {
			copy(b, d.foreign[i])
		}
	}},
	{"gone", func(d *damagedDrive) { d.gone = true }},
}

// If no more chunks are damaged than the scheme has parity shards, the part is read correctly, whatever the damage
// is. If more are damaged, the read fails, and all bytes that it returned before failing are correct.
func TestDamagedChunksNeverYieldWrongBytes(t *testing.T) {
	rnd := testrand.New(t)
	b := newDriveBench(t)
	random := func(size int) []byte {
		body := make([]byte, size)
		for i := range body {
			body[i] = byte(rnd.Uint32())
		}
		return body
	}
	const size = 4*2*layout.BlockSize + 100_000 // two full stripes and a partial one
	older := b.put(t, random(size))
	body := random(size)
	part := b.put(t, body)
	blocks := func(p metadata.Part) (of [][][2]int) {
		for slot, d := range b.drives {
			of = append(of, d.blocks(t, p.Layout.Chunk(slices.Index(p.Layout.Slots, uint8(slot)))))
		}
		return of
	}
	for _, d := range b.drives {
		d.intact = chunkstoretest.Segment(t, d.fs, driveDir)
	}
	chunks, stale := blocks(part), blocks(older)

	// spoil applies damages[kind] to the chunk in a slot, at its block in one of the full stripes.
	spoil := func(slot, stripe, kind int) {
		drive := b.drives[slot]
		d := &damagedDrive{rnd: rnd, file: bytes.Clone(drive.intact), at: chunks[slot][stripe][0]}
		in := func(file []byte, span [2]int) []byte { return file[span[0]:span[1]:span[1]] }
		other := (slot + 1 + rnd.IntN(len(b.drives)-1)) % len(b.drives)
		for i, span := range chunks[slot] {
			d.chunk = append(d.chunk, in(d.file, span))
			d.foreign = append(d.foreign, in(b.drives[other].intact, chunks[other][i]))
		}
		d.block, d.next, d.stale = d.chunk[stripe], d.chunk[1-stripe], in(d.file, stale[slot][stripe])
		damages[kind].do(d)
		chunkstoretest.SetSegment(t, drive.fs, driveDir, d.file)
		drive.gone.Store(d.gone)
	}
	for which := range uint(1) << len(b.drives) { // a bit mask of the damaged chunks
		if n := bits.OnesCount(which); n > 3 && n < len(b.drives) {
			continue // four or five damaged chunks test nothing that three do not
		}
		for kind := range len(damages) + 1 { // the extra iteration picks a random kind for each chunk
			name, stripe := "mixed:", rnd.IntN(2)
			if kind < len(damages) {
				name = damages[kind].name
			}
			for slot, d := range b.drives {
				d.gone.Store(false)
				chunkstoretest.SetSegment(t, d.fs, driveDir, d.intact)
				if which&(1<<slot) == 0 {
					continue
				}
				how := kind
				if kind == len(damages) {
					how = rnd.IntN(len(damages))
					name += " " + damages[how].name
				}
				spoil(slot, stripe, how)
			}
			got, err := b.get(t, part)
			switch damaged := bits.OnesCount(which); {
			case damaged <= 2 && (err != nil || !bytes.Equal(got, body)):
				t.Errorf("chunks %06b %s, stripe %d: %d bytes, right: %t, %v", which, name, stripe, len(got), bytes.Equal(got, body), err)
			case damaged > 2 && (!errors.Is(err, erasure.ErrTooFewShards) || !bytes.HasPrefix(body, got)):
				t.Errorf("chunks %06b %s, stripe %d: %d bytes, right: %t, %v; want ErrTooFewShards", which, name, stripe, len(got), bytes.HasPrefix(body, got), err)
			}
		}
	}
}
