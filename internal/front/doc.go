// Package front manages the client connections of the S3 and QingStor APIs.
//
// Invariants:
//
//   - It is never ambiguous where a request ends. If two HTTP parsers, such as a proxy's and this node's, could
//     disagree about that, the request is refused. This prevents request smuggling.
//   - A slow client is disconnected only if other requests are waiting for memory that the client holds, or if the
//     client makes no progress at all.
//   - No single client address can use up all connections.
//   - Only trusted proxies can state a client address that differs from the address of the connection.
//   - All of the above also hold with TLS.
//   - When the TLS certificate is reloaded, the new certificate is used only if it is valid.
package front
