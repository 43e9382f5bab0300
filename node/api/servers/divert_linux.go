package servers

import (
	"errors"
	"math"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// refuseConnects permanently makes a listener refuse new connections, by limiting it to an interface that does not exist.
// Closing it instead would also reset the connections that wait to be accepted. It needs Linux 5.7, or root.
func refuseConnects(ln net.Listener) error {
	return control(ln, func(fd int) error {
		return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_BINDTOIFINDEX, math.MaxInt32)
	})
}

// pauseListener makes a listener with a fixed port refuse connections, and resets those that wait to be accepted. With
// SO_REUSEADDR, other sockets could bind the port of one that does not listen.
func pauseListener(ln net.Listener) error {
	return control(ln, func(fd int) error {
		return errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 0), unix.Shutdown(fd, unix.SHUT_RD))
	})
}

// resumeListener sets SO_REUSEADDR again, because closed connections of the previous process may still have the port.
func resumeListener(ln net.Listener) error {
	return control(ln, func(fd int) error {
		const backlog = math.MaxInt32 // the kernel applies its own limit
		return errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1), unix.Listen(fd, backlog))
	})
}

func control(ln net.Listener, f func(fd int) error) error {
	socket, ok := ln.(syscall.Conn)
	if !ok {
		return errors.ErrUnsupported
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return err
	}
	errControl := raw.Control(func(fd uintptr) { err = f(int(fd)) })
	return errors.Join(ignoreClosed(errControl), err)
}
