package catalog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A source stores a checkpoint after a change and before it sends that change, and the replica
// stores the last checkpoint that it was told. A source that returns to an earlier state therefore
// lacks the replica's checkpoint. It cannot reach it again either, because each process numbers its
// checkpoints within a new, random link. DESIGN.md has the whole argument.

// Limits of the links that a source remembers. A replica at a forgotten link needs an operator.
const (
	maxTargetLinks = 32
	maxLinks       = MaxSubscriptions * maxTargetLinks
)

// Checkpoint is a point in the history of a source bucket.
type Checkpoint struct {
	Link   layout.RequestID
	Number uint64
}

func (p *Checkpoint) code(c *codec.Coder) {
	c.Fixed(p.Link[:])
	c.Uint(&p.Number)
}

// Includes reports whether a history that has reached p has passed earlier. Every history has passed the
// zero value.
func (p Checkpoint) Includes(earlier Checkpoint) bool {
	return earlier == Checkpoint{} || p.Link == earlier.Link && p.Number >= earlier.Number
}

// historyLink is the last checkpoint of a link.
type historyLink struct {
	Target string
	Checkpoint
}

func (l *historyLink) code(c *codec.Coder) {
	c.String(&l.Target, maxNameSize)
	l.Checkpoint.code(c)
}

// history has the links of a source bucket, oldest first. It outlives the bucket's replication rules.
type history []historyLink

func (h *history) code(c *codec.Coder) {
	codec.List(c, (*[]historyLink)(h), maxLinks, (*historyLink).code)
}

func (h history) index(link layout.RequestID) int {
	return slices.IndexFunc(h, func(l historyLink) bool { return l.Link == link })
}

// makeSpace forgets one old link if another link for the target would exceed a limit. It never forgets keep.
func (h history) makeSpace(target string, keep layout.RequestID) history {
	own := 0
	for _, l := range h {
		if l.Target == target {
			own++
		}
	}
	if own < maxTargetLinks && len(h) < maxLinks {
		return h
	}
	i := slices.IndexFunc(h, func(l historyLink) bool { return l.Link != keep && (own < maxTargetLinks || l.Target == target) })
	return slices.Delete(h, i, i+1)
}

// saveCheckpoint adds a checkpoint to a history. A repeat does no harm.
type saveCheckpoint struct {
	Feed feedRef
	To   historyLink
	Keep layout.RequestID // the link at which the replica is
}

func (*saveCheckpoint) kind() commandKind { return kindSaveCheckpoint }
func (x *saveCheckpoint) code(c *codec.Coder) {
	x.Feed.code(c)
	x.To.code(c)
	c.Fixed(x.Keep[:])
}

func (x *saveCheckpoint) apply(m *Machine) (Result, error) {
	if m.meta.version() < Version8 {
		return refuse(ErrNotYet), nil
	}
	if found, err := m.has(x.Feed.key(rowFeed)); err != nil || !found {
		return refuse(ErrConsumerChanged), err
	}
	var h history
	if _, err := m.get(x.Feed.key(rowHistory), h.code); err != nil {
		return Result{}, err
	}
	if i := h.index(x.To.Link); i >= 0 {
		h[i].Number = max(h[i].Number, x.To.Number)
	} else {
		h = append(h.makeSpace(x.To.Target, x.Keep), x.To)
	}
	return Result{}, m.put(x.Feed.key(rowHistory), h.code)
}

// forgetHistories deletes the histories of a deleted bucket, except those whose feed is still draining.
func (m *Machine) forgetHistories(bucket string) error {
	var keys [][]byte
	err := scan(m.batch, feedsPrefix(rowHistory, bucket), func(key, _ []byte) error {
		keys = append(keys, bytes.Clone(key))
		return nil
	})
	for _, key := range keys {
		draining, hasErr := m.has(rowKey(rowFeed, key[1:]))
		if err = errors.Join(err, hasErr); !draining {
			err = errors.Join(err, m.delete(key))
		}
	}
	return err
}

// history checks a row 2.
func (k *rowCheck) history(key, value []byte) error {
	ref, rest, err := splitFeedKey(key)
	if len(rest) > 0 {
		return codec.ErrMalformed
	}
	k.histories = append(k.histories, ref)
	return cmp.Or(err, codec.Decode(value, new(history).code))
}

// SaveCheckpoint adds a checkpoint to the history of a consumer's bucket. keep is the link at which
// the replica is, and which therefore must not be forgotten.
func (r *Catalog) SaveCheckpoint(ctx context.Context, id ConsumerID, to Checkpoint, keep layout.RequestID) error {
	return r.do(ctx, &saveCheckpoint{id.feedRef(), historyLink{id.Target, to}, keep})
}

// LastCheckpoint returns how far the history of a consumer's bucket has come within a link. It
// returns the zero value for a link that the history lacks.
func (r *Catalog) LastCheckpoint(ctx context.Context, id ConsumerID, link layout.RequestID) (Checkpoint, error) {
	return query(ctx, r, func(rows pebble.Reader) (last Checkpoint, err error) {
		var h history
		_, err = getRow(rows, id.feedRef().key(rowHistory), h.code)
		if i := h.index(link); i >= 0 {
			last = h[i].Checkpoint
		}
		return last, err
	})
}
