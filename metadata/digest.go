package metadata

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/verify"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// This file checks that copies of the registry with the same applied index have the same rows, the state machine's
// key-value pairs. Safety rule 5, which makes the state machine deterministic, requires that they do.
//
// The leader periodically proposes a TakeDigest command (see audit.go). Right after applying that log entry, each
// copy pins its rows, which means that it takes a Pebble snapshot of them. It hashes the pinned rows in the
// background, and compares that hash, the digest, with the digests of the other members. A copy goes out of
// service if a majority of the members agree on a different digest. Without such a majority, it is unknown which
// copy is wrong, so all copies stay in service.
//
// A copy that goes out of service reports one of two errors:
//
//   - If one of the copy's earlier digests since Open matched the majority's, the copy had the same rows as the
//     majority at that point. It has applied the same log entries since then, so a local fault must have caused
//     the difference. The error is ErrDamaged, and the copy can be replaced without losing data.
//   - If no digest since Open matched, the difference may have existed before Open, and this copy may hold data
//     that the others have lost. The error is ErrOtherHistory (diverged metadata), and an operator must decide
//     whether to keep this copy or the majority's.

// errDiffers reports that this copy's digest differs from the majority's.
var errDiffers = errors.New("this copy of the registry differs from the majority")

// Digest is the hash of all rows at one applied index, together with the result of comparing it with the other
// members.
type Digest struct {
	Index uint64
	Sum   [32]byte
	Equal int             // the number of members with the same hash, including this node
	Other []layout.NodeID // the members with a different hash
	Asked int             // the total number of members, including this node and those that have not responded
}

// digests computes and keeps the digests of one node.
type digests struct {
	mu      sync.Mutex
	stopped bool
	pending *pinnedRows   // the rows to hash next, or being hashed
	wake    chan struct{} // signals that pending was set
	known   []Digest      // oldest first, at most digestsKept
	// at least one of this node's digests since Open has matched the majority's; used only by compareDigest
	agreed bool
	heard  map[layout.NodeID]Digest // the latest digest that each other node has sent in a request

	audits audits
}

// digestsKept is how many of its own digests a node remembers. A member that hashes more slowly may ask for a
// digest after this node has computed newer ones.
const digestsKept = 8

// pinnedRows is a Pebble snapshot of the rows at one log index. Pebble keeps the snapshot's data until close is
// called.
type pinnedRows struct {
	index   uint64
	rows    *pebble.Snapshot
	release func()
}

func (p *pinnedRows) close() error {
	err := p.rows.Close()
	p.release()
	return err
}

// pin takes a snapshot of the current rows for a digest. If the previous digest is still being computed, pin does
// nothing, and this node has no digest for this index.
func (f *fsm) pin() {
	d := &f.digests
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopped || d.pending != nil {
		return
	}
	g, ok := f.state.Acquire()
	if !ok {
		return
	}
	d.pending = &pinnedRows{f.machine.Position().Index, g.DB.NewSnapshot(), func() { f.state.Release(g) }}
	tick.Wake(d.wake)
}

// digestWhileOpen hashes and compares each pinned snapshot, until the registry closes.
func (r *Raft) digestWhileOpen() {
	d := &r.fsm.digests
	defer d.stop()
	for {
		select {
		case <-d.wake:
		case <-r.ctx.Done():
			return
		}
		before := d.audits.latest()
		release := r.state.HoldCache()
		digest, err := d.compute(r.ctx)
		release()
		switch {
		case err == nil:
			r.logAudit(before.AuditResult, d.audits.latest().AuditResult)
			r.compareDigest(digest)
		case r.ctx.Err() == nil:
			r.fail(snapshot.RowsError(fmt.Errorf("read rows: %w", err)))
		}
	}
}

// stop releases the pinned rows and prevents further pins.
func (d *digests) stop() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stopped = true
	if d.pending != nil {
		_ = d.pending.close() // the snapshot is read-only, so an error loses nothing
		d.pending = nil
	}
}

// busy reports whether a digest is being computed.
func (d *digests) busy() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.pending != nil
}

// compute hashes the pinned rows. In the same pass it runs the audit, which checks that the rows are consistent
// with each other. It stores the digest and the audit's result in d.
func (d *digests) compute(ctx context.Context) (Digest, error) {
	d.mu.Lock()
	pinned := d.pending
	d.mu.Unlock()
	began, rested := time.Now(), time.Duration(0)
	sum, result, err := verify.Audit(pinned.rows, func(took time.Duration) error {
		from := time.Now()
		defer func() { rested += time.Since(from) }()
		return tick.Sleep(ctx, (digestShare-1)*took)
	})
	d.mu.Lock()
	defer d.mu.Unlock()
	d.pending = nil
	if err = errors.Join(err, pinned.close()); err != nil {
		return Digest{}, err
	}
	d.audits.note(Audit{AuditResult: result, Began: began, Work: time.Since(began) - rested})
	digest := Digest{Index: pinned.index, Sum: sum}
	if d.known = append(d.known, digest); len(d.known) > digestsKept {
		d.known = slices.Delete(d.known, 0, 1)
	}
	return digest, nil
}

// digestShare limits hashing to 1/digestShare of one CPU core.
const digestShare = 8

// find returns this node's digest for a log index, if it still has one.
func (d *digests) find(index uint64) (Digest, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := slices.IndexFunc(d.known, func(k Digest) bool { return k.Index == index })
	if i < 0 {
		return Digest{}, false
	}
	return d.known[i], true
}

// newest returns the digest with the highest index, or the zero Digest.
func (d *digests) newest() Digest {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.known) == 0 {
		return Digest{}
	}
	return d.known[len(d.known)-1]
}

// note replaces the stored digest that has the same log index as the given one.
func (d *digests) note(digest Digest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range d.known {
		if d.known[i].Index == digest.Index {
			d.known[i] = digest
		}
	}
}

// compareDigest asks the members for their digests until all have responded or new rows are pinned. It takes this
// copy out of service if a majority agrees on a different digest. A member that is slow or offline counts neither
// as equal nor as different.
func (r *Raft) compareDigest(mine Digest) {
	found := map[layout.NodeID][32]byte{r.cfg.Node: mine.Sum}
	ticker := time.NewTicker(r.cfg.MembersInterval)
	defer ticker.Stop()
	for {
		members := r.askDigests(mine, found)
		digest, wrong := tally(mine, found, members, r.cfg.Node)
		r.fsm.digests.note(digest)
		r.fsm.digests.agreed = r.fsm.digests.agreed || digest.Equal > digest.Asked/2
		switch {
		case wrong:
			r.fail(r.fsm.digests.verdict(digest))
			return
		case len(digest.Other) > 0:
			r.log.Error("registry contents differ between nodes; run partctl health", "index", mine.Index, "equal", digest.Equal, "other", digest.Other)
		}
		if digest.Equal+len(digest.Other) == digest.Asked {
			return
		}
		select {
		case <-ticker.C:
		case <-r.fsm.digests.wake:
			tick.Wake(r.fsm.digests.wake) // new rows are pinned; put the signal back, so that digestWhileOpen hashes them
			return
		case <-r.ctx.Done():
			return
		}
	}
}

// verdict returns the error with which a copy goes out of service if it differs from the majority.
func (d *digests) verdict(found Digest) error {
	err := fmt.Errorf("%w: at index %d, %d of %d members", errDiffers, found.Index, len(found.Other), found.Asked)
	if d.agreed {
		return disk.Damaged("rows", err)
	}
	return fmt.Errorf("%w: %w", ErrOtherHistory, err)
}

// tally compares this node's digest with the hashes that the members have reported so far, which are in the map
// `found`. The result `wrong` is true if a majority of all members, not just of those that responded, agree on a
// different hash.
func tally(mine Digest, found map[layout.NodeID][32]byte, members []layout.NodeID, self layout.NodeID) (d Digest, wrong bool) {
	d = Digest{Index: mine.Index, Sum: mine.Sum, Equal: 1, Asked: 1}
	votes := map[[32]byte]int{}
	for _, node := range members {
		if node == self {
			continue
		}
		d.Asked++
		sum, answered := found[node]
		switch {
		case !answered:
		case sum == mine.Sum:
			d.Equal++
		default:
			d.Other = append(d.Other, node)
			votes[sum]++
		}
	}
	for _, n := range votes {
		wrong = wrong || n > d.Asked/2
	}
	return d, wrong
}

// askDigests requests the hashes that the map `found` still lacks, adds them to the map, and returns all members.
// Each request carries this node's digest. The receiver might otherwise never learn that digest, because this node
// may go out of service before the receiver asks for it.
func (r *Raft) askDigests(mine Digest, found map[layout.NodeID][32]byte) (members []layout.NodeID) {
	ctx, cancel := context.WithTimeout(r.ctx, callTimeout)
	defer cancel()
	var unknown []codec.Server
	for _, s := range r.allServers() {
		members = append(members, s.Node)
		if _, known := found[s.Node]; known {
			continue
		}
		if sum, ok := r.fsm.digests.heardFrom(s.Node, mine.Index); ok {
			found[s.Node] = sum
		}
		unknown = append(unknown, s) // ask s even if heardFrom had its digest, because the request also gives s this node's digest
	}
	answers := fanout.Map(unknown, func(s codec.Server) response {
		a, err := r.call(ctx, s, request{kind: messageDigest, index: mine.Index, digest: mine.Sum}, r.cfg.Peers.Term)
		if err != nil {
			return response{}
		}
		return a
	})
	for i, a := range answers {
		if a.index == mine.Index {
			found[unknown[i].Node] = a.digest
		}
	}
	return members
}

// answerDigest records the sender's digest, and responds with this node's digest for the same index. The response
// has index 0 if this node has no such digest.
func (r *Raft) answerDigest(q request) response {
	d := &r.fsm.digests
	d.hear(q.from.Node, Digest{Index: q.index, Sum: q.digest})
	mine, ok := d.find(q.index)
	if !ok {
		return response{}
	}
	return response{index: mine.Index, digest: mine.Sum}
}

func (d *digests) hear(from layout.NodeID, digest Digest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.heard == nil {
		d.heard = map[layout.NodeID]Digest{}
	}
	d.heard[from] = digest
}

func (d *digests) heardFrom(node layout.NodeID, index uint64) (sum [32]byte, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	h := d.heard[node]
	return h.Sum, h.Index == index
}
