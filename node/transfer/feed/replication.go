package feed

import (
	"context"
	"slices"

	"github.com/partstore/partstore/metadata"
)

// maxVersions is how many versions Changes names before it stands for all of them.
const maxVersions = 32

// Changes says why a key is synced. The zero value means that a scan has found it.
type Changes struct {
	Written uint64 // the change number of the last write, or 0. Tags, locks and ACLs do not count.

	// A client has deleted what was written before this change number. A delete by version ID says
	// nothing about later versions. Lifecycle rules do not count.
	Deleted uint64

	// Versions has all versions that may have changed. If it is nil, any may have.
	Versions []metadata.VersionID

	// Renames returns keys from which the object was renamed, and the key that has this key's former
	// object, if the destination still lacks these renames. Call it after reading the source. It may be nil.
	Renames func(ctx context.Context) (oldKeys []string, newKey string, err error)

	Guard Guard
}

// A Guard decides whether the destination may lose the object that it has under a key. A Sync asks it
// after it has read the source, and returns its error. removes is false if another object takes the place.
type Guard func(ctx context.Context, removes bool) error

// Check asks the guard. A nil Guard allows everything.
func (g Guard) Check(ctx context.Context, removes bool) error {
	if g == nil {
		return nil
	}
	return g(ctx, removes)
}

func changesOf(e *metadata.FeedEntry) (c Changes) {
	switch number := e.VersionID.ChangeNumber(); {
	case e.Origin.Cause == metadata.CauseLifecycle:
	case e.Type == metadata.ChangeDelete && number != 0 && number < e.Seq:
		c.Deleted = number + 1
	case e.Type == metadata.ChangeDelete, e.Type == metadata.ChangeMarker:
		c.Deleted = e.Seq
	case e.Type == metadata.ChangePut, e.Type == metadata.ChangeCopy, e.Type == metadata.ChangeComplete:
		c.Written = e.Seq
	}
	if e.VersionID != "" {
		c.Versions = []metadata.VersionID{e.VersionID}
	}
	return c
}

// and returns the changes of both.
func (c Changes) and(other Changes) Changes {
	both := Changes{Written: max(c.Written, other.Written), Deleted: max(c.Deleted, other.Deleted)}
	if c.Versions != nil && other.Versions != nil && len(c.Versions)+len(other.Versions) <= maxVersions {
		both.Versions = slices.Concat(c.Versions, other.Versions)
	}
	return both
}

// Destination is where one replication consumer sends its keys. It lasts as long as the consumer runs
// on this node. Its functions may be called at the same time, and must return soon after ctx ends.
type Destination struct {
	// Sync and Compare are as in a Syncer.
	Sync    func(ctx context.Context, c metadata.Consumer, key string, why Changes) error
	Compare func(ctx context.Context, c metadata.Consumer) (keys []string, after string, done bool, err error)

	// Check makes sure that the destination still has what it has confirmed, and starts a scan if not.
	// complete says that every key has been delivered at least once.
	Check func(ctx context.Context, c metadata.Consumer, complete bool) error

	// Receipt returns what the destination has confirmed so far. It must not block.
	Receipt func() metadata.Receipt
}

// destinationOf opens the destination of a consumer. A plain Syncer has no Check and no Receipt.
func (w *Worker) destinationOf(c metadata.Consumer) Destination {
	switch {
	case c.Kind != metadata.ConsumerReplication:
		return Destination{}
	case w.Open != nil:
		return w.Open(c)
	}
	return Destination{Compare: w.Syncer.Compare, Sync: func(ctx context.Context, c metadata.Consumer, key string, _ Changes) error {
		return w.Syncer.Sync(ctx, c, key)
	}}
}
