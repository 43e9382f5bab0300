package transfer

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A replica is a read-only copy of a source bucket in another cluster. Checkpoints let the replica detect a source
// that has gone back to an earlier state, for example by restoring a backup. See "Replicas" in DESIGN.md.
//
// A checkpoint consists of a link and a number. A link is a random ID that names a series of checkpoints with
// increasing numbers. The process that sends the changes chooses the link, and no other process adds checkpoints
// to that link, so the source uses a new link after every restart.
//
// After a change is made, and before the change is sent, the source stores a new checkpoint and reports it to the
// replica. The replica keeps the last checkpoint that was reported. If the source later loses a change that it has
// sent, it also loses that checkpoint, which was stored after the change. The source can never create the same
// checkpoint again, because its further checkpoints have a new link.

// These are the limits on the links that a source bucket remembers, for each replication target (a configured
// remote bucket) and in total. If the source has forgotten the link of a replica's checkpoint, the replica rejects
// the source's writes until an operator tells the replica to accept them.
const (
	MaxTargetLinks = 32
	maxLinks       = feeds.MaxSubscriptions * MaxTargetLinks
)

// Checkpoint is a point in the history of a source bucket.
type Checkpoint struct {
	Link   layout.RequestID
	Number uint64
}

func (p *Checkpoint) Code(c *codec.Coder) {
	c.Fixed(p.Link[:])
	c.Uint(&p.Number)
}

// Includes reports whether a source that has reached p must also have reached the checkpoint `earlier`. Every
// checkpoint includes the zero Checkpoint.
func (p Checkpoint) Includes(earlier Checkpoint) bool {
	return earlier == Checkpoint{} || p.Link == earlier.Link && p.Number >= earlier.Number
}

// HistoryLink is the last checkpoint of one link, and the replication target that the link was created for.
type HistoryLink struct {
	Target string
	Checkpoint
}

func (l *HistoryLink) Code(c *codec.Coder) {
	c.String(&l.Target, txn.MaxNameSize)
	l.Checkpoint.Code(c)
}

// History lists the links of a source bucket, oldest first. It is kept when the bucket's replication rules are
// removed.
type History []HistoryLink

func (h *History) Code(c *codec.Coder) {
	codec.List(c, (*[]HistoryLink)(h), maxLinks, (*HistoryLink).Code)
}

func (h History) index(link layout.RequestID) int {
	return slices.IndexFunc(h, func(l HistoryLink) bool { return l.Link == link })
}

// makeSpace drops one old link if adding a link for the target would exceed a limit. `keep` is the ID of a link
// that it must not drop.
func (h History) makeSpace(target string, keep layout.RequestID) History {
	own := 0
	for _, l := range h {
		if l.Target == target {
			own++
		}
	}
	if own < MaxTargetLinks && len(h) < maxLinks {
		return h
	}
	i := slices.IndexFunc(h, func(l HistoryLink) bool { return l.Link != keep && (own < MaxTargetLinks || l.Target == target) })
	return slices.Delete(h, i, i+1)
}

// SaveCheckpoint is the command that adds a checkpoint to a History. It is idempotent.
type SaveCheckpoint struct {
	Feed objects.FeedRef
	To   HistoryLink
	Keep layout.RequestID // the link of the replica's current checkpoint, which must not be dropped
}

func (*SaveCheckpoint) CommandKind() txn.Kind { return txn.KindSaveCheckpoint }
func (x *SaveCheckpoint) Code(c *codec.Coder) {
	x.Feed.Code(c)
	x.To.Code(c)
	c.Fixed(x.Keep[:])
}

func (x *SaveCheckpoint) Apply(m *objects.Machine) (txn.Result, error) {
	if m.Meta.Version() < txn.Version8 {
		return txn.Refuse(txn.ErrNotYet), nil
	}
	if found, err := m.Has(x.Feed.Key(txn.RowFeed)); err != nil || !found {
		return txn.Refuse(txn.ErrConsumerChanged), err
	}
	var h History
	if _, err := m.Get(x.Feed.Key(txn.RowHistory), h.Code); err != nil {
		return txn.Result{}, err
	}
	if i := h.index(x.To.Link); i >= 0 {
		h[i].Number = max(h[i].Number, x.To.Number)
	} else {
		h = append(h.makeSpace(x.To.Target, x.Keep), x.To)
	}
	return txn.Result{}, m.Put(x.Feed.Key(txn.RowHistory), h.Code)
}

// ForgetHistories deletes the histories of a deleted bucket. Each history belongs to a change feed of the bucket,
// which is a list of changes to replicate. A feed continues to exist after its bucket is deleted, until its
// remaining changes are delivered. ForgetHistories keeps the history of a feed that still exists.
func ForgetHistories(m *objects.Machine, bucket string) error {
	var keys [][]byte
	err := txn.Scan(m.Batch, objects.FeedsPrefix(txn.RowHistory, bucket), func(key, _ []byte) error {
		keys = append(keys, bytes.Clone(key))
		return nil
	})
	for _, key := range keys {
		draining, hasErr := m.Has(txn.RowKey(txn.RowFeed, key[1:]))
		if err = errors.Join(err, hasErr); !draining {
			err = errors.Join(err, m.Delete(key))
		}
	}
	return err
}

// SaveCheckpoint adds a checkpoint to the history of the source bucket id.Bucket, for the target id.Target. `keep`
// is the link of the replica's current checkpoint. That link must not be dropped from the history.
func (r *Catalog) SaveCheckpoint(ctx context.Context, id objects.ConsumerID, to Checkpoint, keep layout.RequestID) error {
	return r.db.Do(ctx, &SaveCheckpoint{id.FeedRef(), HistoryLink{id.Target, to}, keep})
}

// LastCheckpoint returns the last checkpoint of a link in the history of the source bucket that id names. It
// returns the zero Checkpoint if the history lacks that link.
func (r *Catalog) LastCheckpoint(ctx context.Context, id objects.ConsumerID, link layout.RequestID) (Checkpoint, error) {
	return txn.Query(ctx, r.db, func(rows pebble.Reader) (last Checkpoint, err error) {
		var h History
		_, err = txn.GetRow(rows, id.FeedRef().Key(txn.RowHistory), h.Code)
		if i := h.index(link); i >= 0 {
			last = h[i].Checkpoint
		}
		return last, err
	})
}
