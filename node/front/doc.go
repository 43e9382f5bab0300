// Package front manages the client connections of the S3 and QingStor APIs.
//
// Invariants:
//
//   - Message boundaries are unambiguous. A request that two parsers could split differently is refused before the
//     server has read all its headers.
//   - A slow client is disconnected only if other requests are waiting for resources that it holds, or if it makes
//     no progress at all.
//   - No single client address can use up all connections, and only trusted proxies can set the client address.
//   - These invariants also hold with TLS, and a certificate is replaced only by a valid one.
package front
