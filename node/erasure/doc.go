// Package erasure encodes a byte stream into k+m streams of shards, and decodes them.
//
// Invariants:
//
//   - Shard i of stripe s is block s of chunk i. The data shards of a stripe, concatenated, are its
//     payload. A short last stripe is padded with zeros to a multiple of k, and has shards of
//     ceil(n/k) bytes.
//   - A write succeeds only with a write quorum of chunks. A read returns exactly the requested
//     bytes or an error, never a premature EOF.
//   - A read fetches several blocks of a chunk at a time, and uses those that arrived before a
//     failure.
//   - Each stream holds a few stripes in memory regardless of the part size, and all streams
//     together stay within the reserved amount. A write with an idle client holds one batch, and a
//     closed Reader holds the blocks that it returned last.
//   - While memory is ample, stripes are read, hashed, written and sent in batches. Otherwise a
//     batch is one stripe.
//   - A write that has called Encoder.Reserve takes turns with others (turn.go).
//   - A buffer is reused only after every goroutine has released it. A slow or frozen drive
//     therefore costs one hedge delay and one buffer, and cannot fail the request or corrupt data.
//
// An Engine lives as long as its node. It owns what requests share: coders, buffers and the
// goroutines of abandoned chunks. Engine.NewEncoder starts a write (write.go), and Engine.Open
// starts a read (reader.go).
//
// The package does no I/O: callers pass functions that create and open chunks. It trusts the bytes
// from a ShardReader, which must verify its blocks.
package erasure
