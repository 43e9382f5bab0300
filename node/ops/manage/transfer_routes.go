package manage

import (
	"context"
	"fmt"
	"strings"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/replicate"
)

// transferEndpoints binds the routes for targets, feeds, replication and migration.
func (o *Operator) transferEndpoints() []admin.Binding {
	return []admin.Binding{
		admin.ListTargets.Handle(o.serveListTargets),
		admin.AddTarget.Handle(o.serveAddTarget),
		admin.UpdateTarget.Handle(o.serveUpdateTarget),
		admin.TestTarget.Handle(o.TestTarget),
		admin.RemoveTarget.Handle(func(ctx context.Context, q admin.RemovalQuery) (admin.Target, error) {
			return o.RemoveTarget(ctx, q.Name, q.Force)
		}),

		admin.ShowFeed.Handle(o.serveFeedStatus),
		admin.ListFeedFailures.Handle(o.serveFeedFailures),
		admin.ResumeFeed.HandleChange(o.ResumeFeed),
		admin.AcknowledgeLost.HandleChange(o.AcknowledgeLost),
		admin.PreviewResume.Handle(reviews(o.reviewWith((*replicate.Syncer).PreviewResume))),
		admin.Prune.Handle(reviews(o.reviewWith((*replicate.Syncer).Prune))),
		admin.CopyBack.Handle(reviews(o.reviewWith((*replicate.Syncer).CopyBack))),

		admin.ShowReplica.Handle(o.replicaStatus),
		admin.MakeReplica.HandleChange(o.serveMakeReplica),
		admin.PromoteReplica.HandleChange(o.servePromoteReplica),
		admin.HandleVerify(o.Verify),
		admin.ListVerifications.Handle(o.Verifications),

		admin.ListMigrations.HandleRead(o.Migrations),
		admin.ShowMigration.Handle(o.serveMigration),
		admin.RecheckSource.Handle(o.serveRecheckSource),
		admin.StartMigration.Handle(o.StartMigrationFor),
		admin.PauseMigration.Handle(o.PauseMigration),
		admin.DropFailed.Handle(o.DropFailed),
		admin.FinishMigration.Handle(o.FinishMigration),
		admin.CancelMigration.Handle(o.CancelMigration),
	}
}

func (o *Operator) serveFeedStatus(ctx context.Context, _ admin.None) (admin.FeedStatus, error) {
	if admin.ActorOf(ctx).User.ID != "" { // the console asks every few seconds
		return o.FeedStatus(ctx)
	}
	return o.confirmedFeedStatus(ctx)
}

func (o *Operator) serveFeedFailures(ctx context.Context, q admin.FeedFailuresQuery) (admin.FeedFailures, error) {
	return o.FeedFailures(ctx, q.Bucket, q.Limit)
}

func (o *Operator) serveMigration(ctx context.Context, q admin.MigrationQuery) (admin.Migration, error) {
	return o.Migration(ctx, q.Bucket, q.Failures)
}

func (o *Operator) serveRecheckSource(ctx context.Context, q admin.SourceQuery) (admin.SourceCheck, error) {
	return o.RecheckSource(ctx, q.Bucket, q.After)
}

func (o *Operator) serveMakeReplica(ctx context.Context, req admin.ReplicaModeRequest) error {
	admin.AuditDetail(ctx, "bucket", req.Bucket)
	if req.Reuse {
		admin.AuditDetail(ctx, "reuse", "true")
		return o.reuseAsReplica(ctx, req.Bucket)
	}
	return o.MakeReplica(ctx, req.Bucket)
}

func (o *Operator) servePromoteReplica(ctx context.Context, req admin.ReplicaRequest) error {
	admin.AuditDetail(ctx, "bucket", req.Bucket)
	return o.PromoteReplica(ctx, req.Bucket)
}

// reviews serves one of the commands that take a ReviewRequest.
func reviews(command func(context.Context, admin.ReviewRequest) (admin.ReviewPage, error)) func(context.Context, admin.ReviewRequest) (admin.ReviewPage, error) {
	return func(ctx context.Context, req admin.ReviewRequest) (admin.ReviewPage, error) {
		if req.Bucket == "" || req.Target == "" {
			return admin.ReviewPage{}, fmt.Errorf("%w: bucket and target are required", admin.ErrInvalid)
		}
		page, err := command(ctx, req)
		admin.AuditDetail(ctx, "bucket", req.Bucket)
		admin.AuditDetail(ctx, "target", req.Target)
		admin.AuditDetail(ctx, "versions", fmt.Sprint(page.Copy+page.Delete+page.Overwrite))
		if req.DryRun || err == nil && page.ReviewCounts == (admin.ReviewCounts{}) {
			admin.AuditDryRun(ctx)
		}
		return page, err
	}
}

func (o *Operator) serveListTargets(ctx context.Context, _ admin.None) (admin.TargetList, error) {
	targets, err := o.Targets(ctx)
	return admin.TargetList{Targets: targets}, err
}

func (o *Operator) serveAddTarget(ctx context.Context, request admin.TargetRequest) (admin.Target, error) {
	t, err := o.AddTarget(ctx, request)
	auditTarget(ctx, t, request)
	return t, err
}

func (o *Operator) serveUpdateTarget(ctx context.Context, request admin.TargetRequest) (admin.Target, error) {
	t, err := o.UpdateTarget(ctx, request)
	auditTarget(ctx, t, request)
	return t, err
}

// auditTarget takes its values from the result, since the URL in the request may contain credentials.
func auditTarget(ctx context.Context, t admin.Target, request admin.TargetRequest) {
	admin.AuditDetail(ctx, "name", t.Name)
	admin.AuditDetail(ctx, "type", t.Type)
	admin.AuditDetail(ctx, "url", t.URL)
	admin.AuditDetail(ctx, "bucket", t.Bucket)
	admin.AuditDetail(ctx, "users", strings.Join(t.Users, ","))
	if request.Secret != nil || request.Username != nil || request.SessionToken != nil {
		admin.AuditDetail(ctx, "credentials", "changed")
	}
}
