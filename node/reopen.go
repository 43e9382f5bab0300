package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"syscall"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/membership"
	"github.com/partstore/partstore/node/datadir"
)

// Serve runs n until ctx is canceled or the node fails permanently. Some errors can be resolved by restarting the
// node, such as a damaged copy of the registry (the metadata store) or a disk fault. After such an error, Serve
// pauses, calls reopen to get a new Node, and runs the new Node. If reopen fails with such an error too, Serve
// tries again with a longer pause. Serve closes every Node that it has run.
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

// serve implements Serve. It takes functions instead of Nodes, so that tests can replace them.
func serve(ctx context.Context, log *slog.Logger, run func(context.Context) error, reopen func(context.Context) (func(context.Context) error, error)) error {
	err := run(ctx)
	backoff := tick.Backoff{First: membership.RejoinPause, Max: membership.MaxRejoinPause}
	for pause := backoff.First; isTransient(err); pause = backoff.Next(pause) {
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

// isTransient reports whether a restart of the node may resolve err. That is the case if one of the following
// happened:
//
//   - The node's copy of the registry was found to be damaged or stale. The next start replaces or rebuilds it.
//   - A disk failed or was full, or there were no free file descriptors.
//   - A file system was mounted over the data directory. The next start uses the newly mounted directory.
//   - The node's address or name has changed, and the new value takes effect at the next start.
//   - The node had lost its data directory, and has determined its former node ID with the help of its drives. The
//     next start uses that ID.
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
	default: // an earlier request has not been handled yet, and one restart is enough
	}
}
