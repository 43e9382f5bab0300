package catalog

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ErrHistoryDiverged refuses a source that has not shown that it knows all it has sent to a replica.
var ErrHistoryDiverged = errors.New("the source's history does not continue the one that the replica has seen")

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
}

func (s *ReplicaState) code(c *codec.Coder) {
	s.Checkpoint.code(c)
	c.Fixed(s.Copy[:])
	c.Uint(&s.Writes)
	c.Uint(&s.Damaged)
	for _, t := range []*time.Time{&s.Heard, &s.Complete, &s.Refused} {
		c.Time(t)
	}
}

func replicaStateKey(bucket string) []byte { return rowKey(rowReplica, []byte(bucket)) }

func (b *bucketState) replicaState() (s ReplicaState, err error) {
	_, err = b.m.get(replicaStateKey(b.Name), s.code)
	return s, err
}

// saveReplicaState writes nothing below Version8.
func (b *bucketState) saveReplicaState(s ReplicaState) error {
	if b.m.meta.version() < Version8 {
		return nil
	}
	return b.m.put(replicaStateKey(b.Name), s.code)
}

// ReplicaReport is what a source tells its replica apart from versions.
type ReplicaReport struct {
	Bucket string
	Source FeedID
	Known  Checkpoint // the source's last one within the replica's link
	To     Checkpoint // replaces the replica's, unless it is zero

	NewCopy    bool // the source is about to compare everything; needs To
	Complete   bool // the replica has got everything once
	Versioning VersioningState
}

type reportToReplica struct {
	Request layout.RequestID
	ReplicaReport
}

func (*reportToReplica) kind() commandKind { return kindReportToReplica }
func (x *reportToReplica) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, maxNameSize)
	c.Uint((*uint64)(&x.Source))
	x.Known.code(c)
	x.To.code(c)
	c.Bool(&x.NewCopy)
	c.Bool(&x.Complete)
	codec.Uint(c, &x.Versioning, VersioningSuspended)
}

func (x *reportToReplica) apply(m *Machine) (Result, error) {
	return m.onceSince(Version8, x.Request, func() (Result, error) { return x.report(m) })
}

func (x *reportToReplica) report(m *Machine) (Result, error) {
	b, r, err := m.availableBucket(x.Bucket)
	if refused(r, err) {
		return r, err
	}
	if why := b.AcceptsReplication(x.Source); why != nil {
		return refuse(why), nil
	}
	s, err := b.replicaState()
	switch moves := x.To != (Checkpoint{}); {
	case err != nil:
		return Result{}, err
	case !x.Known.Includes(s.Checkpoint):
		s.Refused = cmp.Or(s.Refused, m.now)
		return Result{Payload: []byte{1}}, b.saveReplicaState(s) // a refusal could not change the row
	case x.NewCopy && !moves, moves && (x.To.Link == layout.RequestID{} || x.To.Number == 0), moves && x.To != s.Checkpoint && s.Includes(x.To):
		return refuse(ErrInvalid), nil
	case moves:
		s.Checkpoint = x.To
	}
	if x.NewCopy {
		s.Copy, s.Complete = x.Request, time.Time{}
	}
	if x.Complete {
		s.Complete = cmp.Or(s.Complete, m.now)
	}
	s.Heard, s.Refused = m.now, time.Time{}
	before := b.Bucket
	b.Source = x.Source
	if b.followVersioning(x.Versioning); b.Bucket != before { // writing the row empties its cache on every node
		err = b.saveBucket()
	}
	return Result{}, errors.Join(err, b.saveReplicaState(s))
}

// followVersioning gives a replica the versioning state of its source, as far as that is possible.
func (b *bucketState) followVersioning(source VersioningState) {
	if source == Unversioned || b.ObjectLock {
		return
	}
	if b.Versioning == Unversioned {
		b.beginVersions()
	}
	b.Versioning = source
}

// replica checks a row 1.
func (k *rowCheck) replica(key, value []byte) error {
	k.replicas = append(k.replicas, string(key))
	return codec.Decode(value, new(ReplicaState).code)
}

// finishReplicas checks that the rows 1 and 2 have not outlived their buckets.
func (k *rowCheck) finishReplicas() {
	for _, name := range k.replicas {
		if !k.buckets[name] {
			k.problem("bucket %q has a replica state, but does not exist", name)
		}
	}
	for _, ref := range k.histories {
		if !k.buckets[ref.Bucket] && k.feeds[ref] == nil {
			k.problem("bucket %q has a replication history, but does not exist", ref.Bucket)
		}
	}
}

// ReportToReplica takes a source's report, and binds the replica to that source if it is its first.
// It returns ErrHistoryDiverged unless report.Known includes the replica's checkpoint.
func (r *Catalog) ReportToReplica(ctx context.Context, report ReplicaReport) error {
	diverged, err := r.propose(ctx, &reportToReplica{layout.NewRequestID(), report})
	if err == nil && len(diverged) > 0 {
		return ErrHistoryDiverged
	}
	return err
}

// ReplicaState returns a bucket, and what it knows about its source. The state is zero unless the
// bucket is or was a replica.
func (r *Catalog) ReplicaState(ctx context.Context, bucket string) (b Bucket, s ReplicaState, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		_, err := getRow(rows, replicaStateKey(bucket), s.code)
		return cmp.Or(err, find(rows, bucketKey(bucket), b.code, ErrBucketNotFound))
	})
	return b, s, err
}
