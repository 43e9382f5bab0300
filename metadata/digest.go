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

// Equal applied index means equal rows, on every node. That is checked: every
// DigestInterval or more (see audit.go) the leader proposes a TakeDigest,
// each copy pins its rows as they are after exactly that log entry,
// hashes all of them in the background, and compares with what the other members
// found for the same index. A copy that differs from a majority of the members
// goes out of service. Without a majority nobody knows who is wrong, and nobody
// does.
//
// A copy that agreed with a majority before, since it was opened, has gone wrong:
// the others have all it had, and it is damage. One that never did may differ
// because the others lost what it has.

// errDiffers is why a copy goes out of service that was found wrong.
var errDiffers = errors.New("this copy of the registry differs from the majority")

// Digest is the hash of all rows at one applied index, and what came of
// comparing it.
type Digest struct {
	Index uint64
	Sum   [32]byte
	Equal int             // members that found the same, this one included
	Other []layout.NodeID // members that found another
	Asked int             // members there were
}

// digests computes and keeps the digests of one node.
type digests struct {
	mu      sync.Mutex
	stopped bool
	pending *pinnedRows              // to be hashed next
	wake    chan struct{}            // room for one
	known   []Digest                 // oldest first, at most digestsKept
	agreed  bool                     // with a majority, once; of compareDigest alone
	heard   map[layout.NodeID]Digest // the last one each other node asked about

	audits audits
}

// digestsKept is how many digests a node remembers for members that are late.
const digestsKept = 8

// pinnedRows are the rows of one index, kept from compactions until released.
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

// pin keeps the rows as they are for a digest, unless the last one is still
// being computed: then this node has none for this index.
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

// digestWhileOpen hashes what was pinned and compares it.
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

// stop lets go of what is pinned.
func (d *digests) stop() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stopped = true
	if d.pending != nil {
		_ = d.pending.close() // nothing was written through it
		d.pending = nil
	}
}

// busy reports whether a digest is being computed.
func (d *digests) busy() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.pending != nil
}

// compute hashes and audits the pinned rows.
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

// digestShare bounds what hashing takes of one core: one part in so many.
const digestShare = 8

// find returns the digest of an index.
func (d *digests) find(index uint64) (Digest, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := slices.IndexFunc(d.known, func(k Digest) bool { return k.Index == index })
	if i < 0 {
		return Digest{}, false
	}
	return d.known[i], true
}

// newest is the digest of the highest index, zero if there is none.
func (d *digests) newest() Digest {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.known) == 0 {
		return Digest{}
	}
	return d.known[len(d.known)-1]
}

// note replaces the digest of the same index.
func (d *digests) note(digest Digest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range d.known {
		if d.known[i].Index == digest.Index {
			d.known[i] = digest
		}
	}
}

// compareDigest asks the members until all have answered or the next digest is
// due. A member that was late, or is away, only leaves the question open.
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
			tick.Wake(r.fsm.digests.wake) // it is the main loop's to take
			return
		case <-r.ctx.Done():
			return
		}
	}
}

// verdict is why a copy goes out of service that differs from a majority.
func (d *digests) verdict(found Digest) error {
	err := fmt.Errorf("%w: at index %d, %d of %d members", errDiffers, found.Index, len(found.Other), found.Asked)
	if d.agreed {
		return disk.Damaged("rows", err)
	}
	return fmt.Errorf("%w: %w", ErrOtherHistory, err)
}

// tally counts what the members found. A copy is wrong if a majority of all
// members, not only of those that answered, agree on another digest.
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

// askDigests asks the members whose digest is not known yet and returns all
// members. Who is asked learns this node's: one that is wrong may find out and
// leave before it is asked.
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
		unknown = append(unknown, s) // even if it was heard from: it learns ours
	}
	answers := fanout.Map(unknown, func(s codec.Server) answer {
		a, err := r.call(ctx, s, request{kind: messageDigest, index: mine.Index, digest: mine.Sum}, r.cfg.Peers.Term)
		if err != nil {
			return answer{}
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

// answerDigest answers with this node's digest of the index the other node
// asks about, and takes note of that node's; with index 0 if it has none.
func (r *Raft) answerDigest(q request) answer {
	d := &r.fsm.digests
	d.hear(q.from.Node, Digest{Index: q.index, Sum: q.digest})
	mine, ok := d.find(q.index)
	if !ok {
		return answer{}
	}
	return answer{index: mine.Index, digest: mine.Sum}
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
