//go:build !linux

package front

import "net"

// unsent returns the number of bytes in the socket's send queue. That is only implemented for Linux, so the second
// result is always false here.
func unsent(net.Conn) (held int, known bool) { return 0, false }
