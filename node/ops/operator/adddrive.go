package operator

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/drives"
)

// AddDriveEndpoint returns the route that adds a drive to any running node of the cluster.
func (o *Operator) AddDriveEndpoint() admin.Binding {
	return admin.AddDrive.Handle(func(ctx context.Context, q admin.DriveAddition) (admin.AddedDrive, error) {
		reply, err := o.askToAdd(ctx, q.Node, drives.AddRequest{Dir: q.Path, AllowUnmounted: q.AllowUnmounted, DryRun: q.DryRun})
		return reply.Drive, err
	})
}

// ReplaceDriveEndpoint returns the route that replaces a drive on any running node of the cluster.
func (o *Operator) ReplaceDriveEndpoint() admin.Binding {
	return admin.ReplaceDrive.Handle(o.replaceDrive)
}

// maxReplaceReason is the maximum length in bytes of the operator's reason for a replacement. It is below the
// registry's limit, because the stored reason also contains the new drive's ID.
const maxReplaceReason = 160

// replaceDrive adds a new drive to the node of an old drive, and then retires the old drive, so that the old
// drive's data moves to other drives. It validates the whole replacement with a dry run before it changes
// anything. Because the new drive is added first, an interruption does not reduce redundancy.
func (o *Operator) replaceDrive(ctx context.Context, q admin.DriveReplacement) (r admin.ReplacedDrive, err error) {
	if len(q.Reason) > maxReplaceReason {
		return r, fmt.Errorf("%w: the reason is longer than %d bytes", admin.ErrInvalid, maxReplaceReason)
	}
	t, err := o.open.Registry.Topology(ctx)
	if err != nil {
		return r, err
	}
	old, known := t.Store(q.Store)
	if !known {
		return r, fmt.Errorf("%w: drive %s", admin.ErrNotFound, q.Store)
	}
	req := drives.AddRequest{Dir: q.Path, Replaces: q.Store, AllowUnmounted: q.AllowUnmounted, DryRun: true}
	reply, err := o.askToAdd(ctx, old.Node, req)
	if err != nil {
		return r, err
	}
	if r, err = o.Planner.PlanReplacement(ctx, q.Store, reply.Replaced, reply.Drive); err != nil || q.DryRun {
		return r, err
	}
	if r.Problem != "" && !q.NoRoom { // with NoRoom, the operator overrides the checks of redundancy and free space
		return r, fmt.Errorf("%w: %s", admin.ErrMargin, r.Problem)
	}
	req.DryRun = false
	if reply, err = o.askToAdd(ctx, old.Node, req); err != nil {
		return r, err
	}
	r.New = reply.Drive
	if err := o.Planner.Retire(ctx, q.Store, r, q.Reason); err != nil {
		return r, fmt.Errorf("added drive %s, but drive %s is not retired yet; run the command again: %w", r.New.ID, q.Store, err)
	}
	r.Done = true
	return r, nil
}

// addTimeout limits how long askToAdd waits for the new drive, which may have to spin up.
const addTimeout = drives.OfflineTimeout

// askToAdd asks a node, which may be this one, to add a drive. It repeats the request until the node reports a
// result or addTimeout has passed.
func (o *Operator) askToAdd(ctx context.Context, node layout.NodeID, req drives.AddRequest) (reply drives.AddReply, err error) {
	if !filepath.IsAbs(req.Dir) || strings.ContainsFunc(req.Dir, func(r rune) bool { return r < ' ' }) || !utf8.ValidString(req.Dir) {
		return reply, fmt.Errorf("%w: %q is not an absolute path, such as /mnt/drive2", admin.ErrInvalid, req.Dir)
	}
	if strings.Contains(req.Dir, ",") {
		return reply, fmt.Errorf("%w: %q contains a comma, so a recovery could not name it in --store-dirs; use another path", admin.ErrInvalid, req.Dir)
	}
	t, err := o.open.Registry.Topology(ctx) // registering the new drive needs a quorum; this linearizable read fails early if there is none
	if err != nil {
		return reply, err
	}
	if err := o.open.Registry.Require(metadata.Version9); err != nil {
		return reply, fmt.Errorf("until the upgrade is finished, add the drive to store_dirs and restart its node: %w", err)
	}
	if !slices.ContainsFunc(t.Members, func(m metadata.Member) bool { return m.ID == node }) {
		return reply, fmt.Errorf("%w: node %s", admin.ErrNotFound, node)
	}
	req.Dir = filepath.Clean(req.Dir)
	name := o.open.View.Ref(node).Name
	for began := time.Now(); ; {
		if node == o.cfg.Self {
			reply, err = o.open.Drives.HandleAdd(ctx, o.cfg.Self, req)
		} else {
			reply, err = calls.Ask[drives.AddReply](ctx, o.cfg.Calls, node, calls.AddDrive, req)
		}
		switch {
		case err != nil:
			return reply, fmt.Errorf("%w: node %s: %w; when it is running, run the command again", admin.ErrUnavailable, name, err)
		case reply.Refused != "":
			return reply, fmt.Errorf("%w: cannot use %s on node %s: %s", admin.ErrRefused, req.Dir, name, reply.Refused)
		case !reply.Pending:
			return reply, nil
		case time.Since(began) > addTimeout:
			return reply, fmt.Errorf("%w: %s on node %s does not respond, or its drive is still being opened; check the kernel log there, and run the command again",
				admin.ErrUnavailable, req.Dir, name)
		}
		if err := tick.Sleep(ctx, drives.PollInterval); err != nil {
			return reply, err
		}
	}
}
