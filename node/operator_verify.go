package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/internal/verify"
	"github.com/partstore/partstore/node/migrate/source"
	"github.com/partstore/partstore/node/target"
)

// maxVerifying limits the comparisons that run on one node at a time.
const maxVerifying = 4

// verifyBucket implements admin.Config.Verify.
func (n *Node) verifyBucket(ctx context.Context, q admin.VerifyRequest, o admin.VerifyObserver) (report admin.VerifyReport, err error) {
	if !n.servesClients.Load() || !n.requests.hold() {
		return report, errStarting
	}
	defer n.requests.flying.Done()
	defer n.verifying.Add(-1)
	if n.verifying.Add(1) > maxVerifying {
		return report, fmt.Errorf("%w: this node is running %d comparisons already; wait for one, or use another node", admin.ErrRefused, maxVerifying)
	}
	cfg, err := n.prepareVerify(ctx, q)
	if err != nil {
		return report, err
	}
	cfg.Observer = o
	started := n.clusterTime().UTC()
	result, err := verify.Run(ctx, cfg)
	if err != nil {
		return report, err
	}
	row := metadata.Comparison{
		Target: q.Target, Location: cfg.Target.Endpoint() + "/" + cfg.Target.Bucket(), Started: started, Finished: n.clusterTime().UTC(),
		Versions: result.Versions, Bytes: q.Bytes, Equal: result.Equal, Differences: result.Differences, NotCompared: result.NotCompared,
	}
	report = admin.VerifyReport{Bucket: q.Bucket, Prefix: q.Prefix, Verification: describeVerification(row), Reason: result.Reason, BytesRead: result.BytesRead}
	if q.Prefix != "" {
		report.NotStored = "only a prefix was compared"
	} else if err := n.registry.RecordComparison(ctx, cfg.Bucket, row); errors.Is(err, metadata.ErrNotYet) {
		report.NotStored = "that needs cluster version 8; finish the upgrade"
	} else if err != nil {
		report.NotStored = err.Error()
	}
	report.Stored = report.NotStored == ""
	return report, nil
}

func (n *Node) prepareVerify(ctx context.Context, q admin.VerifyRequest) (cfg verify.Config, err error) {
	if err := checkBucketName(q.Bucket); err != nil {
		return cfg, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	b, err := n.registry.Bucket(ctx, q.Bucket)
	if err != nil {
		return cfg, namingBucket(err, q.Bucket)
	}
	if t, err := n.registry.Target(ctx, q.Target); err != nil {
		return cfg, err
	} else if t.Type != metadata.TargetS3 {
		return cfg, fmt.Errorf("%w: target %s has the type %s, but a comparison needs an s3 target", admin.ErrInvalid, t.Name, t.Type)
	}
	client, err := n.targets.S3(ctx, q.Target, target.Operator)
	if err != nil {
		return cfg, fromTarget(err)
	}
	// The old store's host name may lead to this cluster by now, and a bucket always equals itself.
	client = source.MarkLoops(client, n.formation.cluster().String(), b.Name)
	cfg = verify.Config{Registry: n.registry, Objects: n.objects, Bucket: b, Target: client, Request: q}
	cfg.Origin, err = n.isOrigin(ctx, b, q.Target)
	return cfg, err
}

// isOrigin reports whether a bucket has the version IDs of a target, because it is a replica or was
// migrated from there. That ends once the bucket replicates to the target, which assigns new IDs.
func (n *Node) isOrigin(ctx context.Context, b metadata.Bucket, name string) (bool, error) {
	consumers, err := n.registry.BucketConsumers(b.Name)
	if err != nil || slices.ContainsFunc(consumers, func(c metadata.Consumer) bool { return c.Target == name }) {
		return false, err
	}
	m, err := n.registry.Migration(ctx, b.Name)
	if errors.Is(err, metadata.ErrNoMigration) {
		return b.Replica || b.Promoted(), nil
	}
	return m.Target == name, err
}

// verifications implements admin.Config.Verifications.
func (n *Node) verifications(ctx context.Context, bucket string) (all []admin.Verification, err error) {
	if _, err := n.registry.Bucket(ctx, bucket); err != nil {
		return nil, namingBucket(err, bucket)
	}
	rows, err := n.registry.Comparisons(bucket)
	for _, row := range rows {
		all = append(all, describeVerification(row))
	}
	return all, err
}

// lastVerification returns nil if there is none, or if the registry is unusable, which findings report.
func (n *Node) lastVerification(bucket, target string) *admin.Verification {
	rows, _ := n.registry.Comparisons(bucket)
	for _, row := range rows {
		if row.Target == target {
			return new(describeVerification(row))
		}
	}
	return nil
}

// withVerification adds the last comparison to the status of a replication.
func (n *Node) withVerification(c admin.FeedConsumer) admin.FeedConsumer {
	if c.Kind == admin.FeedReplication && !c.BucketDeleted {
		c.LastVerification = n.lastVerification(c.Bucket, c.Target)
	}
	return c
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
	} else if row.NotCompared > 0 {
		v.Result = admin.VerifyInconclusive
	}
	return v
}
