package objects

import (
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Migration and replication both fill a bucket from a source. For a migration, the source is a bucket in another
// object store. For a replica, which is a read-only bucket, the source is a bucket in another Partstore cluster. A
// change number comes from an increasing counter in a bucket, and identifies one change to its objects.

// BucketSync holds the state of a bucket that concerns its change feed, migration and replication. The change feed
// is the list of changes that consumers read to send notifications or to replicate the bucket. BucketSync needs
// cluster version 7.
type BucketSync struct {
	Feed FeedID // set while the bucket has consumers
	// FeedFull is set while object writes are refused because the feed is at its size limit. That happens only if
	// a notification target is configured to block writes rather than lose entries.
	FeedFull   bool
	Replicated bool // the bucket is replicated to another bucket, so writes set ObjectSync.Changed in its versions
	Migrating  bool // a migration into the bucket is not finished, so it may have stubs (see StubState)
	Replica    bool // the bucket is a replica, and only replication may write to it
	// Source identifies a replica's source bucket by that bucket's feed ID. It is 0 until the source first writes
	// to the replica or reports its state.
	Source   FeedID
	Indexing bool // a migration is still listing its source, so objects can be neither read nor written
	Imported bool // the bucket may have versions whose IDs come from another object store
}

func (s *BucketSync) Code(c *codec.Coder) {
	c.Uint((*uint64)(&s.Feed))
	c.Bool(&s.FeedFull)
	c.Bool(&s.Replicated)
	c.Bool(&s.Migrating)
	c.Bool(&s.Replica)
	c.Uint((*uint64)(&s.Source))
	c.Bool(&s.Indexing)
	c.Bool(&s.Imported)
}

// StubState says whether a version is a stub: a version that a migration has listed, but whose data is still at
// the source. The values are stored and must not change.
type StubState uint8

// The stub states. A migrated version goes from StubListed to StubDescribed, and becomes NoStub when its data is
// copied.
const (
	NoStub        StubState = iota
	StubListed              // only the size, ETag, time and version ID are known
	StubDescribed           // the headers, tags and lock are known too
)

// ObjectSync holds the state of a version that concerns migration and replication. It needs cluster version 7.
type ObjectSync struct {
	// Changed is the change number of the version's creation, or of the last change to its tags or lock. It is set
	// only in a replicated bucket or a replica.
	Changed uint64
	Stub    StubState
	Replica bool // the version was written by replication

	// These fields are set only in a replica bucket, and need cluster version 8.
	Damaged bool // the data cannot be read, so the source must send it again
	// Retained is nonzero if the source has deleted the version but the replica keeps it. It is the time at which
	// the replica learned of the deletion. The replica's lifecycle rules apply only to such retained versions.
	Retained time.Time
}

// The flags in the encoding of an ObjectSync. They are stored and must not change.
const (
	flagReplica uint8 = 1 << iota
	flagDamaged
	flagRetained
)

func (s *ObjectSync) flags() (flags uint8) {
	if s.Replica {
		flags |= flagReplica
	}
	if s.Damaged {
		flags |= flagDamaged
	}
	if !s.Retained.IsZero() {
		flags |= flagRetained
	}
	return flags
}

func (s *ObjectSync) Code(c *codec.Coder) {
	c.Uint(&s.Changed)
	codec.Uint(c, &s.Stub, StubDescribed)
	flags := s.flags()
	if c.Byte(&flags); flags > flagReplica {
		txn.Needs(c, txn.Version8)
	}
	if c.Decoding {
		s.Replica, s.Damaged = flags&flagReplica != 0, flags&flagDamaged != 0
	}
	if flags&flagRetained != 0 {
		c.Time(&s.Retained)
	}
	if flags != s.flags() {
		c.Fail("sync flags %#x", flags)
	}
	if *s == (ObjectSync{}) {
		c.Fail("a sync state is announced and empty")
	}
}

// UnboundSource is stored in BucketSync.Source when a replica is made writable before any source has contacted it.
// Source would be 0 in that case, and Promoted needs a nonzero value to recognize a former replica.
const UnboundSource = ^FeedID(0)

// Promoted reports whether the bucket was a replica and has been made writable.
func (s BucketSync) Promoted() bool { return !s.Replica && s.Source != 0 }

// AcceptsReplication returns nil if the bucket is a replica that the given source may write to. A replica that has
// no source yet accepts any source.
func (s BucketSync) AcceptsReplication(source FeedID) error {
	switch {
	case !s.Replica:
		return txn.ErrNotReplica
	case source == 0 || s.Source != 0 && s.Source != source:
		return txn.ErrOtherSource
	}
	return nil
}
