package erasure

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// batch is one or more consecutive stripes of a write, which are read, hashed and written together.
// It gets the buffer for parity only when its payload has arrived. Each goroutine that works on it holds
// a reference, and the last one frees it.
type batch struct {
	shape
	buf      []byte
	computed *[]byte  // the parity
	n        int      // payload bytes
	shards   [][]byte // of the first stripe, then of the second, and so on
	refs     atomic.Int32
	of       *write
	filled   time.Time
}

// shape is the capacity of a batch: its stripes, and the blocks of each.
type shape struct{ stripes, data, parity int }

// shapeOf returns the shape for stripes of a scheme. Copies share one block.
func shapeOf(s layout.Scheme, stripes int) shape {
	if s.Data == 1 {
		return shape{stripes, 1, 0}
	}
	return shape{stripes, int(s.Data), int(s.Parity)}
}

func (s shape) bytes() int64 { return int64(s.stripes*(s.data+s.parity)) * layout.BlockSize }

const (
	// inFlight is how many batches of one write are in progress at once.
	inFlight = 8
	// spares is how many more there may be for each chunk that was given up, which may
	// keep what is in flight for a while.
	spares = 2
	// batchBlocks is how many blocks of payload a batch of a fast client has while memory is ample.
	batchBlocks = 8
)

// maxBatches is how many batches of one write there can be.
func maxBatches(s layout.Scheme) int { return inFlight + spares*s.Total() }

// newBatch returns an empty batch, waiting until the write may have one more. It has a single stripe
// unless wide is set and memory is plentiful.
func (w *write) newBatch(wide bool) (*batch, error) {
	s, large := shapeOf(w.scheme, 1), shapeOf(w.scheme, max(1, batchBlocks/int(w.scheme.Data)))
	err := w.chunks.await(w.ctx, func() bool {
		good, idle := w.chunks.count()
		lost, out := w.scheme.Total()-good, int(w.batches.Load())
		switch {
		case out >= inFlight+spares*lost:
			return false
		case wide && w.engine.Ample() && w.memory.take(large.bytes()):
			s = large
		case w.memory.take(s.bytes()):
		case lost > 0 && idle == good: // only chunks that were given up hold batches
			w.memory.force(s.bytes())
		default:
			return false
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	w.batches.Add(1)
	b, ok := w.engine.batchPool(s).Get().(*batch)
	if !ok {
		b = &batch{buf: make([]byte, s.stripes*s.data*layout.BlockSize)}
	}
	b.of, b.shape = w, s
	b.refs.Store(1)
	return b, nil
}

func (e *Engine) batchPool(s shape) *sync.Pool { return &e.batches[s.stripes-1][s.data] }

func (e *Engine) parityPool(s shape) *sync.Pool { return &e.parities[s.stripes-1][s.parity] }

// cut divides the buffer into shards for n payload bytes, which are in place already: data shards
// follow each other without a gap. Padding is zeroed.
func (b *batch) cut(s layout.Scheme, n int) {
	b.n, b.shards, b.filled = n, b.shards[:0], time.Now()
	if b.computed, _ = b.of.engine.parityPool(b.shape).Get().(*[]byte); b.computed == nil {
		b.computed = new(make([]byte, b.stripes*b.parity*layout.BlockSize))
	}
	parity := *b.computed
	for at := 0; at < n; at += s.StripeSize() {
		data, filled := b.buf[at:], min(n-at, s.StripeSize())
		size := s.ShardSize(filled)
		clear(data[filled : size*int(s.Data)])
		for range s.Data {
			b.shards, data = append(b.shards, data[:size:size]), data[size:]
		}
		for range s.Parity {
			if s.Data == 1 {
				b.shards = append(b.shards, b.buf[at:][:size:size])
				continue
			}
			b.shards, parity = append(b.shards, parity[:size:size]), parity[size:]
		}
	}
}

// release ends a use. After the last one, other requests can use the memory at once, because the
// client may take its time for the next batch.
func (b *batch) release() {
	if b.refs.Add(-1) > 0 {
		return
	}
	w, s := b.of, b.shape
	if b.computed != nil {
		w.memory.flowing.Store(time.Since(b.filled) < clientWait)
		w.engine.parityPool(s).Put(b.computed)
	}
	b.of, b.computed = nil, nil
	clear(b.shards[:cap(b.shards)])
	w.engine.batchPool(s).Put(b)
	w.memory.give(s.bytes())
	w.batches.Add(-1)
	w.chunks.wakeUp()
}
