package erasure

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

// batch is one or more consecutive stripes of a write, which are read from the client, hashed and written to the
// drives together. The buffer for parity is allocated only after the client's data, the payload, has arrived. Each
// goroutine that works on a batch holds a reference to it, and releasing the last reference frees the batch.
type batch struct {
	shape
	buf      []byte
	computed *[]byte  // buffer for the parity shards; nil until batch.cut is called
	n        int      // payload bytes
	shards   [][]byte // all shards of the first stripe, then those of the second, and so on
	refs     atomic.Int32
	of       *write
	filled   time.Time
}

// shape is the capacity of a batch: the number of stripes, and the number of data and parity blocks in each. A
// block is a full-size shard.
type shape struct{ stripes, data, parity int }

// shapeOf returns the shape of a batch with the given number of stripes. With one data shard, the parity shards
// equal the data shard, so they need no memory of their own.
func shapeOf(s layout.Scheme, stripes int) shape {
	if s.Data == 1 {
		return shape{stripes, 1, 0}
	}
	return shape{stripes, int(s.Data), int(s.Parity)}
}

func (s shape) bytes() int64 { return int64(s.stripes*(s.data+s.parity)) * layout.BlockSize }

const (
	// inFlight is how many batches of one write may be in progress at once.
	inFlight = 8
	// extraBatches is how far the limit inFlight is raised for each abandoned chunk, which is a chunk that has
	// failed or was too slow. Each chunk is written by its own goroutine. The goroutine of an abandoned chunk may
	// still be blocked on its drive, and cannot release the batches that it is writing until the call returns.
	extraBatches = 2
	// batchBlocks is the largest number of payload blocks in a batch of several stripes. Such batches are used for
	// fast clients while memory is ample, that is, while at least half of the engine's memory pool is free.
	batchBlocks = 8
)

// maxBatches returns the largest number of batches that one write can have in progress.
func maxBatches(s layout.Scheme) int { return inFlight + extraBatches*s.Total() }

// newBatch returns an empty batch. It waits until the write is below its limit of batches and has the memory for
// another. The caller sets `wide` if the client is sending fast. The batch may have several stripes if `wide` is
// set and memory is ample. Otherwise it has a single stripe.
func (w *write) newBatch(wide bool) (*batch, error) {
	s, large := shapeOf(w.scheme, 1), shapeOf(w.scheme, max(1, batchBlocks/int(w.scheme.Data)))
	err := w.chunks.await(w.ctx, func() bool {
		good, idle := w.chunks.count()
		lost, out := w.scheme.Total()-good, int(w.batches.Load())
		switch {
		case out >= inFlight+extraBatches*lost:
			return false
		case wide && w.engine.Ample() && w.memory.take(large.bytes()):
			s = large
		case w.memory.take(s.bytes()):
		// In the next case, no memory is available, although every chunk that has not been abandoned has written
		// all its batches. The write's memory is then held by the goroutines of abandoned chunks. Those goroutines
		// may stay blocked indefinitely, so exceed the memory limit instead of waiting for them.
		case lost > 0 && idle == good:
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

// cut divides the first n bytes of b.buf into data shards, and assigns space for the parity shards. The payload is
// not moved, because the data shards are consecutive slices of it. cut pads a short last stripe with zeros.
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

// release drops a reference. When the last reference is dropped, the buffers go back to the engine's pools
// immediately. They are not kept for the next batch of this write, because the client may be slow to send it.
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
