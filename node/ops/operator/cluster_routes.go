package operator

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// clusterEndpoints binds the routes for members, drives and background work.
func (o *Operator) clusterEndpoints() []admin.Binding {
	return []admin.Binding{
		admin.Bootstrap.Handle(o.FoundCluster),
		admin.Invite.Handle(o.serveInvite),
		admin.ListMembers.HandleRead(o.Members),
		admin.ChangeMembers.HandleChange(func(ctx context.Context, q admin.MembersQuery) error {
			change, err := q.Change()
			if err != nil {
				return err
			}
			return o.ChangeMembers(ctx, change)
		}),
		admin.TransferLeadership.Handle(o.TransferLeadership),
		admin.CheckStop.Handle(o.serveEvaluateStop),
		admin.ShowUpgrade.HandleRead(o.Upgrade),
		admin.HoldUpgrade.HandleChange(o.HoldUpgrade),
		admin.Provision.Handle(o.serveProvision),

		admin.SetDriveState.Handle(o.DecideStore),
		admin.RunScrub.HandleChange(o.RunScrub),
		admin.ShowScheme.HandleRead(o.Scheme),
		admin.ChangeScheme.Handle(o.serveChangeScheme),
		admin.PauseScheme.HandleChange(o.PauseScheme),

		admin.ShowGarbage.HandleRead(o.Garbage),
		admin.SweepGarbage.HandleRead(o.SweepGarbage),
		admin.PauseGarbage.HandleChange(o.servePauseGarbage),
		admin.ReleaseRegistry.HandleChange(func(ctx context.Context, _ admin.None) error { return o.ReleaseRegistry(ctx) }),
		admin.ReadBackupChunks.HandleDownload(o.backupChunks),
	}
}

func (o *Operator) servePauseGarbage(ctx context.Context, d time.Duration) error {
	if d < 0 || d > admin.MaxGarbagePause {
		return fmt.Errorf("%w: the pause must be a duration such as 12h, and at most %.0fh", admin.ErrInvalid, admin.MaxGarbagePause.Hours())
	}
	return o.PauseGarbage(ctx, d)
}

// serveInvite needs an admin token even where local programs are admitted without one, because a join token gives full
// access.
func (o *Operator) serveInvite(ctx context.Context, lifetime time.Duration) (admin.Invitation, error) {
	if admin.ActorOf(ctx).Token == "" {
		return admin.Invitation{}, fmt.Errorf("%w: inviting a node needs the admin token; run partctl as root or as the user that runs partd", admin.ErrUnauthorized)
	}
	if lifetime < time.Minute || lifetime > admin.MaxInvitation {
		return admin.Invitation{}, fmt.Errorf("%w: the lifetime of a join token must be between 1 minute and %d days", admin.ErrInvalid, admin.MaxInvitation/24/time.Hour)
	}
	return o.Invite(ctx, lifetime)
}

func (o *Operator) serveProvision(ctx context.Context, p admin.Provisioning) (admin.Provisioned, error) {
	result, err := o.Provision(ctx, p)
	if p.DryRun || err == nil && !result.Applied {
		admin.AuditDryRun(ctx)
	}
	admin.AuditDetail(ctx, "revision", strconv.FormatUint(result.Revision, 10))
	for _, outcome := range []string{admin.ProvisionCreated, admin.ProvisionChanged, admin.ProvisionConflict} {
		admin.AuditDetail(ctx, outcome, strings.Join(result.Names(outcome), ", "))
	}
	return result, err
}

func (o *Operator) serveChangeScheme(ctx context.Context, q admin.SchemeQuery) (admin.SchemePlan, error) {
	x := q.SchemeChange
	x.NoMargin = x.NoMargin || q.AllowDataLoss
	if err := x.To.ValidateStored(); err != nil {
		return admin.SchemePlan{}, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	return o.ChangeScheme(ctx, x)
}

func (o *Operator) serveEvaluateStop(ctx context.Context, ids string) (admin.StopVerdict, error) {
	var nodes []layout.NodeID
	for name := range strings.SplitSeq(ids, ",") {
		n, err := layout.ParseNodeID(name)
		if err != nil {
			return admin.StopVerdict{}, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
		}
		nodes = append(nodes, n)
	}
	return o.JudgeStop(ctx, nodes)
}
