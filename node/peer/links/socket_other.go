//go:build !linux

package links

import (
	"net"
	"syscall"
)

// Tune does nothing: its options are those of Linux.
func Tune(net.Conn) {}

func readSocket(syscall.RawConn, Direction) (socketState, bool) { return socketState{}, false }
