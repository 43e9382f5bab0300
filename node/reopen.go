package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"syscall"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/membership"
)

// Serve runs n until ctx ends or it fails. A node that gave up a damaged
// registry, or whose disk had a fault, is opened again by reopen, until that
// succeeds, and goes on.
func Serve(ctx context.Context, n *Node, reopen func(context.Context) (*Node, error)) error {
	return serve(ctx, n.log, n.runAndClose, func(ctx context.Context) (func(context.Context) error, error) {
		n, err := reopen(ctx)
		if err != nil {
			return nil, err
		}
		return n.runAndClose, nil
	})
}

func (n *Node) runAndClose(ctx context.Context) error { return errors.Join(n.Run(ctx), n.Close()) }

func serve(ctx context.Context, log *slog.Logger, run func(context.Context) error, reopen func(context.Context) (func(context.Context) error, error)) error {
	err := run(ctx)
	for pause := membership.RejoinPause; isTransient(err); pause = min(2*pause, membership.MaxRejoinPause) {
		if !membership.EndsGeneration(err) {
			pause = min(pause, membership.MaxFaultPause)
		}
		if !errors.Is(err, membership.ErrRenamed) && !errors.Is(err, membership.ErrReclaimed) {
			log.Error("restarting the node after an error", "in", pause, "err", err)
		}
		if tick.Sleep(ctx, pause) != nil {
			return nil
		}
		if run, err = reopen(ctx); err == nil {
			err = run(ctx)
		}
	}
	return err
}

// isTransient reports whether what ended a node that ran may pass by itself: damage
// that it gave up, a fault of the disk under any of its files, a drive that was
// mounted in the place of its directory, another address, another name, or a recovered identity.
func isTransient(err error) bool {
	if membership.EndsGeneration(err) || errors.Is(err, metadata.ErrDiskFault) || errors.Is(err, datadir.ErrCovered) || errors.Is(err, membership.ErrMoved) || errors.Is(err, membership.ErrRenamed) || errors.Is(err, membership.ErrReclaimed) {
		return true
	}
	faults := []error{syscall.EIO, syscall.EROFS, syscall.ENOSPC, syscall.EDQUOT, syscall.EMFILE, syscall.ENFILE}
	return slices.ContainsFunc(faults, func(fault error) bool { return errors.Is(err, fault) })
}

// requestReopen makes Run shut down gracefully and return reason, so that Serve opens the node again.
func (n *Node) requestReopen(reason error) {
	select {
	case n.reopen <- reason:
	default: // a reason is already pending
	}
}
