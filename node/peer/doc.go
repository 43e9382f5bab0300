// Package peer implements the client and the server of the protocol between nodes.
//
// Each node has one listener, and every connection starts as HTTP/1.1. Service calls, which are small requests to
// a named handler, are normally HTTP requests. Connections for chunks, for Raft and for the most frequent calls
// are upgraded to binary protocols.
//
// Invariants:
//
//   - A request is refused if it names a node or a cluster other than the one that it reaches.
//   - A chunk is committed only after all its blocks have arrived and been verified. An interrupted stream commits
//     nothing.
//   - A remote drive's error is sent as a code, and arrives as the same sentinel error that a local drive would
//     return. A failure of the network or the protocol is chunkstore.ErrUnavailable, which says nothing about the
//     chunk.
//   - A request that makes no progress fails after ClientConfig.Timeout, or when its context ends.
//
// The package does not decide which node to contact or which nodes are alive. It resends a request if a reused
// connection turns out to be dead, and leaves other retries to the caller. Encryption is optional. DESIGN.md
// describes the messages.
package peer
