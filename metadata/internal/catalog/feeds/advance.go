package feeds

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// MaxAdvanceKeys limits len(Put)+len(Done) in one Advance.
const MaxAdvanceKeys = 256

// Advance records the progress of a consumer, which delivers a bucket's change feed to one notification or
// replication target. The consumer's cursor is the number of the last change that it has handled. If delivering a
// change is slow or fails, the consumer can store the object's key in a Retry row (a key-value pair in the
// registry), move the cursor past the change, and try that object again later.
type Advance struct {
	ID objects.ConsumerID
	// must equal the consumer's epoch; resetConsumer changes the epoch to invalidate deliveries in progress
	Epoch    uint64
	From, To uint64          // the cursor's expected current value and its new value
	Lost     uint64          // the number of changes that the consumer dropped without delivering them; added to Consumer.Lost
	Error    string          // replaces the consumer's last error
	Put      []objects.Retry // Retry rows to add or replace; applied after Done
	Done     []string        // object keys whose Retry rows are removed
	// if not nil, replaces the progress of the consumer's scan, which compares the bucket with the destination
	Scan *objects.Scan
	// If not nil, Receipt replaces the consumer's receipt, which identifies the replication destination and
	// records the last writes that the destination confirmed. It is ignored if the stored receipt is for a
	// different destination.
	Receipt *objects.Receipt
}

// AdvanceCommand is the command that applies an Advance. Most commands detect a duplicate by storing their result
// under their request ID. This command does not. Instead, the consumer's row stores the request ID of the last
// AdvanceCommand that was applied, and the next command must carry that ID in Previous. A delayed duplicate of an
// older command is therefore rejected, even if the cursor has not moved.
type AdvanceCommand struct {
	Request, Previous layout.RequestID
	Advance
}

func (*AdvanceCommand) CommandKind() txn.Kind { return txn.KindAdvance }
func (x *AdvanceCommand) Code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Fixed(x.Previous[:])
	x.ID.Code(c)
	for _, n := range []*uint64{&x.Epoch, &x.From, &x.To, &x.Lost} {
		c.Uint(n)
	}
	c.String(&x.Error, objects.MaxFeedError)
	codec.List(c, &x.Put, MaxAdvanceKeys, func(r *objects.Retry, c *codec.Coder) {
		c.String(&r.Key, txn.MaxKeySize)
		r.CodeBare(c)
	})
	codec.List(c, &x.Done, MaxAdvanceKeys-len(x.Put), func(key *string, c *codec.Coder) { c.String(key, txn.MaxKeySize) })
	txn.CodePointer(c, &x.Scan, (*objects.Scan).Code)
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && !x.needsVersion8() {
		return
	}
	txn.Needs(c, txn.Version8)
	txn.CodePointer(c, &x.Receipt, (*objects.Receipt).Code)
	for i := range x.Put {
		c.Uint(&x.Put[i].Deleted)
	}
	if c.Decoding && len(c.Buf) > 0 || !c.Decoding && x.hasRenames() {
		for i := range x.Put {
			x.Put[i].Rename.Code(c)
		}
		if !x.hasRenames() {
			c.Fail("the advance has an empty list of renames")
		}
	}
	if !x.needsVersion8() {
		c.Fail("the advance has an empty tail")
	}
}

func (a *Advance) hasRenames() bool {
	return slices.ContainsFunc(a.Put, func(r objects.Retry) bool { return r.Rename != objects.Rename{} })
}

func (a *Advance) needsVersion8() bool {
	return a.Receipt != nil || a.hasRenames() || slices.ContainsFunc(a.Put, func(r objects.Retry) bool { return r.Deleted != 0 })
}

func (x *AdvanceCommand) Apply(m *objects.Machine) (txn.Result, error) {
	c := ConsumerRow{Consumer: objects.Consumer{ConsumerID: x.ID}}
	found, err := m.Get(c.Key(txn.RowConsumer), c.Code)
	switch {
	case found && c.Advanced == x.Request:
		return txn.Result{}, nil
	case !found || c.Advanced != x.Previous || c.Epoch != x.Epoch || c.Cursor != x.From || c.Paused:
		return txn.Refuse(txn.ErrConsumerChanged), err
	}
	feed, err := objects.ReadFeed(m.Batch, c.FeedRef())
	if err != nil || x.To < x.From || x.To > feed.Head || slices.ContainsFunc(x.Put, func(r objects.Retry) bool { return r.Key == "" }) {
		return txn.Refuse(txn.ErrInvalid), err
	}
	c.Advanced, c.Cursor, c.Lost, c.Error = x.Request, x.To, c.Lost+x.Lost, x.Error
	if x.Scan != nil {
		c.Scan = *x.Scan
	}
	if r := x.Receipt; r != nil && r.Address == c.Receipt.Address && r.Copy == c.Receipt.Copy { // a mismatch means that Catalog.Rescan has meanwhile stored a receipt for another destination
		c.Receipt = *r
	}
	if err := x.changeRetries(m, &c); err != nil {
		return txn.Result{}, err
	}
	return txn.Result{}, PutConsumer(m, &c)
}

// changeRetries applies Done and Put, and updates c.Retries to match.
func (x *AdvanceCommand) changeRetries(m *objects.Machine, c *ConsumerRow) error {
	sum, oldestGone := &c.Retries, false
	set := func(key string, next *objects.Retry) error {
		var old objects.Retry
		found, err := m.Get(c.RetryKey(key), old.Code)
		if found {
			oldestGone = oldestGone || old.Since.Equal(sum.Oldest) && (next == nil || next.Since.After(old.Since))
			sum.remove(&old)
		}
		switch {
		case err != nil || !found && next == nil:
			return err
		case next == nil:
			return m.Delete(c.RetryKey(key))
		}
		sum.Add(next)
		return m.Put(c.RetryKey(key), next.Code)
	}
	var err error
	for _, key := range x.Done {
		err = errors.Join(err, set(key, nil))
	}
	for _, r := range x.Put {
		if r.Since.IsZero() {
			r.Since = m.Now
		}
		err = errors.Join(err, set(r.Key, &r))
	}
	if err != nil || !oldestGone || sum.Count == 0 {
		return err
	}
	var rest RetrySummary
	err = eachRetry(m.Batch, c.ConsumerID, "", func(r objects.Retry) error {
		if rest.Add(&r); r.Since.Equal(sum.Oldest) { // no row is older than sum.Oldest, so a row with that time is the oldest and the scan can stop
			return txn.ErrStop
		}
		return nil
	})
	sum.Oldest = rest.Oldest
	return err
}

// RetrySummary describes the Retry rows of a consumer, so that its status need not read them.
type RetrySummary struct {
	Count, Failed int64
	Oldest        time.Time // the earliest Retry.Since; zero if there are no rows
}

func (s *RetrySummary) Code(c *codec.Coder) {
	if c.Size(&s.Count); s.Count > 0 {
		c.Size(&s.Failed)
		c.Time(&s.Oldest)
	}
}

func (s *RetrySummary) Add(r *objects.Retry) {
	if s.Count++; s.Count == 1 || r.Since.Before(s.Oldest) {
		s.Oldest = r.Since
	}
	if r.Error != "" {
		s.Failed++
	}
}

// remove subtracts r from the counts. It does not update Oldest, which the caller must recompute.
func (s *RetrySummary) remove(r *objects.Retry) {
	if s.Count--; r.Error != "" {
		s.Failed--
	}
}

// eachRetry visits a consumer's Retry rows in key order, starting with the first key greater than afterKey.
func eachRetry(rows pebble.Reader, id objects.ConsumerID, afterKey string, visit func(objects.Retry) error) error {
	prefix := id.RetryKey("")
	return txn.ScanRange(rows, id.RetryKey(afterKey+"\x00"), txn.Successor(prefix), func(key, value []byte) error {
		r := objects.Retry{Key: string(key[len(prefix):])}
		if err := codec.Decode(value, r.Code); err != nil {
			return err
		}
		return visit(r)
	})
}

// Advance atomically moves a consumer's cursor and edits its Retry rows. It returns ErrConsumerChanged if the
// consumer was removed or paused, or has another epoch or cursor. The caller should then read the consumer again.
//
// Error texts are truncated to 512 bytes, and a Retry with a zero Since gets the current time. Fields that the
// cluster version does not support yet are dropped: a.Receipt and Retry.Deleted below version 8, and Retry.Rename
// below version 9.
func (r *Catalog) Advance(ctx context.Context, a Advance) error {
	var c ConsumerRow
	err := r.db.Read(ctx, func(rows pebble.Reader) error {
		return txn.Find(rows, a.ID.Key(txn.RowConsumer), c.Code, txn.ErrConsumerChanged)
	})
	if err != nil {
		return err
	}
	a.Error, a.Put = txn.TruncateText(a.Error, objects.MaxFeedError), slices.Clone(a.Put)
	old := !r.db.Replica.Knows(txn.Version8)
	for i := range a.Put {
		if a.Put[i].Error = txn.TruncateText(a.Put[i].Error, objects.MaxFeedError); old {
			a.Put[i].Deleted = 0
		}
		if !r.db.Replica.Knows(txn.Version9) {
			a.Put[i].Rename = objects.Rename{}
		}
	}
	if old {
		a.Receipt = nil
	}
	return r.db.Do(ctx, &AdvanceCommand{layout.NewRequestID(), c.Advanced, a})
}

// Retries returns up to limit of a consumer's Retry rows whose keys are greater than afterKey, in key order. It
// reads this node's copy of the registry, which may lag.
func (r *Catalog) Retries(id objects.ConsumerID, afterKey string, limit int) (page []objects.Retry, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		var c ConsumerRow
		if _, err := txn.GetRow(rows, id.Key(txn.RowConsumer), c.Code); err != nil || c.Retries.Count == 0 || limit <= 0 {
			// avoid a scan that would return nothing, because it would still read the Pebble tombstones of deleted
			// Retry rows
			return err
		}
		return eachRetry(rows, id, afterKey, func(retry objects.Retry) error {
			if page = append(page, retry); len(page) == limit {
				return txn.ErrStop
			}
			return nil
		})
	})
	return page, err
}

// RetryOf returns a consumer's Retry row for a key. It reads this node's copy of the registry, which may lag.
func (r *Catalog) RetryOf(id objects.ConsumerID, key string) (retry objects.Retry, found bool, err error) {
	if err := r.db.Replica.InService(); err != nil {
		return retry, false, err
	}
	if found, err = txn.LocalRow(r.db.Replica, id.RetryKey(key), retry.Code); found {
		retry.Key = key
	}
	return retry, found, err
}
