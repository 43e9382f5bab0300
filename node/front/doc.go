// Package front is a client's connection, whatever dialect is spoken on it.
//
// What it keeps true:
//
//   - Where a message ends is never in doubt: one that two readers might cut in
//     different places is refused before the server has all of its head.
//   - A client may be as slow as it likes until others wait for what it holds; one
//     that sends or takes nothing at all is given up.
//   - No address gets all connections there can be, and only trusted proxies are
//     believed about whose request they pass on.
//   - All of this holds with TLS too, and a certificate is replaced only by one that works.
package front
