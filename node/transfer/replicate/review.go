package replicate

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/feed"
	"github.com/partstore/partstore/node/transfer/replica"
)

// An operator's commands work through a bucket one page at a time, on any node, and keep no state.

const (
	reviewKeys    = 16              // at once
	reviewTime    = 5 * time.Second // after which a page takes no more keys
	maxEffects    = 10_000          // listed in one page
	prunePageSize = 1000
)

// ErrNotReplica refuses an operation that needs a replica of this release.
var ErrNotReplica = errors.New("the destination is not a Partstore replica, or its upgrade is not finished (see partctl upgrade status there); copy from it with any S3 client")

// A Review asks for one page of an operator's command.
type Review struct {
	Consumer metadata.Consumer
	Prefix   string
	After    string // Next of the previous page
	DryRun   bool
}

// A ReviewPage says what a command has done, or would do, with some keys.
type ReviewPage struct {
	Effects []replica.Effect // at most maxEffects of them
	Counts  map[replica.Action]int64
	Next    string // "" after the last page
}

// review calls do for the keys, or for as many as time allows. next follows the last of them.
func (q Review) review(ctx context.Context, keys []string, next string, do func(ctx context.Context, key string, report func(replica.Effect)) error) (ReviewPage, error) {
	page := ReviewPage{Counts: map[replica.Action]int64{}, Next: next}
	var mu sync.Mutex
	report := func(e replica.Effect) {
		mu.Lock()
		defer mu.Unlock()
		if page.Counts[e.Action]++; len(page.Effects) < maxEffects {
			page.Effects = append(page.Effects, e)
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(reviewKeys)
	began := time.Now()
	for i, key := range keys {
		if strings.HasPrefix(key, q.Prefix) {
			g.Go(func() error { return do(ctx, key, report) })
		}
		if i < len(keys)-1 && time.Since(began) > reviewTime {
			page.Next = key
			break
		}
	}
	err := g.Wait()
	slices.SortStableFunc(page.Effects, func(a, b replica.Effect) int { return strings.Compare(a.Key, b.Key) })
	if page.Next > q.Prefix && !strings.HasPrefix(page.Next, q.Prefix) {
		page.Next = ""
	}
	return page, err
}

// open returns the link of a review, and what its destination is.
func (s *Syncer) open(ctx context.Context, q Review) (l link, from source, status replica.Status, err error) {
	if l, err = s.link(ctx, q.Consumer); err != nil {
		return l, from, status, err
	}
	if l.consumer.Scan.After = q.After; q.After == "" && q.Prefix != "" { // a shorter string comes before all keys with the prefix
		l.consumer.Scan.After = strings.ToValidUTF8(q.Prefix[:len(q.Prefix)-1], "")
	}
	if status, err = l.probe(ctx, q.Consumer.Receipt); err == nil {
		from, err = l.source(ctx)
	}
	return l, from, status, err
}

// PreviewResume says what a scan would change at the destination once the source is accepted. In an
// ordinary bucket it destroys nothing, so the page is empty.
func (s *Syncer) PreviewResume(ctx context.Context, q Review) (ReviewPage, error) {
	l, from, status, err := s.open(ctx, q)
	if err != nil || !status.Replica {
		return ReviewPage{}, err
	}
	session := s.Replicas.NewSession()
	keys, next, _, err := session.Compare(ctx, l.dest, l.consumer, func(key string) (replica.Rule, bool) { return l.replicaRule(from, key) })
	if err != nil {
		return ReviewPage{}, err
	}
	return q.review(ctx, keys, next, func(ctx context.Context, key string, report func(replica.Effect)) error {
		rule, _ := l.replicaRule(from, key)
		return session.Preview(ctx, l.dest, l.consumer, key, rule, report)
	})
}

// Accept makes a replica accept the history of its source, if it refuses it. The scan that follows
// deletes and overwrites what PreviewResume has shown.
func (s *Syncer) Accept(ctx context.Context, c metadata.Consumer) error {
	l, from, status, err := s.open(ctx, Review{Consumer: c})
	if err != nil || !status.Replica {
		return err
	}
	if err := s.Replicas.Continues(ctx, c, status); !errors.Is(err, replica.ErrDiverged) {
		return err
	}
	status, err = s.Replicas.NewSession().Attach(ctx, l.dest, c, replica.News{Versioning: from.versioning, Accept: true})
	if err != nil {
		return err
	}
	return s.Consumers.Rescan(ctx, c.ConsumerID, l.receiptFor(status))
}

// CopyBack gives the source the versions that only its replica has.
func (s *Syncer) CopyBack(ctx context.Context, q Review) (ReviewPage, error) {
	l, _, status, err := s.open(ctx, q)
	if err != nil {
		return ReviewPage{}, err
	}
	if !status.Guarded {
		return ReviewPage{}, ErrNotReplica
	}
	// This finds the keys with versions that the source lacks, or with another null version.
	rule := replica.Rule{Markers: true, Deletes: true, Wanted: func(o metadata.Object) bool { return o.VersionID == "" }}
	keys, next, _, err := s.Replicas.Compare(ctx, l.dest, l.consumer, func(string) (replica.Rule, bool) { return rule, true })
	if err != nil {
		return ReviewPage{}, err
	}
	return q.review(ctx, keys, next, func(ctx context.Context, key string, report func(replica.Effect)) error {
		return s.Replicas.CopyBack(ctx, l.dest, l.consumer, key, q.DryRun, report)
	})
}

// Prune deletes or overwrites at the destination what replication has reported and kept. Those keys have
// Retry rows.
func (s *Syncer) Prune(ctx context.Context, q Review) (page ReviewPage, err error) {
	l, from, status, err := s.open(ctx, q)
	if err != nil {
		return page, err
	}
	rows, err := s.Consumers.Retries(q.Consumer.ConsumerID, l.consumer.Scan.After, prunePageSize)
	if err != nil {
		return page, err
	}
	var keys []string
	for _, r := range rows {
		if page.Next = r.Key; r.Error != "" && l.plan.deleteRule(r.Key) != nil {
			keys = append(keys, r.Key)
		}
	}
	if len(rows) < prunePageSize {
		page.Next = ""
	}
	prune := func(ctx context.Context, key string, report func(replica.Effect)) error {
		return l.pruneCopy(ctx, key, q.DryRun, report)
	}
	if status.Replica {
		session := s.Replicas.NewSession()
		if err = s.Replicas.Continues(ctx, l.consumer, status); err == nil && !q.DryRun {
			_, err = session.Attach(ctx, l.dest, l.consumer, replica.News{})
		}
		prune = func(ctx context.Context, key string, report func(replica.Effect)) error {
			rule, _ := l.replicaRule(from, key)
			rule.Prune = true
			return l.pruneVersions(ctx, session, key, rule, q.DryRun, report)
		}
	}
	if err == nil {
		page, err = q.review(ctx, keys, page.Next, prune)
	}
	if err != nil || q.DryRun || page.Next != "" {
		return page, err
	}
	return page, s.Consumers.RetryNow(ctx, q.Consumer.ConsumerID)
}

func (l link) pruneVersions(ctx context.Context, session *replica.Session, key string, rule replica.Rule, dryRun bool, report func(replica.Effect)) error {
	var planned []replica.Effect
	err := session.Preview(ctx, l.dest, l.consumer, key, rule, func(e replica.Effect) {
		if e.Action == replica.ActionDelete || e.Action == replica.ActionOverwrite {
			planned = append(planned, e)
		}
	})
	if err == nil && len(planned) > 0 && !dryRun {
		err = l.syncBesideLeader(ctx, session, key, rule)
	}
	return reportPruned(key, planned, err, report)
}

// syncBesideLeader repeats a Sync whose link the leader has replaced with its own.
func (l link) syncBesideLeader(ctx context.Context, session *replica.Session, key string, rule replica.Rule) error {
	err := session.Sync(ctx, l.dest, l.consumer, key, rule, nil)
	for round := 1; round < syncRounds && err != nil; round++ {
		if _, err = session.Attach(ctx, l.dest, l.consumer, replica.News{}); err == nil {
			err = session.Sync(ctx, l.dest, l.consumer, key, rule, nil)
		}
	}
	return err
}

func (l link) pruneCopy(ctx context.Context, key string, dryRun bool, report func(replica.Effect)) error {
	s, err := l.decide(ctx, key, feed.Changes{})
	effect := replica.Effect{Key: key, Action: replica.ActionOverwrite}
	switch {
	case errors.Is(err, errOnlyThere):
		effect.Action = replica.ActionDelete
	case errors.Is(err, errNewerThere):
	case s.action != "" || errors.Is(err, feed.ErrSkipped) || errors.Is(classify(err), feed.ErrRejected): // it fails for another reason
		return nil
	default:
		return err
	}
	if err = nil; !dryRun {
		if _, err = l.sync(ctx, key, overrule); err == nil { // the leader may have copied a newer object meanwhile
			_, err = l.sync(ctx, key, feed.Changes{})
		}
	}
	return reportPruned(key, []replica.Effect{effect}, classify(err), report)
}

// reportPruned reports the effects on a key, or a conflict if the destination has refused them.
func reportPruned(key string, effects []replica.Effect, err error, report func(replica.Effect)) error {
	switch {
	case errors.Is(err, feed.ErrRejected):
		report(replica.Effect{Key: key, Action: replica.ActionConflict, Reason: err.Error()})
	case err != nil && !errors.Is(err, feed.ErrSkipped):
		return err
	default:
		for _, e := range effects {
			report(e)
		}
	}
	return nil
}
