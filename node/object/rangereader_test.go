package object

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
)

// newObject stores an object with parts of the given sizes, encrypted if key is not nil. It returns a Reader and
// the object's contents.
func (b *driveBench) newObject(t *testing.T, rnd *rand.Rand, key *CustomerKey, sizes ...int) (*Reader, []byte) {
	t.Helper()
	o := &Reader{service: b.Service, key: key}
	var parts []metadata.Part
	var body []byte
	for i, size := range sizes {
		bytesOf := make([]byte, size)
		for i := range bytesOf {
			bytesOf[i] = byte(rnd.Uint32())
		}
		part, err := b.storePayload(t.Context(), Payload{Body: bytes.NewReader(bytesOf), Size: int64(size), Key: key}, label{number: layout.PartNumber(i)})
		if err != nil {
			t.Fatal(err)
		}
		parts, body = append(parts, part.Part), append(body, bytesOf...)
	}
	o.info, o.list = metadata.Object{Size: int64(len(body))}, metadata.PartListOf(parts)
	return o, body
}

// Many stalled downloads hold only one block of memory each, except for the first few, which hold a batch of
// blocks. A new client still gets read-ahead without waiting.
func TestSlowClientsHoldABlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const all, clients = 32 << 20, 100
		memory := shares.New(all)
		b := newDriveBench(t)
		b.cfg.Engine = erasure.New(erasure.Config{Memory: memory, Hedge: time.Hour, Stall: time.Hour})
		t.Cleanup(func() { _ = b.cfg.Engine.Close() }) // waits, and never fails
		o, body := b.newObject(t, testrand.New(t), nil, 1<<20, 1<<19)
		slow := shares.With(t.Context(), shares.Client{Address: netip.MustParseAddr("127.0.0.2")}, nil)
		var ends []*io.PipeReader
		var sending sync.WaitGroup
		for range clients {
			takes, gets := io.Pipe()
			ends = append(ends, takes)
			sending.Go(func() {
				r, err := o.Range(slow, 0, o.info.Size)
				if err != nil {
					t.Error(err)
					return
				}
				_, err = io.Copy(gets, r)
				gets.CloseWithError(err)
				r.Close()
			})
		}
		synctest.Sleep(2 * slowAfter)
		if held := all - memory.Free(); held > all/4+clients*erasure.HeldByPiece {
			t.Errorf("%d clients that take nothing hold %d bytes", clients, held)
		}
		began := time.Now()
		r, err := o.Range(shares.With(t.Context(), shares.Client{Address: netip.MustParseAddr("127.0.0.3")}, nil), 0, o.info.Size)
		if err != nil {
			t.Fatal(err)
		}
		if r.(*rangeReader).stepMode || time.Since(began) > 0 {
			t.Errorf("another client is kept waiting for %v, or gets small pieces", time.Since(began))
		}
		r.Close()
		for _, takes := range ends {
			if got, err := io.ReadAll(takes); err != nil || !bytes.Equal(got, body) {
				t.Fatalf("a slow client got %d bytes, %v", len(got), err)
			}
		}
		sending.Wait()
		if memory.Free() != all {
			t.Errorf("%d bytes are not given back", all-memory.Free())
		}
	})
}

// A client that pauses at random still receives the correct bytes.
func TestPausingClientGetsCorrectData(t *testing.T) {
	rnd := testrand.New(t)
	for name, key := range map[string]*CustomerKey{"plain": nil, "sealed": &testCustomerKey} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newDriveBench(t)
				memory := shares.New(32 << 20)
				memory.Lease(shares.With(t.Context(), shares.Client{User: "usr-other"}, nil)).Try(17 << 20) // use over half of the memory, so that slow clients lose their read-ahead
				b.cfg.Engine = erasure.New(erasure.Config{Memory: memory, Hedge: time.Hour, Stall: time.Hour})
				t.Cleanup(func() { _ = b.cfg.Engine.Close() }) // waits, and never fails
				stepped := 0
				defer func() {
					if stepped == 0 {
						t.Error("no reader switched to step mode")
					}
				}()
				o, body := b.newObject(t, rnd, key, 1, 3*layout.BlockSize+1, 17*layout.BlockSize+5, 4*layout.BlockSize, 300_000)
				for range 50 {
					from := rnd.IntN(len(body))
					want := body[from:][:1+rnd.IntN(len(body)-from)]
					if rnd.IntN(4) == 0 {
						b.drives[rnd.IntN(6)].gone.Store(true)
					}
					r, err := o.Range(t.Context(), int64(from), int64(len(want)))
					if err != nil {
						t.Fatal(err)
					}
					var got bytes.Buffer
					if rnd.IntN(2) == 0 {
						if _, err := io.CopyN(&got, r, int64(rnd.IntN(len(want)))); err != nil {
							t.Fatal(err)
						}
					}
					if _, err := r.(io.WriterTo).WriteTo(pausing{&got, rnd}); err != nil || !bytes.Equal(got.Bytes(), want) {
						t.Fatalf("range %d+%d: %d bytes, %v", from, len(want), got.Len(), err)
					}
					if r.(*rangeReader).stepMode {
						stepped++
					}
					if err := r.Close(); err != nil {
						t.Error(err)
					}
					for _, d := range b.drives {
						d.gone.Store(false)
					}
				}
			})
		})
	}
}

// pausing is a client that pauses at random. It copies a block only after the pause, so it detects a buffer that
// was reused meanwhile.
type pausing struct {
	w   io.Writer
	rnd *rand.Rand
}

func (p pausing) Write(b []byte) (int, error) {
	if p.rnd.IntN(8) == 0 {
		time.Sleep(2 * slowAfter)
	}
	return p.w.Write(b)
}

// Memory becomes scarce while a write of a batch of blocks is stalled. The blocks must stay intact, the download
// must release all other memory, and the rest of the object must still arrive.
func TestAStalledBatchStaysIntact(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const all, others = 32 << 20, 17 << 20
		b, memory := newDriveBench(t), shares.New(all)
		b.cfg.Engine = erasure.New(erasure.Config{Memory: memory, Hedge: time.Hour, Stall: time.Hour})
		t.Cleanup(func() { _ = b.cfg.Engine.Close() }) // waits, and never fails
		o, body := b.newObject(t, testrand.New(t), nil, 3<<20+5, 1<<20)
		r, err := o.Range(t.Context(), 0, o.info.Size)
		if err != nil {
			t.Fatal(err)
		}
		client := &stalling{stall: func() {
			memory.Lease(shares.With(t.Context(), shares.Client{User: "usr-other"}, nil)).Try(others)
			time.Sleep(2 * slowAfter)
			if held := all - others - memory.Free(); held != erasure.HeldByBatch(layout.Scheme{Data: 4, Parity: 2}) {
				t.Errorf("the stalled download holds %d bytes, want %d", held, erasure.HeldByBatch(layout.Scheme{Data: 4, Parity: 2}))
			}
		}}
		if _, err := io.Copy(client, r); err != nil || !bytes.Equal(client.Bytes(), body) || client.stall != nil {
			t.Errorf("got %d bytes of %d, stalled: %t, %v", client.Len(), len(body), client.stall == nil, err)
		}
		if err := r.Close(); err != nil || memory.Free() != all-others {
			t.Errorf("%d bytes are not given back: %v", all-others-memory.Free(), err)
		}
	})
}

// stalling is a client that calls stall before it accepts its first batch of blocks.
type stalling struct {
	bytes.Buffer
	stall func()
}

func (s *stalling) WriteBuffers(blocks [][]byte) (int, error) {
	if s.stall != nil {
		s.stall()
		s.stall = nil
	}
	return s.Write(bytes.Join(blocks, nil))
}

// A copy holds memory both for reading and for writing. Many concurrent copies by one client must not deadlock
// while they wait for each other's memory.
func TestCopiesDoNotWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory := shares.New(8 << 20)
		b := newDriveBench(t)
		b.cfg.Engine = erasure.New(erasure.Config{Memory: memory, Hedge: time.Hour, Stall: time.Hour})
		t.Cleanup(func() { _ = b.cfg.Engine.Close() }) // waits, and never fails
		o, _ := b.newObject(t, testrand.New(t), nil, 1<<20)
		ctx := shares.With(t.Context(), shares.Client{Address: netip.MustParseAddr("127.0.0.2")}, nil)
		var copies sync.WaitGroup
		var done atomic.Int32
		for i := range 20 {
			copies.Go(func() {
				time.Sleep(time.Duration(i) * 10 * time.Millisecond)
				for range 3 {
					began := time.Now()
					r, err := o.Range(ctx, 0, o.info.Size)
					if err == nil {
						_, err = b.storePayload(ctx, Payload{Body: slowReader{r}, Size: o.info.Size}, label{number: 1})
						r.Close()
					}
					if err == nil {
						done.Add(1)
					} else if !errors.Is(err, shares.ErrBusy) {
						t.Error(err)
					}
					if took := time.Since(began); took > 2*shares.Patience+time.Second {
						t.Errorf("a copy took %v, and then %v", took, err)
					}
				}
			})
		}
		copies.Wait()
		if done.Load() == 0 {
			t.Error("no copy was made")
		}
	})
}

// slowReader sleeps briefly before each read.
type slowReader struct{ io.Reader }

func (u slowReader) Read(b []byte) (int, error) {
	time.Sleep(10 * time.Millisecond)
	return u.Reader.Read(b)
}
