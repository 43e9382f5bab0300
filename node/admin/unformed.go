package admin

import (
	"context"
	"errors"
	"net"
	"syscall"
)

// UnformedError marks the error of a starting node that does not belong to a cluster yet.
type UnformedError struct{ Err error }

func (e UnformedError) Error() string { return e.Err.Error() }
func (e UnformedError) Unwrap() error { return e.Err }

// Unformed reports whether none of the client's nodes runs as a member of a cluster: each says so, has no address, or refuses
// connections. Any other error, such as a timeout, proves nothing.
func (c *Client) Unformed(ctx context.Context) bool {
	for ; c != nil; c = c.next {
		one := *c
		one.next = nil
		err := one.Ready(ctx)
		response, responded := errors.AsType[*Error](err)
		lookup, unresolved := errors.AsType[*net.DNSError](err)
		absent := unresolved && lookup.IsNotFound || errors.Is(err, syscall.ECONNREFUSED)
		if !absent && (!responded || !response.Unformed) {
			return false
		}
	}
	return true
}
