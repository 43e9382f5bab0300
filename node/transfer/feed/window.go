package feed

import (
	"math"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
)

// noHold is the hold of a change that did not come from the feed.
const noHold = math.MaxUint64

// change is something to deliver. For replication it may stand for several entries of one key.
type change struct {
	metadata.FeedEntry
	why     Changes
	hold    uint64 // the cursor must not pass this until the change is delivered or set aside
	scanned bool   // the current page of the scan waits for it

	rejections int
	rejectedAt uint64 // the number of calls that had started at its first rejection
}

// absorb makes c stand for a later change of its key too.
func (c *change) absorb(later change) {
	c.hold, c.scanned, c.why = min(c.hold, later.hold), c.scanned || later.scanned, c.why.and(later.why)
	if c.Seq = min(c.Seq, later.Seq); later.Time.Before(c.Time) { // a Retry row or a scan may come late
		c.Time = later.Time
	}
}

// key is an object key with undelivered changes. It is either running or in one lane.
type key struct {
	name     string
	changes  []change // oldest first; a call is always for the first
	call     *call    // nil unless it is running
	failures int      // in a row
	due      time.Time
	err      string
	rejected bool // its last call was
	aside    bool // a Retry row covers its changes

	rename metadata.Rename // as in that row
	awaits string          // the key for which its last call was postponed
	waits  int             // postponed calls in a row
}

// call is one attempt to deliver the first change of a key.
type call struct {
	number  uint64
	lane    *lane
	probe   bool
	started time.Time
}

// window holds the changes that a consumer has read and not yet delivered, and decides what to try
// next. It does no I/O.
//
// First attempts and repeated attempts have separate lanes, so that keys that keep failing never
// delay new ones.
type window struct {
	interval   time.Duration
	replicates bool

	keys         map[string]*key
	first, again lane // again is sorted by due
	size         int  // changes in keys
	aside        int  // keys that are set aside
	failing      int  // keys whose last call failed
	lastError    string
	rotating     bool // a key may have a Retry row although it is not in keys

	calls       uint64
	lastSuccess uint64 // the highest number of a call that delivered

	lost  []uint64            // numbers of the rejected entries that were given up and are not yet counted
	stale map[string]struct{} // keys whose Retry row must be written or removed
	page  map[string]struct{} // keys for which the scan waits

	awaited map[string]struct{} // keys for which others wait
}

func newWindow(interval time.Duration, kind metadata.ConsumerKind) *window {
	return &window{
		interval: interval, replicates: kind == metadata.ConsumerReplication,
		keys: map[string]*key{}, stale: map[string]struct{}{}, page: map[string]struct{}{}, awaited: map[string]struct{}{},
	}
}

func (w *window) running() int { return w.first.running + w.again.running }

// add queues a change behind the others of its key.
func (w *window) add(c change) {
	k := w.keys[c.Key]
	if k == nil {
		k = &key{name: c.Key}
		w.keys[c.Key], w.first.keys = k, append(w.first.keys, k)
	}
	switch {
	case k.aside:
		w.stale[k.name] = struct{}{} // a former leader may have removed the row
	case c.scanned:
		w.page[k.name] = struct{}{}
	}
	// One Sync covers all changes before its start.
	if last := len(k.changes) - 1; w.replicates && (last == 1 || last == 0 && k.call == nil) {
		k.changes[last].absorb(c)
		return
	}
	k.changes = append(k.changes, c)
	w.size++
}

// addRow takes over a stored Retry row.
func (w *window) addRow(r metadata.Retry) {
	c := change{FeedEntry: metadata.FeedEntry{Key: r.Key, Seq: r.Seq, Time: r.Since}, why: Changes{Deleted: r.Deleted}, hold: noHold}
	if k := w.keys[r.Key]; k != nil {
		if !k.aside {
			w.add(c)
			w.setAside(k)
		}
		return
	}
	k := &key{name: r.Key, changes: []change{c}, aside: true, err: r.Error, rename: r.Rename}
	if r.Error != "" {
		k.failures = 1
		w.failing++
	}
	w.keys[k.name] = k
	w.size++
	w.aside++
	w.queueAgain(k)
}

func (w *window) queueAgain(k *key) {
	at, _ := slices.BinarySearchFunc(w.again.keys, k.due, func(other *key, due time.Time) int {
		if other.due.After(due) {
			return 1
		}
		return -1
	})
	w.again.keys = slices.Insert(w.again.keys, at, k)
}

// wantsMore reports whether reading more entries could start another call.
func (w *window) wantsMore(now time.Time) bool {
	return !now.Before(w.first.opens()) && (len(w.first.keys) == 0 || w.first.tripped())
}

// dueLane returns the lane whose next key may have a call now, or nil.
func (w *window) dueLane(now time.Time) *lane {
	first := len(w.first.keys) > 0 && !now.Before(w.first.opens())
	again := len(w.again.keys) > 0 && !now.Before(w.againDue())
	switch {
	case again && (!first || w.again.running < parallel/2):
		return &w.again
	case first:
		return &w.first
	}
	return nil
}

// start begins a call for the next key of the due lane.
func (w *window) start(l *lane, now time.Time) (k *key) {
	if last := len(l.keys) - 1; l == &w.first && l.tripped() {
		// The newest key is the one least likely to share a fault with those that failed.
		k, l.keys[last], l.keys = l.keys[last], nil, l.keys[:last]
	} else {
		k, l.keys[0], l.keys = l.keys[0], nil, l.keys[1:]
	}
	w.calls++
	k.awaits = ""
	l.running++
	k.call = &call{number: w.calls, lane: l, probe: l.tripped(), started: now}
	if k.call.probe {
		l.pause(now, w.interval)
	}
	return k
}

// againDue returns when the next repeated attempt may start. The lane must not be empty.
func (w *window) againDue() time.Time { return later(w.again.keys[0].due, w.again.opens()) }

// finish records how the call of k ended.
func (w *window) finish(k *key, o outcome, problem string, now time.Time) {
	c, l := k.call, k.call.lane
	k.call, k.rejected = nil, o == rejected
	l.running--
	switch {
	case o == delivered:
		w.lastSuccess = max(w.lastSuccess, c.number)
		w.first.reset()
		w.again.reset()
	case (o == skipped || o == postponed) && c.probe:
		l.until = now
	case o == failed:
		l.fail(c.probe, now, w.interval)
	case o == rejected && l == &w.first:
		l.reset()
	case o == rejected, o == postponed && w.rotating && l == &w.again: // the receiver works, so only limit the rate
		l.failures++
		l.until = now.Add(w.interval / 10)
	}
	switch {
	case o == delivered, o == skipped:
		w.pass(k)
	case o == postponed:
		w.postpone(k, now)
	case o == rejected && w.givesUp(&k.changes[0]):
		w.lost = append(w.lost, k.changes[0].Seq)
		w.pass(k)
	default:
		w.repeat(k, problem, now)
	}
}

// givesUp counts a rejection, and reports whether the notification is lost. A receiver that
// rejects everything loses nothing.
func (w *window) givesUp(c *change) bool {
	if c.rejections++; c.rejections == 1 {
		c.rejectedAt = w.calls
	}
	return !w.replicates && c.rejections >= maxRejections && w.lastSuccess > c.rejectedAt
}

// pass removes the first change of k.
func (w *window) pass(k *key) {
	if k.changes[0].scanned && (len(k.changes) == 1 || !k.changes[1].scanned) {
		delete(w.page, k.name)
	}
	if k.failures > 0 {
		w.failing--
	}
	if k.aside || w.rotating {
		w.stale[k.name] = struct{}{}
	}
	k.changes, k.failures, k.waits, k.err = k.changes[1:], 0, 0, ""
	w.wake(k.name)
	w.size--
	if len(k.changes) > 0 {
		w.first.keys = append(w.first.keys, k)
		return
	}
	delete(w.keys, k.name)
	if k.aside {
		w.aside--
	}
}

// repeat schedules another attempt for k.
func (w *window) repeat(k *key, problem string, now time.Time) {
	if k.failures++; k.failures == 1 {
		w.failing++
	}
	if k.aside && k.err != problem {
		w.stale[k.name] = struct{}{}
	}
	k.err, w.lastError, k.waits = problem, problem, 0
	w.retry(k, now.Add(backOff(w.interval, k.failures)))
}

func (w *window) retry(k *key, due time.Time) {
	if w.replicates && len(k.changes) > 1 {
		k.changes[0].absorb(k.changes[1])
		k.changes = k.changes[:1]
		w.size--
	}
	k.due = due
	w.queueAgain(k)
}

func (w *window) setAside(k *key) {
	k.aside = true
	w.aside++
	w.stale[k.name] = struct{}{}
	delete(w.page, k.name)
}

// setAsideStuck gives Retry rows to the keys that fail or take long, so that the cursor and the scan
// can move on.
func (w *window) setAsideStuck(now time.Time) {
	if !w.replicates {
		return
	}
	for _, k := range w.keys {
		long := k.call != nil && now.Sub(k.call.started) >= longTransfer*w.interval
		if other := w.keys[k.awaits]; other != nil && other.aside || k.waits > maxWaits {
			long = true
		}
		if !k.aside && w.aside < maxRetries && (k.failures > 0 || long) {
			w.setAside(k)
		}
	}
}

// cursor returns how far the cursor may move if the entries up to read were added.
func (w *window) cursor(read uint64) uint64 {
	for _, k := range w.keys {
		if !k.aside {
			for _, c := range k.changes[:min(len(k.changes), 2)] { // the first may have no hold
				read = min(read, c.hold)
			}
		}
	}
	return read
}

// staleRows returns up to limit Retry rows to write and to remove.
func (w *window) staleRows(limit int) (put []metadata.Retry, done []string) {
	for name := range w.stale {
		if len(put)+len(done) == limit {
			break
		}
		if k := w.keys[name]; k != nil && k.aside {
			put = append(put, w.row(k))
		} else {
			done = append(done, name)
		}
	}
	return put, done
}

func (w *window) rowsStored(put []metadata.Retry, done []string) {
	for _, r := range put {
		delete(w.stale, r.Key)
	}
	for _, name := range done {
		delete(w.stale, name)
	}
}

// lostUpTo counts the notifications that were given up. They are counted only as the cursor passes
// them, because another leader would try them again.
func (w *window) lostUpTo(cursor uint64) (n uint64) {
	for _, seq := range w.lost {
		if seq <= cursor {
			n++
		}
	}
	return n
}

func (w *window) forgetLost(cursor uint64) {
	w.lost = slices.DeleteFunc(w.lost, func(seq uint64) bool { return seq <= cursor })
}

// discard forgets the notifications up to cursor, which were dropped or delivered by another leader.
func (w *window) discard(cursor uint64) {
	w.forgetLost(cursor)
	if w.replicates {
		return // a change may also stand for later entries
	}
	for _, l := range []*lane{&w.first, &w.again} {
		l.keys = slices.DeleteFunc(l.keys, func(k *key) bool {
			for len(k.changes) > 0 && k.changes[0].Seq <= cursor {
				k.changes = k.changes[1:]
				w.size--
			}
			if len(k.changes) > 0 {
				return false
			}
			if k.failures > 0 {
				w.failing--
			}
			delete(w.keys, k.name)
			return true
		})
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
