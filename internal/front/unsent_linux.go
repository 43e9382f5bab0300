package front

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// unsent returns the number of bytes in the socket's send queue. These are bytes that have been written, but that
// the other end has not acknowledged yet. The second result is false if the number is not available.
func unsent(c net.Conn) (held int, known bool) {
	s, ok := c.(syscall.Conn)
	if !ok {
		return 0, false
	}
	raw, err := s.SyscallConn()
	if err != nil {
		return 0, false
	}
	asked := raw.Control(func(fd uintptr) { held, err = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	return held, asked == nil && err == nil
}
