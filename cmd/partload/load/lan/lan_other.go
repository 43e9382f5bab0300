//go:build !linux

package lan

import (
	"errors"
	"os/exec"
)

var errUnsupported = errors.New("lan: network namespaces need Linux")

// Network is a switch with hosts.
type Network struct{}

// Fault drops a fraction of the packets from one host to another.
type Fault struct{}

// Isolate returns an error.
func Isolate() error { return errUnsupported }

// Mount returns an error.
func Mount(string, int64) (func() error, error) { return nil, errUnsupported }

// New returns an error.
func New(int) (*Network, error) { return nil, errUnsupported }

// Addr is the IP address of a host.
func (*Network) Addr(int) string { return "" }

// Start returns an error.
func (*Network) Start(int, *exec.Cmd) error { return errUnsupported }

// Drop returns an error.
func (*Network) Drop(int, int, float64) (*Fault, error) { return nil, errUnsupported }

// DropLarger returns an error.
func (*Network) DropLarger(int, int, int) (*Fault, error) { return nil, errUnsupported }

// SetCongestionControl returns an error.
func (*Network) SetCongestionControl(string) error { return errUnsupported }

// SetMTU returns an error.
func (*Network) SetMTU(int) error { return errUnsupported }

// LimitRate returns an error.
func (*Network) LimitRate(int64) error { return errUnsupported }

// Close does nothing.
func (*Network) Close() {}

// Dropped returns an error.
func (*Fault) Dropped() (int, error) { return 0, errUnsupported }

// Heal returns an error.
func (*Fault) Heal() (int, error) { return 0, errUnsupported }
