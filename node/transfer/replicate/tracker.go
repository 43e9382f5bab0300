package replicate

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/feed"
	"github.com/partstore/partstore/node/transfer/replica"
)

// EventRescan is the kind of operator event for a destination that has lost copies or was replaced.
const EventRescan = "replication-rescan"

const (
	probeAge = 5 * time.Second // both kinds of destination refuse the requests of the other kind

	// maxPause is less than any store needs to restart. After a longer pause, an ordinary bucket is
	// checked before the next write, which would otherwise replace the witness of a loss.
	maxPause = 250 * time.Millisecond

	inspectTimeout = 20 * time.Second
)

var errNoReplica = errors.New("the destination is no longer a replica: it was promoted or created again, or the target's key lacks s3:ReplicateObject")

// A tracker follows the destination of one consumer. The consumer's cursor is true only for the
// destination that got its changes, so the tracker starts a scan if that has lost any of them.
type tracker struct {
	*Syncer
	session *replica.Session
	scan    scanner

	inspecting sync.Mutex

	mu        sync.Mutex
	known     metadata.Receipt
	unstored  bool // known is from before cluster version 8, so the registry does not have it
	copies    recentCopies
	epoch     uint64 // of the newest consumer that was seen
	rescanned uint64 // the consumers up to this epoch do not show the scan that the tracker has started
	probed    time.Time
	active    time.Time // when the last inspection, or the last call that reached the destination, ended
	inspected time.Time // when the last inspection ended
	failure   error     // of that inspection
}

func (s *Syncer) newTracker(c metadata.Consumer) *tracker {
	return &tracker{Syncer: s, session: s.Replicas.NewSession(), known: c.Receipt, epoch: c.Epoch}
}

// tracks reports whether receipts can be stored.
func (s *Syncer) tracks() bool { return s.Consumers != nil && s.Consumers.Knows(metadata.Version8) }

func (t *tracker) locked(do func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	do()
}

func (t *tracker) receipt() (r metadata.Receipt) {
	if !t.tracks() {
		return r
	}
	t.locked(func() { r = t.known })
	if id, writes := t.session.Confirmed(); id == r.Copy {
		r.Writes = max(r.Writes, writes)
	}
	return r
}

// used takes the result of a call. After a failure, the next call inspects the destination first.
func (t *tracker) used(err error) {
	t.locked(func() {
		switch {
		case errors.Is(err, feed.ErrSkipped):
		case err == nil, errors.Is(err, feed.ErrRejected), errors.Is(err, feed.ErrPostponed):
			t.active = time.Now()
		default:
			t.probed = time.Time{}
		}
	})
}

// note remembers the last change of an ordinary bucket.
func (t *tracker) note(w witness) {
	if w.key != "" {
		t.locked(func() { t.copies.note(&t.known, w) })
	}
}

// adopt takes over the stored receipt if somebody else has replaced it, as by putting the rule again.
func (t *tracker) adopt(c metadata.Consumer) {
	t.locked(func() {
		if c.Epoch > t.epoch && t.tracks() && (c.Receipt.Address != t.known.Address || c.Receipt.Copy != t.known.Copy) {
			t.known, t.probed = c.Receipt, time.Time{}
		}
		t.epoch = max(t.epoch, c.Epoch)
	})
}

// address identifies where a target leads.
func (l link) address() uint64 {
	sum := sha256.Sum256([]byte(l.dest.Endpoint() + "/" + l.dest.Bucket()))
	return binary.BigEndian.Uint64(sum[:]) | 1
}

// connect returns the link for one call, after an inspection if the last one no longer counts.
func (t *tracker) connect(ctx context.Context, c metadata.Consumer) (l link, toReplica bool, err error) {
	arrived := time.Now()
	if l, err = t.link(ctx, c); err != nil {
		return l, false, err
	}
	t.adopt(c)
	due := func() (probe, inspect bool) {
		t.locked(func() {
			probe = time.Since(t.probed) > probeAge || t.known.Address != l.address()
			inspect = probe || !t.known.Replica && time.Since(t.active) > maxPause
			if toReplica, err = t.known.Replica, nil; t.failure != nil && t.inspected.After(arrived) { // calls that wait together fail together
				inspect, err = false, t.failure
			}
		})
		return probe, inspect
	}
	if _, inspect := due(); !inspect {
		return l, toReplica, err
	}
	t.inspecting.Lock()
	defer t.inspecting.Unlock()
	if probe, inspect := due(); inspect {
		toReplica, err = t.inspect(ctx, l, probe, false)
	}
	return l, toReplica, err
}

// check implements feed.Destination.Check.
func (t *tracker) check(ctx context.Context, c metadata.Consumer, complete bool) error {
	l, err := t.link(ctx, c)
	if err != nil {
		return err
	}
	t.adopt(c)
	t.inspecting.Lock()
	defer t.inspecting.Unlock()
	_, err = t.inspect(ctx, l, true, complete)
	return err
}

// inspect starts a scan if the destination has lost anything. Without probe, it relies on the
// destination still being an ordinary bucket. The caller holds t.inspecting.
func (t *tracker) inspect(ctx context.Context, l link, probe, complete bool) (toReplica bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	var known metadata.Receipt
	t.locked(func() {
		known = t.known
		l.consumer.Scan.Running = l.consumer.Scan.Running || l.consumer.Epoch <= t.rescanned
	})
	var status replica.Status
	if probe {
		status, err = t.identify(ctx, l, known, complete)
	}
	if err == nil {
		err = t.reconcile(ctx, l, known, status)
	}
	t.locked(func() {
		now := time.Now()
		t.inspected, t.failure = now, err
		if err == nil || errors.Is(err, replica.ErrDiverged) {
			t.known.Diverged = err != nil
		}
		if t.active = now; err != nil {
			t.probed = time.Time{}
		} else if probe {
			t.probed = now
		}
	})
	return status.Replica, err
}

// identify finds out what the destination is, and attaches the session to a replica.
func (t *tracker) identify(ctx context.Context, l link, known metadata.Receipt, complete bool) (replica.Status, error) {
	if !known.Replica || known.Address != l.address() {
		if status, err := l.probe(ctx, known); err != nil || !status.Replica {
			return status, err
		}
	}
	from, err := l.source(ctx)
	if err != nil {
		return replica.Status{}, err
	}
	status, err := t.session.Attach(ctx, l.dest, l.consumer, replica.News{Versioning: from.versioning, Complete: complete})
	if errors.Is(err, replica.ErrChanged) && !status.Replica {
		return l.probe(ctx, known) // which says why
	}
	return status, err
}

// probe asks the destination what it is. A former replica must not be written to as an ordinary bucket:
// it has been promoted, or is about to become a replica again.
func (l link) probe(ctx context.Context, known metadata.Receipt) (replica.Status, error) {
	status, refusal, err := replica.Inspect(ctx, l.dest)
	switch {
	case err != nil:
	case refusal != nil && slices.Contains(destinationCodes, refusal.Code):
		err = refusal
	case !status.Replica && known.Replica && known.Address == l.address():
		err = errNoReplica
	}
	return status, err
}

// receiptFor returns the first receipt of a destination.
func (l link) receiptFor(status replica.Status) metadata.Receipt {
	return metadata.Receipt{Address: l.address(), Replica: status.Replica, Copy: status.Copy, Writes: status.Writes, Damaged: status.Damaged}
}

// reconcile starts a scan, and a new receipt, if the old one does not hold.
func (t *tracker) reconcile(ctx context.Context, l link, known metadata.Receipt, status replica.Status) error {
	fresh := l.receiptFor(status)
	if !t.tracks() {
		t.locked(func() { t.known, t.unstored = fresh, true })
		return nil
	}
	t.locked(func() {
		if t.unstored {
			known = metadata.Receipt{}
		}
	})
	loss, err := l.loss(ctx, known, status)
	if err != nil || loss == "" {
		return err
	}
	var epoch uint64 // read first, because another call may adopt the new scan's epoch before Rescan returns
	t.locked(func() { epoch = t.epoch })
	if err := t.Consumers.Rescan(ctx, l.consumer.ConsumerID, fresh); err != nil {
		return err
	}
	t.locked(func() { t.known, t.unstored, t.rescanned = fresh, false, epoch })
	if known.Address != 0 {
		t.Event(EventRescan, fmt.Sprintf("bucket %q: the destination of target %q %s; replication compares both buckets", l.consumer.Bucket, l.consumer.Target, loss))
	}
	return nil
}

// loss says why a receipt does not hold for the destination, or returns "".
func (l link) loss(ctx context.Context, known metadata.Receipt, status replica.Status) (string, error) {
	switch {
	case known.Address != l.address(), known.Replica != status.Replica:
		return "is another bucket than before", nil
	case known.Copy != status.Copy, status.Lacks(known.Copy, known.Writes):
		return "was rebuilt or restored, or has accepted a restored source", nil
	case status.Damaged > known.Damaged && !l.consumer.Scan.Running: // a new start would never let the scan end
		return "has damaged objects", nil
	case status.Replica:
		return "", nil
	}
	if lost, err := l.lostChanges(ctx, known); err != nil || !lost {
		return "", err
	}
	return "has lost copies", nil
}

// Confirm asks the destination of a consumer that has nothing to do whether it still has everything.
// It changes nothing, so any node can call it. If current is false, the leader is about to find work.
func (s *Syncer) Confirm(ctx context.Context, c metadata.Consumer) (current bool, err error) {
	l, err := s.link(ctx, c)
	if err != nil {
		return false, err
	}
	status, err := l.probe(ctx, c.Receipt)
	if err == nil {
		err = s.Replicas.Continues(ctx, c, status)
	}
	if err != nil || !s.tracks() {
		return err == nil, err
	}
	from, err := l.source(ctx)
	if err != nil {
		return false, err
	}
	loss, err := l.loss(ctx, c.Receipt, status)
	return loss == "" && (!status.Guarded || status.Complete) && status.Follows(from.versioning), err
}
