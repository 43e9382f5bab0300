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

// A source stores a checkpoint after a change and before it sends that change, and the replica
// stores the last checkpoint that it was told. A source that returns to an earlier state therefore
// lacks the replica's checkpoint. It cannot reach it again either, because each process numbers its
// checkpoints within a new, random link. DESIGN.md has the whole argument.

// Limits of the links that a source remembers. A replica at a forgotten link needs an operator.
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

// Includes reports whether a history that has reached p has passed earlier. Every history has passed the
// zero value.
func (p Checkpoint) Includes(earlier Checkpoint) bool {
	return earlier == Checkpoint{} || p.Link == earlier.Link && p.Number >= earlier.Number
}

// HistoryLink is the last checkpoint of a link.
type HistoryLink struct {
	Target string
	Checkpoint
}

func (l *HistoryLink) Code(c *codec.Coder) {
	c.String(&l.Target, txn.MaxNameSize)
	l.Checkpoint.Code(c)
}

// History has the links of a source bucket, oldest first. It outlives the bucket's replication rules.
type History []HistoryLink

func (h *History) Code(c *codec.Coder) {
	codec.List(c, (*[]HistoryLink)(h), maxLinks, (*HistoryLink).Code)
}

func (h History) index(link layout.RequestID) int {
	return slices.IndexFunc(h, func(l HistoryLink) bool { return l.Link == link })
}

// makeSpace forgets one old link if another link for the target would exceed a limit. It never forgets keep.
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

// SaveCheckpoint adds a checkpoint to a history. A repeat does no harm.
type SaveCheckpoint struct {
	Feed objects.FeedRef
	To   HistoryLink
	Keep layout.RequestID // the link at which the replica is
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

// ForgetHistories deletes the histories of a deleted bucket, except those whose feed is still draining.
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

// SaveCheckpoint adds a checkpoint to the history of a consumer's bucket. keep is the link at which
// the replica is, and which therefore must not be forgotten.
func (r *Catalog) SaveCheckpoint(ctx context.Context, id objects.ConsumerID, to Checkpoint, keep layout.RequestID) error {
	return r.db.Do(ctx, &SaveCheckpoint{id.FeedRef(), HistoryLink{id.Target, to}, keep})
}

// LastCheckpoint returns how far the history of a consumer's bucket has come within a link. It
// returns the zero value for a link that the history lacks.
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
