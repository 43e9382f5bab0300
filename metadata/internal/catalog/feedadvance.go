package catalog

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// MaxAdvanceKeys limits the sum of Put and Done in one Advance.
const MaxAdvanceKeys = 256

// Advance records the progress of a consumer.
type Advance struct {
	ID       ConsumerID
	Epoch    uint64   // must be the consumer's
	From, To uint64   // the cursor must be From, and becomes To
	Lost     uint64   // is added to the consumer's
	Error    string   // replaces the consumer's
	Put      []Retry  // are added or replaced, after Done
	Done     []string // the keys of Retry rows to remove
	Scan     *Scan    // replaces the consumer's, unless it is nil
	Receipt  *Receipt // likewise, if it is of the same destination
}

// advance leaves no rowRequest. It names the previous advance of its consumer instead, so a delayed
// duplicate is refused even if the cursor has not moved.
type advance struct {
	Request, Previous layout.RequestID
	Advance
}

func (*advance) kind() commandKind { return kindAdvance }
func (x *advance) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.Fixed(x.Previous[:])
	x.ID.code(c)
	for _, n := range []*uint64{&x.Epoch, &x.From, &x.To, &x.Lost} {
		c.Uint(n)
	}
	c.String(&x.Error, maxFeedError)
	codec.List(c, &x.Put, MaxAdvanceKeys, func(r *Retry, c *codec.Coder) {
		c.String(&r.Key, maxKeySize)
		r.codeBare(c)
	})
	codec.List(c, &x.Done, MaxAdvanceKeys-len(x.Put), func(key *string, c *codec.Coder) { c.String(key, maxKeySize) })
	codePointer(c, &x.Scan, (*Scan).code)
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && !x.needsVersion8() {
		return
	}
	needs(c, Version8)
	codePointer(c, &x.Receipt, (*Receipt).code)
	for i := range x.Put {
		c.Uint(&x.Put[i].Deleted)
	}
	if !x.needsVersion8() {
		c.Fail("the advance has an empty tail")
	}
}

func (a *Advance) needsVersion8() bool {
	return a.Receipt != nil || slices.ContainsFunc(a.Put, func(r Retry) bool { return r.Deleted != 0 })
}

func (x *advance) apply(m *Machine) (Result, error) {
	c := consumerRow{Consumer: Consumer{ConsumerID: x.ID}}
	found, err := m.get(c.key(rowConsumer), c.code)
	switch {
	case found && c.advanced == x.Request:
		return Result{}, nil
	case !found || c.advanced != x.Previous || c.Epoch != x.Epoch || c.Cursor != x.From || c.Paused:
		return refuse(ErrConsumerChanged), err
	}
	feed, err := readFeed(m.batch, c.feedRef())
	if err != nil || x.To < x.From || x.To > feed.Head || slices.ContainsFunc(x.Put, func(r Retry) bool { return r.Key == "" }) {
		return refuse(ErrInvalid), err
	}
	c.advanced, c.Cursor, c.Lost, c.Error = x.Request, x.To, c.Lost+x.Lost, x.Error
	if x.Scan != nil {
		c.Scan = *x.Scan
	}
	if r := x.Receipt; r != nil && r.Address == c.Receipt.Address && r.Copy == c.Receipt.Copy { // else a Rescan came first
		c.Receipt = *r
	}
	if err := x.changeRetries(m, &c); err != nil {
		return Result{}, err
	}
	return Result{}, m.putConsumer(&c)
}

// changeRetries applies Done and Put, and keeps the summary of c exact.
func (x *advance) changeRetries(m *Machine, c *consumerRow) error {
	sum, oldestGone := &c.retries, false
	set := func(key string, next *Retry) error {
		var old Retry
		found, err := m.get(c.retryKey(key), old.code)
		if found {
			oldestGone = oldestGone || old.Since.Equal(sum.oldest) && (next == nil || next.Since.After(old.Since))
			sum.remove(&old)
		}
		switch {
		case err != nil || !found && next == nil:
			return err
		case next == nil:
			return m.delete(c.retryKey(key))
		}
		sum.add(next)
		return m.put(c.retryKey(key), next.code)
	}
	var err error
	for _, key := range x.Done {
		err = errors.Join(err, set(key, nil))
	}
	for _, r := range x.Put {
		if r.Since.IsZero() {
			r.Since = m.now
		}
		err = errors.Join(err, set(r.Key, &r))
	}
	if err != nil || !oldestGone || sum.count == 0 {
		return err
	}
	var rest retrySummary
	err = eachRetry(m.batch, c.ConsumerID, "", func(r Retry) error {
		if rest.add(&r); r.Since.Equal(sum.oldest) { // no row is older
			return errStop
		}
		return nil
	})
	sum.oldest = rest.oldest
	return err
}

// retrySummary describes the Retry rows of a consumer, so that its status need not read them.
type retrySummary struct {
	count, failed int64
	oldest        time.Time // the earliest Since; zero without rows
}

func (s *retrySummary) code(c *codec.Coder) {
	if c.Size(&s.count); s.count > 0 {
		c.Size(&s.failed)
		c.Time(&s.oldest)
	}
}

func (s *retrySummary) add(r *Retry) {
	if s.count++; s.count == 1 || r.Since.Before(s.oldest) {
		s.oldest = r.Since
	}
	if r.Error != "" {
		s.failed++
	}
}

// remove may leave oldest too early.
func (s *retrySummary) remove(r *Retry) {
	if s.count--; r.Error != "" {
		s.failed--
	}
}

func (id ConsumerID) retryKey(key string) []byte { return append(append(id.key(rowRetry), 0), key...) }

// code leaves out Key, which is in the row's key.
func (r *Retry) code(c *codec.Coder) {
	r.codeBare(c)
	codeEnd(c, &r.Deleted, func(n *uint64, c *codec.Coder) { c.Uint(n) })
}

func (r *Retry) codeBare(c *codec.Coder) {
	c.Uint(&r.Seq)
	c.Time(&r.Since)
	c.String(&r.Error, maxFeedError)
}

// eachRetry visits a consumer's Retry rows in key order, starting after a key.
func eachRetry(rows pebble.Reader, id ConsumerID, after string, visit func(Retry) error) error {
	prefix := id.retryKey("")
	return scanRange(rows, id.retryKey(after+"\x00"), successor(prefix), func(key, value []byte) error {
		r := Retry{Key: string(key[len(prefix):])}
		if err := codec.Decode(value, r.code); err != nil {
			return err
		}
		return visit(r)
	})
}

// Advance moves a consumer's cursor and edits its Retry rows, all or nothing. It returns
// ErrConsumerChanged if the consumer is gone, paused, or has another Epoch or cursor; read it again
// then. Errors are truncated to 512 bytes, and a Retry without Since gets the current time.
// Below Version8, the receipt and Retry.Deleted are not stored.
func (r *Catalog) Advance(ctx context.Context, a Advance) error {
	var c consumerRow
	err := r.read(ctx, func(rows pebble.Reader) error { return find(rows, a.ID.key(rowConsumer), c.code, ErrConsumerChanged) })
	if err != nil {
		return err
	}
	a.Error, a.Put = truncateText(a.Error, maxFeedError), slices.Clone(a.Put)
	old := !r.replica.Knows(Version8)
	for i := range a.Put {
		if a.Put[i].Error = truncateText(a.Put[i].Error, maxFeedError); old {
			a.Put[i].Deleted = 0
		}
	}
	if old {
		a.Receipt = nil
	}
	return r.do(ctx, &advance{layout.NewRequestID(), c.advanced, a})
}

// Retries returns up to limit of a consumer's Retry rows after a key, in key order, from this node's copy.
func (r *Catalog) Retries(id ConsumerID, after string, limit int) (page []Retry, err error) {
	err = r.asTheyAre(func(rows pebble.Reader) error {
		var c consumerRow
		if _, err := getRow(rows, id.key(rowConsumer), c.code); err != nil || c.retries.count == 0 || limit <= 0 {
			return err // without stepping over tombstones
		}
		return eachRetry(rows, id, after, func(retry Retry) error {
			if page = append(page, retry); len(page) == limit {
				return errStop
			}
			return nil
		})
	})
	return page, err
}

// RetryOf returns a consumer's Retry row for a key, from this node's copy.
func (r *Catalog) RetryOf(id ConsumerID, key string) (retry Retry, found bool, err error) {
	if err := r.replica.InService(); err != nil {
		return retry, false, err
	}
	if found, err = localRow(r.replica, id.retryKey(key), retry.code); found {
		retry.Key = key
	}
	return retry, found, err
}
