//go:build !linux

package servers

import (
	"errors"
	"net"
)

func refuseConnects(net.Listener) error { return errors.ErrUnsupported }
func pauseListener(net.Listener) error  { return nil }
func resumeListener(net.Listener) error { return nil }
