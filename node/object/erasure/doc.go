// Package erasure encodes a byte stream into k+m streams of shards, and decodes them.
//
// The byte stream, or payload, is the data of one part. It is split into stripes, and each stripe is encoded into
// k data shards and m parity shards, of which any k can restore the stripe. Chunk i consists of shard i of every
// stripe, and is stored on one drive. Within a chunk, a shard is called a block. A write processes its stripes in
// batches of one or more.
//
// Invariants:
//
//   - Shard i of stripe s is block s of chunk i. The data shards of a stripe, concatenated, are its payload. A
//     short last stripe of n bytes is padded with zeros to a multiple of k, and has shards of ceil(n/k) bytes.
//   - A write succeeds only if a write quorum, the minimum number of chunks for the scheme, is written. A caller
//     that stores the part again afterwards can accept fewer chunks (Sink.Floor).
//   - A read returns exactly the requested bytes or an error, never a premature EOF.
//   - A read fetches several blocks of a chunk at a time. If such a fetch fails partway, the blocks that arrived
//     before the failure are still used.
//   - Each read or write holds a few stripes in memory regardless of the part size. Reads and writes reserve this
//     memory from one pool, Config.Memory. A write whose client is idle holds one batch, and a closed Reader holds
//     only the blocks that it returned last.
//   - A batch has several stripes only while at least half of the memory pool is free.
//   - Large writes that call Encoder.Reserve before they begin take turns: only a limited number of them run
//     at full speed at a time (see turn.go).
//   - A buffer is reused only after every goroutine has released it. A goroutine that is stuck on a slow or hung
//     drive therefore cannot corrupt the data of another request.
//   - As long as enough other drives respond, a request waits for a slow or hung drive only briefly (see
//     Config.Hedge), and then continues without that drive.
//
// An Engine lives as long as its node. It owns what requests share: Reed–Solomon coders and buffers. It also
// tracks the goroutines that read and write chunks, because a goroutine on a slow drive can outlive its request.
// Engine.NewEncoder starts a write (write.go), and Engine.Open starts a read (reader.go).
//
// The package does no I/O: callers pass functions that create and open chunks. It does not verify checksums
// either, so the ShardReader that a caller supplies must do that.
package erasure
