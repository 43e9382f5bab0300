package objects

import (
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// BucketSync is a bucket's part in change feeds, migration and replication. It needs Version7.
type BucketSync struct {
	Feed       FeedID // set while the bucket has consumers
	FeedFull   bool   // a blocking consumer is at the limit: object writes are refused
	Replicated bool   // it has a replication consumer, so its versions store Changed
	Migrating  bool   // a migration is not finished, so it may have stubs
	Replica    bool   // only replication may write to it
	Source     FeedID // the feed that a replica is bound to; 0 until its first write
	Indexing   bool   // its migration's index is incomplete: objects can be neither read nor written
	Imported   bool   // it may have versions with the IDs of another store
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

// StubState says whether the bytes of a version are still at the source of a migration. The values
// are part of the formats.
type StubState uint8

// The states of a version, in the order in which a migration passes them.
const (
	NoStub        StubState = iota
	StubListed              // only the size, ETag, time and version ID are known
	StubDescribed           // the headers, tags and lock are known too
)

// ObjectSync is a version's part in migration and replication. It needs Version7.
type ObjectSync struct {
	Changed uint64 // in a replicated bucket or a replica: the change number of its last write, tag or lock change
	Stub    StubState
	Replica bool // replication wrote it

	// These are set in a replica, and need Version8.
	Damaged  bool      // it cannot be read, so the source must send it again
	Retained time.Time // since when the source no longer has it; only then do lifecycle rules apply
}

// The flags of an ObjectSync. The values are part of the formats.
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

// UnboundSource marks a replica that was promoted before its first write.
const UnboundSource = ^FeedID(0)

// Promoted reports whether the bucket has been a replica, and is none now.
func (s BucketSync) Promoted() bool { return !s.Replica && s.Source != 0 }

// AcceptsReplication returns nil if a source may write to the bucket as its replica.
func (s BucketSync) AcceptsReplication(source FeedID) error {
	switch {
	case !s.Replica:
		return txn.ErrNotReplica
	case source == 0 || s.Source != 0 && s.Source != source:
		return txn.ErrOtherSource
	}
	return nil
}
