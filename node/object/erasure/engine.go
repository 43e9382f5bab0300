package erasure

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/shares"
)

// Errors of reads and writes. ErrWriteQuorum and ErrTooFewShards are joined with the errors of the individual
// chunks, ordered by chunk index.
var (
	// ErrWriteQuorum reports that fewer chunks can be written than the write quorum, the minimum for a successful
	// write.
	ErrWriteQuorum = errors.New("write quorum not reached")
	// ErrTooFewShards reports that too few shards of a stripe can be read to decode it.
	ErrTooFewShards = errors.New("too few shards")
	// ErrSlow reports that a chunk was abandoned because it made no progress while the request was waiting for it.
	ErrSlow = errors.New("no progress")
)

// ShardWriter accepts the shards of one chunk in order. chunkstore.Writer implements it.
type ShardWriter interface {
	// WriteBlock appends one shard. It must not retain the slice.
	WriteBlock(shard []byte) error
	// Commit makes the chunk durable and visible.
	Commit() error
	// Abort discards what was written.
	Abort()
}

// RunWriter is a ShardWriter that also accepts several shards in one call. chunkstore.RunWriter implements it.
type RunWriter interface {
	ShardWriter
	// WriteRun is equivalent to calling WriteBlock for each shard in order.
	WriteRun(shards [][]byte) error
}

// Confirmer is implemented by a ShardWriter that can find out before Commit whether its drive accepts the chunk.
// An Encoder keeps the start of the request body in memory, so that it can retry the write on other drives. It
// calls Confirm before it discards those bytes, while a retry is still possible.
type Confirmer interface {
	// Confirm returns nil once the drive has agreed to store the chunk.
	Confirm() error
}

// ShardReader returns the verified shards of one chunk in order. chunkstore.Reader implements it.
type ShardReader interface {
	// Next reads the next shard into buf, which holds layout.BlockSize bytes, and returns the shard's length. It
	// returns io.EOF once it has returned all the shards that were requested from OpenFunc.
	Next(buf []byte) (int, error)
	// Close releases the reader.
	Close() error
}

// RunReader is a ShardReader that also returns several shards in one call. chunkstore.RunReader implements it.
type RunReader interface {
	ShardReader
	// NextRun reads the next shards into buf, and appends them to dst as subslices of buf. Each shard needs
	// layout.BlockBufferSize bytes of buf. NextRun returns at least one shard or an error. It returns further shards
	// only if they are readily available.
	NextRun(buf []byte, dst [][]byte) ([][]byte, error)
}

// Config tunes an Engine.
type Config struct {
	// Hedge is the longest time that a read or write waits for a chunk that makes no progress, if it can continue
	// without that chunk. Once the engine has measured the usual latency of chunks, it waits for the shorter of
	// Hedge and a multiple of that latency. Writes wait longer while most chunks are slow. Default 500ms.
	Hedge time.Duration

	// Stall is how long a read or write waits for a chunk that makes no progress, if it cannot continue without
	// that chunk. The operation then fails. Default 30s, which is enough for a sleeping drive to spin up.
	Stall time.Duration

	// Memory is the pool, in bytes, from which reads and writes reserve their buffers. Default: a pool of 128 MiB.
	Memory *shares.Pool

	// NewCoder creates the coder for a scheme. Default NewReedSolomon.
	NewCoder func(layout.Scheme) (Coder, error)
}

// Engine runs erasure-coded reads and writes, and holds the resources that they share. It is safe for concurrent
// use.
type Engine struct {
	cfg      Config
	batches  [batchBlocks][layout.MaxShards + 1]sync.Pool // *batch (stripes that are written together), by number of stripes and of data shards
	parities [batchBlocks][layout.MaxShards + 1]sync.Pool // *[]byte for the parity of a batch, by number of stripes and of parity shards
	buffers  [maxRun + 1]sync.Pool                        // *buffer for reading, by number of blocks (shards)
	starts   sync.Pool                                    // *[]byte for the start of a request body; see Confirmer

	memory    *shares.Pool
	turns     *shares.Pool // limits the writes that run at full speed; see turn.go
	pipelined atomic.Int64 // bytes that writes have taken from the memory pool to work on more than one stripe at a time
	open      atomic.Int64 // number of writes that have called Encoder.Reserve and not ended
	// for writes, the usual duration of the slowest drive operation; for reads, the usual time to read a stripe
	writes, reads latency
	medianWrites  latency // like writes, but of the median chunk, so that a faulty drive does not raise it
	rebuilds      latency // usual time to read a stripe in Engine.Rebuild

	mu     sync.Mutex
	coders map[layout.Scheme]Coder

	chunks sync.WaitGroup // the goroutines that read, write and hash for requests
}

// New returns an Engine with the given configuration.
func New(cfg Config) *Engine {
	if cfg.Hedge == 0 {
		cfg.Hedge = 500 * time.Millisecond
	}
	if cfg.Stall == 0 {
		cfg.Stall = 30 * time.Second
	}
	if cfg.Memory == nil {
		cfg.Memory = shares.New(128 << 20)
	}
	if cfg.NewCoder == nil {
		cfg.NewCoder = NewReedSolomon
	}
	return &Engine{
		cfg: cfg, coders: make(map[layout.Scheme]Coder), memory: cfg.Memory, turns: newTurns(cfg.Memory.Total()),
		// Writes wait longer than reads for a slow chunk, because a chunk that a write abandons must be rebuilt
		// later, while reading an additional chunk is cheap. The timeout is the usual latency multiplied by
		// `factor`. Its lower bound is Config.Hedge divided by `least`.
		writes: latency{factor: 8, least: 2}, reads: latency{factor: 4, least: 10}, rebuilds: latency{factor: 4, least: 10},
	}
}

// Close waits for the goroutines of all reads and writes, including those of abandoned chunks. Call it only after
// all reads and writes have ended. A read or write cancels its goroutines when it ends, so Close does not wait
// long.
func (e *Engine) Close() error {
	e.chunks.Wait()
	return nil
}

// coder returns the cached coder for a scheme. There are few schemes, so the cache never evicts one.
func (e *Engine) coder(s layout.Scheme) (Coder, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if c, ok := e.coders[s]; ok {
		return c, nil
	}
	if err := s.ValidateStored(); err != nil {
		return nil, err
	}
	c, err := e.cfg.NewCoder(s)
	if err != nil {
		return nil, err
	}
	e.coders[s] = c
	return c, nil
}

// getStart returns a buffer of n bytes for the start of a body.
func (e *Engine) getStart(n int) []byte {
	if b, ok := e.starts.Get().(*[]byte); ok && cap(*b) >= n {
		return (*b)[:n]
	}
	return make([]byte, n)
}

func (e *Engine) putStart(b []byte) {
	if b != nil {
		e.starts.Put(&b)
	}
}

// CreateFunc starts writing chunk i. The context applies to the whole lifetime of the writer, including Commit.
// When it is done, a blocked call must return promptly.
type CreateFunc func(ctx context.Context, i int) (ShardWriter, error)

// OpenFunc opens chunk i for reading. `first` is the number of the first shard to read, and `count` is the number
// of shards. The context applies to the whole lifetime of the reader. When it is done, a blocked call must return
// promptly.
type OpenFunc func(ctx context.Context, i int, first, count int64) (ShardReader, error)

// ReportFunc is called when chunk i has failed, or was abandoned with ErrSlow. It runs on the goroutine that
// called the Reader or Encoder, and must not block.
type ReportFunc func(i int, err error)
