package transfer

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ReplicaState is what a replica knows about its source. It needs Version8.
type ReplicaState struct {
	// Checkpoint is the last one that the source has announced. Once it is set, only writes that name
	// its link are accepted. A reused bucket starts with a link that no source has, and the number 0.
	Checkpoint

	// Copy identifies the contents. It changes whenever the source must compare all of them again.
	Copy    layout.RequestID
	Writes  uint64 // counts the source's writes, so that it notices if the replica loses any
	Damaged uint64 // counts the versions that were found unreadable

	Heard    time.Time // when the source last wrote or reported
	Complete time.Time // when the source first reported that this copy has everything
	Refused  time.Time // since when a source with another history is being refused

	Defaults SourceDefaults // as the source last reported them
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

// SourceDefaults is how a source protects new objects. A replica only stores it, so that it is known
// when the source is unreachable. It needs Version9.
type SourceDefaults struct {
	Known      bool // the other fields are set only then
	Retention  objects.DefaultRetention
	Encryption bool
}

func (d *SourceDefaults) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version9)
	c.Bool(&d.Known)
	d.Retention.Code(c)
	c.Bool(&d.Encryption)
}

func ReplicaStateKey(bucket string) []byte { return txn.RowKey(txn.RowReplica, []byte(bucket)) }

func replicaState(b *objects.BucketState) (s ReplicaState, err error) {
	_, err = b.M.Get(ReplicaStateKey(b.Name), s.Code)
	return s, err
}

// saveReplicaState writes nothing below Version8.
func saveReplicaState(b *objects.BucketState, s ReplicaState) error {
	if b.M.Meta.Version() < txn.Version8 {
		return nil
	}
	return b.M.Put(ReplicaStateKey(b.Name), s.Code)
}

// ReplicaReport is what a source tells its replica apart from versions.
type ReplicaReport struct {
	Bucket string
	Source objects.FeedID
	Known  Checkpoint // the source's last one within the replica's link
	To     Checkpoint // replaces the replica's, unless it is zero

	NewCopy    bool // the source is about to compare everything; needs To
	Complete   bool // the replica has got everything once
	Versioning objects.VersioningState
	Defaults   SourceDefaults // replaces the stored ones, if it is Known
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
		return txn.Result{Payload: []byte{1}}, saveReplicaState(b, s) // a refusal could not change the row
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
	if followVersioning(b, x.Versioning); b.Bucket != before { // writing the row empties its cache on every node
		err = b.SaveBucket()
	}
	return txn.Result{}, errors.Join(err, saveReplicaState(b, s))
}

// followVersioning gives a replica the versioning state of its source, as far as that is possible.
func followVersioning(b *objects.BucketState, source objects.VersioningState) {
	if source == objects.Unversioned || b.ObjectLock {
		return
	}
	if b.Versioning == objects.Unversioned {
		b.BeginVersions()
	}
	b.Versioning = source
}

// ReportToReplica takes a source's report, and binds the replica to that source if it is its first.
// It returns ErrHistoryDiverged unless report.Known includes the replica's checkpoint.
func (r *Catalog) ReportToReplica(ctx context.Context, report ReplicaReport) error {
	diverged, err := r.db.Propose(ctx, &ReportToReplica{layout.NewRequestID(), report})
	if err == nil && len(diverged) > 0 {
		return txn.ErrHistoryDiverged
	}
	return err
}

// ReplicaState returns a bucket, and what it knows about its source. The state is zero unless the
// bucket is or was a replica.
func (r *Catalog) ReplicaState(ctx context.Context, bucket string) (b objects.Bucket, s ReplicaState, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		_, err := txn.GetRow(rows, ReplicaStateKey(bucket), s.Code)
		return cmp.Or(err, txn.Find(rows, txn.BucketKey(bucket), b.Code, txn.ErrBucketNotFound))
	})
	return b, s, err
}
