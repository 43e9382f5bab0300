package replicate

import (
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// Status is the value of x-amz-replication-status. It is "" for an object that no rule covers.
type Status string

// The replication states of a version.
const (
	Completed Status = "COMPLETED"
	Pending   Status = "PENDING"
	Failed    Status = "FAILED"
	Replica   Status = "REPLICA"
)

// ProgressRegistry is what Progress needs of the registry. Both methods read local rows.
type ProgressRegistry interface {
	BucketConsumers(bucket string) ([]metadata.Consumer, error)
	RetryOf(id metadata.ConsumerID, key string) (metadata.Retry, bool, error)
}

// Progress derives the replication status of versions from the cursors of their bucket, so that
// a delivery needs no write for each object.
type Progress struct {
	Registry ProgressRegistry

	plans planCache
}

// Status returns the worst status of a version among its targets. A nil *Progress knows only Replica.
func (p *Progress) Status(b metadata.Bucket, o metadata.Object) (status Status, err error) {
	if b.Replicated && p != nil {
		status, err = p.outgoing(&o)
	}
	if status == Completed && b.Migrating { // imports are in no feed, and replication waits for the migration
		status = Pending
	}
	if _, copied := parseStamp(object.Attributes(o.Headers).UserValue(StampName), o.Key); status == "" && (o.Replica || copied) {
		status = Replica
	}
	return status, err
}

// Awaited reports whether a target still lacks a version that it can get. Lifecycle rules keep
// such a version.
func (p *Progress) Awaited(o *metadata.Object) (bool, error) {
	if object.Attributes(o.Headers).Encrypted() {
		return false, nil
	}
	status, err := p.outgoing(o)
	return status == Pending || status == Failed, err
}

func (p *Progress) outgoing(o *metadata.Object) (Status, error) {
	consumers, err := p.Registry.BucketConsumers(o.Bucket)
	if err != nil {
		return "", err
	}
	var worst Status
	for _, c := range consumers {
		if c.Kind != metadata.ConsumerReplication {
			continue
		}
		switch status, err := p.statusAt(c, o); {
		case err != nil || status == Failed:
			return status, err
		case status == Pending || worst == "":
			worst = status
		}
	}
	return worst, nil
}

func (p *Progress) statusAt(c metadata.Consumer, o *metadata.Object) (Status, error) {
	plan, err := p.plans.get(c.Rules)
	if err != nil {
		return "", err
	}
	return plan.statusAt(p.Registry, c, o)
}

func (p *plan) statusAt(rows ProgressRegistry, c metadata.Consumer, o *metadata.Object) (Status, error) {
	if p.ruleFor(o) == nil {
		return "", nil
	}
	if object.Attributes(o.Headers).Encrypted() {
		return Failed, nil
	}
	retry, found, err := rows.RetryOf(c.ConsumerID, o.Key)
	waits := found && o.Changed >= retry.Seq
	switch {
	case err != nil:
		return "", err
	case waits && retry.Error != "":
		return Failed, nil
	case waits, c.Receipt.Diverged, o.Changed > c.Cursor, missedByFeed(c, o) && o.Key > c.Scan.After:
		return Pending, nil
	}
	return Completed, nil
}

// missedByFeed reports whether a version may have a change that only the running scan delivers.
// The first scan has Since 0, as do versions from before the bucket was replicated.
func missedByFeed(c metadata.Consumer, o *metadata.Object) bool {
	return c.Scan.CatchUp && (o.Changed > c.Scan.Since || c.Scan.Since == 0)
}
