package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/partstore/partstore/metadata"
)

// Serve must restart a node after registry damage or a disk fault, even if the fault also makes reopening fail.
// Any other error must make Serve return.
func TestServeRestartsAfterDiskFaults(t *testing.T) {
	fault := func(errno syscall.Errno) error {
		return fmt.Errorf("save identity: %w", &os.PathError{Op: "write", Path: "node.json.tmp", Err: errno})
	}
	for _, tc := range []struct {
		name   string
		runs   []error // the result of each run, in order
		opens  []error // the result of each call of reopen, in order
		want   error
		opened int
	}{
		{"told to end", []error{nil}, nil, nil, 0},
		{"a fault that no disk has", []error{net.ErrClosed}, nil, net.ErrClosed, 0},
		{"damage", []error{fmt.Errorf("registry: %w", metadata.ErrDamaged), nil}, []error{nil}, nil, 1},
		{"damage that cannot be noted at once", []error{errors.Join(metadata.ErrDamaged, fault(syscall.EIO)), nil}, []error{fault(syscall.EIO), fault(syscall.EROFS), nil}, nil, 3},
		{"the identity cannot be written", []error{fault(syscall.ENOSPC), fault(syscall.EMFILE), nil}, []error{nil, nil}, nil, 2},
		{"another process took the directory", []error{metadata.ErrDiskFault}, []error{fault(syscall.EIO), net.ErrClosed}, net.ErrClosed, 2},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ran, opened := 0, 0
				run := func(context.Context) error { ran++; return tc.runs[ran-1] }
				err := serve(t.Context(), slog.New(slog.DiscardHandler), run, func(context.Context) (func(context.Context) error, error) {
					opened++
					return run, tc.opens[opened-1]
				})
				if !errors.Is(err, tc.want) || (err == nil) != (tc.want == nil) || ran != len(tc.runs) || opened != tc.opened {
					t.Errorf("ended with %v after %d runs and %d openings, want %v, %d, %d", err, ran, opened, tc.want, len(tc.runs), tc.opened)
				}
			})
		})
	}
}
