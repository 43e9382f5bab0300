// Package erasure encodes a byte stream into k+m streams of shards, and decodes them.
//
// The byte stream is a part, the data of one upload. It is split into stripes, and each stripe is encoded into k
// data shards and m parity shards, of which any k can restore it. Chunk i consists of shard i of every stripe, and
// is stored on one drive.
//
// Invariants:
//
//   - Shard i of stripe s is block s of chunk i. The data shards of a stripe, concatenated, are its payload. A
//     short last stripe of n bytes is padded with zeros to a multiple of k, and has shards of ceil(n/k) bytes.
//   - A write succeeds only if a write quorum, the minimum number of chunks for the scheme, is written. A read
//     returns exactly the requested bytes or an error, never a premature EOF.
//   - A read fetches several blocks of a chunk at a time. If it fails partway, the blocks that arrived before the
//     failure are still used.
//   - Each read or write holds a few stripes in memory regardless of the part size, and all of them together stay
//     within Config.Memory. A write whose client is idle holds one batch of stripes, and a closed Reader holds
//     only the blocks that it returned last.
//   - While memory is ample, several stripes are read, hashed, written and sent as one batch. Otherwise a batch is
//     one stripe.
//   - Only a limited number of the writes that have called Encoder.Reserve run at full speed at a time (see
//     turn.go).
//   - A buffer is reused only after every goroutine has released it. A slow or hung drive therefore cannot corrupt
//     data. As long as enough other drives respond, it costs a request only one buffer and one hedge delay
//     (Config.Hedge), after which the request continues without it.
//
// An Engine lives as long as its node. It owns what requests share: coders, buffers, and the goroutines of chunks
// that requests have stopped waiting for. Engine.NewEncoder starts a write (write.go), and Engine.Open starts a
// read (reader.go).
//
// The package does no I/O: callers pass functions that create and open chunks. It trusts the bytes from a
// ShardReader, which must verify its blocks.
package erasure
