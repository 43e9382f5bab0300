package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/replicate"
	"github.com/partstore/partstore/node/transfer/verify"
)

// maxVerifying limits the comparisons that run on one node at a time.
const maxVerifying = 4

// Verify compares a bucket with the bucket of a target.
func (o *Operator) Verify(ctx context.Context, q admin.VerifyRequest, observer admin.VerifyObserver) (report admin.VerifyReport, err error) {
	if !o.ServesClients() || !o.Hold() {
		return report, calls.ErrStarting
	}
	defer o.Release()
	defer o.verifying.Add(-1)
	if o.verifying.Add(1) > maxVerifying {
		return report, fmt.Errorf("%w: this node is running %d comparisons already; wait for one, or use another node", admin.ErrRefused, maxVerifying)
	}
	cfg, err := o.prepareVerify(ctx, q)
	if err != nil {
		return report, err
	}
	cfg.Observer = observer
	started := o.ClusterTime().UTC()
	result, err := verify.Run(ctx, cfg)
	if err != nil {
		return report, err
	}
	row := metadata.Comparison{
		Target: q.Target, Location: cfg.Target.Endpoint() + "/" + cfg.Target.Bucket(), Started: started, Finished: o.ClusterTime().UTC(),
		Versions: result.Versions, Bytes: q.Bytes, Equal: result.Equal, Differences: result.Differences, NotCompared: result.NotCompared,
	}
	report = admin.VerifyReport{Bucket: q.Bucket, Prefix: q.Prefix, Verification: describeVerification(row), Reason: result.Reason, BytesRead: result.BytesRead, Attributes: true}
	if q.Prefix != "" {
		report.NotStored = "only a prefix was compared"
	} else if err := o.Registry.RecordComparison(ctx, cfg.Bucket, row); errors.Is(err, metadata.ErrNotYet) {
		report.NotStored = "finish the upgrade first"
	} else if err != nil {
		report.NotStored = err.Error()
	}
	report.Stored = report.NotStored == ""
	return report, nil
}

func (o *Operator) prepareVerify(ctx context.Context, q admin.VerifyRequest) (cfg verify.Config, err error) {
	if err := checkBucketArgument(q.Bucket); err != nil {
		return cfg, err
	}
	b, err := o.Registry.Bucket(ctx, q.Bucket)
	if err != nil {
		return cfg, namingBucket(err, q.Bucket)
	}
	if t, err := o.Registry.Target(ctx, q.Target); err != nil {
		return cfg, err
	} else if t.Type != metadata.TargetS3 {
		return cfg, fmt.Errorf("%w: target %s has the type %s, but a comparison needs an s3 target", admin.ErrInvalid, t.Name, t.Type)
	}
	client, err := o.TargetDirectory.Source(ctx, q.Target, b.Name)
	if err != nil {
		return cfg, fromTarget(err)
	}
	// The old store's host name may lead to this cluster by now, and a bucket always equals itself.
	cfg = verify.Config{
		Registry: o.Registry, Objects: o.Objects, Bucket: b, Request: q,
		Target: source.MarkLoops(client, o.Cluster.String(), b.Name), Reader: source.New(client, o.Cluster.String(), b.Name),
	}
	if cfg.Origin, cfg.Destination, err = o.roleOfTarget(ctx, b, q.Target); err != nil {
		return cfg, err
	}
	consumers, err := o.Registry.BucketConsumers(b.Name)
	for _, c := range consumers {
		if c.Kind == metadata.ConsumerReplication && c.Target == q.Target {
			cfg.CopyEncryption, err = replicate.CopyEncryption(c)
		}
	}
	return cfg, err
}

// roleOfTarget reports whether a target is the origin of a bucket, or only its destination.
//
// A bucket has the version IDs of its origin, because it is a replica or was migrated from there.
// That ends once the bucket replicates to the target, which assigns new IDs. The target is then
// neither, since it may still have something that the bucket never got.
func (o *Operator) roleOfTarget(ctx context.Context, b metadata.Bucket, name string) (origin, destination bool, err error) {
	consumers, err := o.Registry.BucketConsumers(b.Name)
	if err != nil {
		return false, false, err
	}
	replicates := slices.ContainsFunc(consumers, func(c metadata.Consumer) bool { return c.Target == name })
	m, err := o.Registry.Migration(ctx, b.Name)
	filledFrom := m.Target == name
	if errors.Is(err, metadata.ErrNoMigration) {
		filledFrom, err = b.Replica || b.Promoted(), nil
	}
	return filledFrom && !replicates, replicates && !filledFrom, err
}

// Verifications returns the stored results of a bucket's comparisons.
func (o *Operator) Verifications(ctx context.Context, bucket string) (all []admin.Verification, err error) {
	if _, err := o.Registry.Bucket(ctx, bucket); err != nil {
		return nil, namingBucket(err, bucket)
	}
	rows, err := o.Registry.Comparisons(bucket)
	return describeAll(rows, describeVerification), err
}

// lastVerification returns nil if there is none, or if the registry is unusable, which findings report.
func (o *Operator) lastVerification(bucket, target string) *admin.Verification {
	rows, _ := o.Registry.Comparisons(bucket)
	for _, row := range rows {
		if row.Target == target {
			return new(describeVerification(row))
		}
	}
	return nil
}

func describeVerification(row metadata.Comparison) admin.Verification {
	v := admin.Verification{
		Target: row.Target, Location: row.Location, Started: row.Started, Finished: row.Finished, Compared: admin.CompareCurrent, Bytes: row.Bytes,
		Result: admin.VerifyEqual, Equal: row.Equal, Differences: row.Differences, NotCompared: row.NotCompared,
	}
	if row.Versions {
		v.Compared = admin.CompareVersions
	}
	if row.Differences > 0 {
		v.Result = admin.VerifyDifferent
	} else if row.NotCompared > 0 || row.Equal == 0 {
		v.Result = admin.VerifyInconclusive
	}
	return v
}
