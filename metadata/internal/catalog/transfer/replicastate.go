package transfer

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ReplicaState is what a replica knows about its source. A replica is a read-only copy of a source bucket in
// another cluster. The state is stored from cluster version 8 on. See "Replicas" in DESIGN.md.
type ReplicaState struct {
	// Checkpoint is the last checkpoint that the source has reported. A checkpoint marks a point in the source's
	// history, and consists of a random ID (Link), which successive checkpoints share, and an increasing Number. A
	// source that has gone back to an earlier state lacks the checkpoint, which lets the replica detect such a
	// source.
	//
	// Once Checkpoint is set, the replica accepts only writes that carry its Link. A bucket that was not empty
	// when it became a replica starts with a Link that no source has, so it rejects every source until an operator
	// tells it to accept one.
	Checkpoint

	// Copy is a random ID that changes each time the source begins a new comparison of all its objects with the
	// replica; see ReplicaReport.NewCopy. Two readings of the replica's write counter (Writes) are comparable only
	// if Copy did not change between them.
	Copy layout.RequestID
	// counts the writes received from the source; a count lower than the source last saw shows that the replica
	// has lost writes
	Writes  uint64
	Damaged uint64 // counts the versions that were found unreadable

	Heard    time.Time // when the source last wrote or reported
	Complete time.Time // when the source first reported that all objects were replicated; reset when Copy changes
	// when the replica began to reject reports because the source's history lacks Checkpoint; reset by an accepted
	// report
	Refused time.Time

	Defaults SourceDefaults // as last reported by the source
}

func (s *ReplicaState) Code(c *codec.Coder) {
	s.Checkpoint.Code(c)
	c.Fixed(s.Copy[:])
	c.Uint(&s.Writes)
	c.Uint(&s.Damaged)
	for _, t := range []*time.Time{&s.Heard, &s.Complete, &s.Refused} {
		c.Time(t)
	}
	txn.CodeEnd(c, &s.Defaults, (*SourceDefaults).Code)
}

// SourceDefaults holds the default retention and encryption settings of the source bucket. The replica does not
// apply them. It stores them so that an operator can see them when the source is unreachable. They need cluster
// version 9.
type SourceDefaults struct {
	Known      bool // if false, the other fields are not set
	Retention  objects.DefaultRetention
	Encryption bool
	KMSKey     string // the key ID, if the default encryption is SSE-KMS
}

func (d *SourceDefaults) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version9)
	c.Bool(&d.Known)
	d.Retention.Code(c)
	c.Bool(&d.Encryption)
	txn.CodeEnd(c, &d.KMSKey, func(id *string, c *codec.Coder) { c.String(id, sse.MaxKeyID) })
}

func ReplicaStateKey(bucket string) []byte { return txn.RowKey(txn.RowReplica, []byte(bucket)) }

func replicaState(b *objects.BucketState) (s ReplicaState, err error) {
	_, err = b.M.Get(ReplicaStateKey(b.Name), s.Code)
	return s, err
}

// saveReplicaState stores s. It does nothing below cluster version 8.
func saveReplicaState(b *objects.BucketState, s ReplicaState) error {
	if b.M.Meta.Version() < txn.Version8 {
		return nil
	}
	return b.M.Put(ReplicaStateKey(b.Name), s.Code)
}

// ReplicaReport is a status message that a source sends to its replica, separately from the writes of object
// versions.
type ReplicaReport struct {
	Bucket string
	Source objects.FeedID
	// the source's latest checkpoint among those that have the same Link as the replica's current checkpoint
	Known Checkpoint
	To    Checkpoint // the replica's new checkpoint; zero keeps the current one

	NewCopy    bool // the source is about to compare all objects, so ReplicaState.Copy must change; To must be set
	Complete   bool // every object has been replicated at least once
	Versioning objects.VersioningState
	Defaults   SourceDefaults // replaces the stored defaults if Defaults.Known is set
}

type ReportToReplica struct {
	Request layout.RequestID
	ReplicaReport
}

func (*ReportToReplica) CommandKind() txn.Kind { return txn.KindReportToReplica }
func (x *ReportToReplica) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, txn.MaxNameSize)
	c.Uint((*uint64)(&x.Source))
	x.Known.Code(c)
	x.To.Code(c)
	c.Bool(&x.NewCopy)
	c.Bool(&x.Complete)
	codec.Uint(c, &x.Versioning, objects.VersioningSuspended)
	txn.CodeEnd(c, &x.Defaults, (*SourceDefaults).Code)
}

func (x *ReportToReplica) Apply(m *objects.Machine) (txn.Result, error) {
	return m.OnceSince(txn.Version8, x.Request, func() (txn.Result, error) { return x.report(m) })
}

func (x *ReportToReplica) report(m *objects.Machine) (txn.Result, error) {
	b, r, err := m.AvailableBucket(x.Bucket)
	if access.Refused(r, err) {
		return r, err
	}
	if why := b.AcceptsReplication(x.Source); why != nil {
		return txn.Refuse(why), nil
	}
	s, err := replicaState(b)
	switch moves := x.To != (Checkpoint{}); {
	case err != nil:
		return txn.Result{}, err
	case !x.Known.Includes(s.Checkpoint):
		s.Refused = cmp.Or(s.Refused, m.Now)
		// the non-empty payload means ErrHistoryDiverged; the command cannot return that error itself, because it
		// stores s.Refused, and a command that fails must not write
		return txn.Result{Payload: []byte{1}}, saveReplicaState(b, s)
	case x.NewCopy && !moves, moves && (x.To.Link == layout.RequestID{} || x.To.Number == 0), moves && x.To != s.Checkpoint && s.Includes(x.To):
		return txn.Refuse(txn.ErrInvalid), nil
	case moves:
		s.Checkpoint = x.To
	}
	if x.NewCopy {
		s.Copy, s.Complete = x.Request, time.Time{}
	}
	if x.Complete {
		s.Complete = cmp.Or(s.Complete, m.Now)
	}
	if x.Defaults.Known {
		s.Defaults = x.Defaults
	}
	s.Heard, s.Refused = m.Now, time.Time{}
	before := b.Bucket
	b.Source = x.Source
	if followVersioning(b, x.Versioning); b.Bucket != before { // write only if changed, because writing a bucket invalidates every node's cache of buckets
		err = b.SaveBucket()
	}
	return txn.Result{}, errors.Join(err, saveReplicaState(b, s))
}

// followVersioning gives a replica the versioning state of its source. It never makes a bucket unversioned again,
// and does not change a bucket with object lock.
func followVersioning(b *objects.BucketState, source objects.VersioningState) {
	if source == objects.Unversioned || b.ObjectLock {
		return
	}
	if b.Versioning == objects.Unversioned {
		b.BeginVersions()
	}
	b.Versioning = source
}

// ReportToReplica applies a source's report to a replica. If the replica has no source yet, report.Source becomes
// its source. ReportToReplica returns ErrHistoryDiverged if report.Known shows that the source has not reached the
// replica's checkpoint.
func (r *Catalog) ReportToReplica(ctx context.Context, report ReplicaReport) error {
	diverged, err := r.db.Propose(ctx, &ReportToReplica{layout.NewRequestID(), report})
	if err == nil && len(diverged) > 0 {
		return txn.ErrHistoryDiverged
	}
	return err
}

// ReplicaState returns a bucket and its ReplicaState. The state is zero unless the bucket is or was a replica.
func (r *Catalog) ReplicaState(ctx context.Context, bucket string) (b objects.Bucket, s ReplicaState, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		_, err := txn.GetRow(rows, ReplicaStateKey(bucket), s.Code)
		return cmp.Or(err, txn.Find(rows, txn.BucketKey(bucket), b.Code, txn.ErrBucketNotFound))
	})
	return b, s, err
}
