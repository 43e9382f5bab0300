package erasure

import (
	"context"
	"io"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
	"weak"
)

// watchedChunk is a slow drive that notes where each shard was, without keeping it alive.
type watchedChunk struct{ shards []weak.Pointer[byte] }

func (c *watchedChunk) WriteBlock(shard []byte) error {
	c.shards = append(c.shards, weak.Make(&shard[0]))
	time.Sleep(time.Millisecond)
	return nil
}

func (*watchedChunk) Commit() error { return nil }
func (*watchedChunk) Abort()        {}

// A written batch no longer counts against the memory pool, so nothing may refer to it.
func TestAWriteThatWaitsForItsClientKeepsNoWrittenShards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustParse(t, "2+1")
		chunks := make([]watchedChunk, s.Total())
		create := func(_ context.Context, i int) (ShardWriter, error) { return &chunks[i], nil }
		body, client := io.Pipe()
		enc := newEngine(t, Config{Stall: time.Hour}).NewEncoder(body)
		ended := make(chan error)
		go func() {
			p, err := enc.Write(t.Context(), Sink{Scheme: s, Create: create})
			if err == nil {
				p.Abort()
			}
			ended <- err
		}()
		if _, err := client.Write(make([]byte, 20*s.StripeSize())); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(time.Second)
		runtime.GC()
		runtime.GC() // empties the engine's pools

		// The batch that is being filled may reuse a buffer for data, but has none for parity.
		parity, kept := chunks[s.Data].shards, 0
		for _, shard := range parity {
			if shard.Value() != nil {
				kept++
			}
		}
		if len(parity) == 0 || kept > 0 {
			t.Errorf("%d of %d written parity shards are still in memory", kept, len(parity))
		}
		_ = client.Close() // always nil
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
