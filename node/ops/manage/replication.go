package manage

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/feed"
	"github.com/partstore/partstore/node/transfer/remote"
	"github.com/partstore/partstore/node/transfer/replica"
	"github.com/partstore/partstore/node/transfer/replicate"
)

// Limits of the confirmation of idle replications.
const (
	confirmSyncTimeout = 2 * time.Second
	confirmTimeout     = 8 * time.Second
	confirmsAtOnce     = 64
	confirmedRuleBytes = metadata.MaxRulesSize // of those that run at once; each holds its rules several times
)

// resumeTimeout limits the wait for one replica when a feed is resumed.
const resumeTimeout = 20 * time.Second

// awaitCurrent returns once this node's rows show every change that was acknowledged before the call.
func (o *Operator) awaitCurrent(ctx context.Context) error {
	if !o.ServesClients() {
		return admin.ErrNotReady
	}
	return o.Registry.CatchUp(ctx)
}

// confirmedFeedStatus shows a replication as idle only if this node is up to date, and if the destination
// has just confirmed that. People switch sites because of that word.
func (o *Operator) confirmedFeedStatus(ctx context.Context) (admin.FeedStatus, error) {
	return o.confirmFeeds(ctx, "", func(admin.FeedConsumer) bool { return true })
}

// Deliveries returns the confirmed state of a bucket's consumers of one kind.
func (o *Operator) Deliveries(ctx context.Context, bucket, kind string) ([]admin.FeedConsumer, error) {
	wanted := func(c admin.FeedConsumer) bool { return c.Bucket == bucket && c.Kind == kind && !c.BucketDeleted }
	s, err := o.confirmFeeds(ctx, bucket, wanted)
	return slices.DeleteFunc(s.Consumers, func(c admin.FeedConsumer) bool { return !wanted(c) }), err
}

// confirmFeeds returns the consumers of a bucket, or all for "", and contacts the destinations of the wanted ones.
func (o *Operator) confirmFeeds(ctx context.Context, bucket string, wanted func(admin.FeedConsumer) bool) (admin.FeedStatus, error) {
	var behind error
	if o.mayReplicate(bucket) { // else nothing needs confirming
		ctx, cancel := context.WithTimeout(ctx, confirmSyncTimeout)
		defer cancel()
		behind = o.awaitCurrent(ctx)
	}
	s, all, err := o.feedStatus(ctx, bucket)
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(confirmsAtOnce)
	ruleBytes := semaphore.NewWeighted(confirmedRuleBytes)
	for i, c := range all {
		switch d := &s.Consumers[i]; {
		case d.State != admin.FeedIdle || !replicates(c.Consumer) || d.BucketDeleted || !wanted(*d):
		case behind != nil:
			d.State, d.LastError = admin.FeedFailing, "cannot confirm that this node is up to date: "+behind.Error()
		default:
			consumer, err := o.loadRules(ctx, c.Consumer, ruleBytes)
			if err != nil {
				d.State, d.LastError = admin.FeedFailing, err.Error()
				continue
			}
			g.Go(func() error {
				defer ruleBytes.Release(int64(len(consumer.Rules)))
				d.State, d.LastError = o.confirmIdle(ctx, consumer)
				return nil
			})
		}
	}
	return s, errors.Join(err, g.Wait())
}

// mayReplicate reports whether a bucket, or any for "", may have a replication consumer.
func (o *Operator) mayReplicate(bucket string) bool {
	read := o.Registry.Consumers
	if bucket != "" {
		read = func() ([]metadata.Consumer, error) { return o.Registry.BucketConsumers(bucket) }
	}
	consumers, err := read()
	return err != nil || slices.ContainsFunc(consumers, replicates)
}

func replicates(c metadata.Consumer) bool { return c.Kind == metadata.ConsumerReplication }

// loadRules returns c with its rules, once it has acquired their size from ruleBytes.
func (o *Operator) loadRules(ctx context.Context, c metadata.Consumer, ruleBytes *semaphore.Weighted) (metadata.Consumer, error) {
	c, err := o.Registry.WithRules(c)
	if err != nil {
		return c, err
	}
	if err := ruleBytes.Acquire(ctx, int64(len(c.Rules))); err != nil {
		return c, fmt.Errorf("no time was left to ask this destination, because others answer slowly: %w", err)
	}
	return c, nil
}

func (o *Operator) confirmIdle(ctx context.Context, c metadata.Consumer) (state, problem string) {
	switch current, err := o.NewSyncer().Confirm(ctx, c); {
	case errors.Is(err, replica.ErrDiverged):
		return admin.FeedDiverged, err.Error()
	case err != nil:
		return admin.FeedFailing, err.Error()
	case !current, o.Registry.Leads() && feed.Unscanned(c, o.Started, o.ClusterTime()):
		return admin.FeedScanning, ""
	}
	return admin.FeedIdle, ""
}

// acceptSources makes replicas accept their sources. Without a bucket, it leaves alone a replica that
// the status has not shown as paused or diverged.
func (o *Operator) acceptSources(ctx context.Context, bucket string) error {
	if err := o.awaitCurrent(ctx); err != nil {
		return err
	}
	consumers, err := o.Registry.Consumers()
	for _, c := range consumers {
		if !replicates(c) || !c.Deleted.IsZero() || c.Bucket != bucket && (bucket != "" || !c.Paused && !c.Receipt.Diverged) {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
		c, failed := o.Registry.WithRules(c)
		if failed == nil {
			failed = o.NewSyncer().Accept(ctx, c)
		}
		cancel()
		if failed != nil && c.Receipt.Diverged { // any other shows as diverged once its replica responds
			err = errors.Join(err, replicationError(c, failed))
		}
	}
	return err
}

// reviewWith returns the function that serves one of the Syncer's paged commands.
func (o *Operator) reviewWith(command func(*replicate.Syncer, context.Context, replicate.Review) (replicate.ReviewPage, error)) func(context.Context, admin.ReviewRequest) (admin.ReviewPage, error) {
	return func(ctx context.Context, req admin.ReviewRequest) (admin.ReviewPage, error) {
		c, err := o.replicationTo(ctx, req.Bucket, req.Target)
		if err != nil {
			return admin.ReviewPage{}, err
		}
		page, err := command(o.NewSyncer(), ctx, replicate.Review{Consumer: c, Prefix: req.Prefix, After: req.After, DryRun: req.DryRun})
		return describeReview(page), replicationError(c, err)
	}
}

// replicationError tells a refusal, of either side, from a failure that may pass.
func replicationError(c metadata.Consumer, err error) error {
	kind := admin.ErrUnavailable
	switch {
	case err == nil:
		return nil
	case errors.Is(err, replicate.ErrNotReplica), errors.Is(err, replica.ErrDiverged), errors.Is(err, metadata.ErrQuotaExceeded),
		errors.Is(err, metadata.ErrReplicaBucket), remote.FromS3(err) && remote.Status(err) < http.StatusInternalServerError:
		kind = admin.ErrRefused
	}
	return fmt.Errorf("%w: bucket %q to target %q: %w", kind, c.Bucket, c.Target, err)
}

// replicationTo returns the consumer that replicates a bucket to a target.
func (o *Operator) replicationTo(ctx context.Context, bucket, target string) (c metadata.Consumer, err error) {
	if err := o.awaitCurrent(ctx); err != nil {
		return c, err
	}
	b, err := o.Registry.Bucket(ctx, bucket)
	if err != nil {
		return c, namingBucket(err, bucket)
	}
	if b.Migrating || b.Restoring {
		return c, fmt.Errorf("%w: %q is being migrated or restored; wait until that has ended", admin.ErrRefused, bucket)
	}
	consumers, err := o.Registry.BucketConsumers(bucket)
	i := slices.IndexFunc(consumers, func(c metadata.Consumer) bool { return replicates(c) && c.Target == target })
	if err != nil {
		return c, err
	}
	if i < 0 {
		return c, fmt.Errorf("%w: %q has no replication rule for the target %.100q", admin.ErrNotFound, bucket, target)
	}
	return consumers[i], nil
}

func describeReview(page replicate.ReviewPage) admin.ReviewPage {
	n := page.Counts
	d := admin.ReviewPage{Next: page.Next, ReviewCounts: admin.ReviewCounts{
		Copy: n[replica.ActionCopy], Delete: n[replica.ActionDelete], Overwrite: n[replica.ActionOverwrite],
		Update: n[replica.ActionUpdate], Conflict: n[replica.ActionConflict],
	}}
	for _, e := range page.Effects {
		d.Effects = append(d.Effects, admin.ReviewEffect{Key: e.Key, VersionID: string(e.Version), Action: string(e.Action), Reason: e.Reason})
	}
	return d
}

// MakeReplica turns an empty bucket into a replica, which only replication may write to.
func (o *Operator) MakeReplica(ctx context.Context, bucket string) error {
	if err := checkBucketArgument(bucket); err != nil {
		return err
	}
	err := o.Registry.MakeReplica(ctx, bucket)
	if errors.Is(err, metadata.ErrBucketNotEmpty) {
		return fmt.Errorf("%w: %q has objects, versions, uploads or a migration; a replica starts as an empty bucket, unless you add --reuse", admin.ErrRefused, bucket)
	}
	return o.explainRestore(ctx, bucket, err)
}

func (o *Operator) reuseAsReplica(ctx context.Context, bucket string) error {
	if err := checkBucketArgument(bucket); err != nil {
		return err
	}
	err := o.Registry.ReuseAsReplica(ctx, bucket)
	switch {
	case errors.Is(err, metadata.ErrReplicated):
		return fmt.Errorf("%w: %q has a replication rule; delete that first", admin.ErrRefused, bucket)
	case errors.Is(err, metadata.ErrBucketNotEmpty):
		err = metadata.ErrMigrating // its contents are no obstacle
	}
	return o.explainRestore(ctx, bucket, err)
}

func (o *Operator) replicaStatus(ctx context.Context, bucket string) (admin.ReplicaStatus, error) {
	b, s, err := o.Registry.ReplicaState(ctx, bucket)
	var defaults *admin.SourceDefaults
	if err == nil && b.Replica && s.Defaults.Known {
		defaults, err = o.describeSourceDefaults(ctx, b, s.Defaults)
	}
	return admin.ReplicaStatus{
		SourceDefaults: defaults, Bucket: bucket, Replica: b.Replica, Reports: s.Number > 0, LastHeard: s.Heard, Complete: s.Complete, Refusing: s.Refused,
	}, namingBucket(err, bucket)
}

// PromoteReplica turns a replica into an ordinary bucket, permanently.
func (o *Operator) PromoteReplica(ctx context.Context, bucket string) error {
	if err := checkBucketArgument(bucket); err != nil {
		return err
	}
	unfinished, err := o.Registry.HiddenUploads(ctx, bucket) // after the promotion, clients can open some too
	if err != nil {
		return err
	}
	if err = o.Registry.PromoteReplica(ctx, bucket); err == nil {
		o.abortCopies(ctx, unfinished)
	}
	if errors.Is(err, metadata.ErrNotReplica) {
		return fmt.Errorf("%w: %q is not a replica", admin.ErrRefused, bucket)
	}
	return o.explainRestore(ctx, bucket, err)
}

// abortCopies frees the space and quota of uploads that the source of a promoted replica can neither complete nor abort.
// It ignores errors, because the promotion has succeeded, and the uploads expire after a day.
func (o *Operator) abortCopies(ctx context.Context, uploads []metadata.UploadRef) {
	const atOnce = 64
	var aborts errgroup.Group
	aborts.SetLimit(atOnce)
	for _, u := range uploads {
		aborts.Go(func() error { return o.Registry.AbortUpload(ctx, u) })
	}
	_ = aborts.Wait()
}
