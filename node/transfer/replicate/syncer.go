package replicate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/carry"
	"github.com/partstore/partstore/node/transfer/feed"
	"github.com/partstore/partstore/node/transfer/remote"
	"github.com/partstore/partstore/node/transfer/replica"
)

// syncRounds is the number of attempts at a key that is replaced while it is being copied.
const syncRounds = 3

// SourceRegistry is what a Syncer needs of the registry.
type SourceRegistry interface {
	Bucket(ctx context.Context, name string) (metadata.Bucket, error)
	ObjectVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error)
}

// Clients finds the client of a target, if it is granted to the owner. *target.Directory implements it.
type Clients interface {
	S3(ctx context.Context, name, owner string) (*remote.Client, error)
}

// consumerRegistry is what a Syncer needs to notice that a destination has lost copies.
type consumerRegistry interface {
	ProgressRegistry
	Knows(metadata.Version) bool
	Rescan(ctx context.Context, id metadata.ConsumerID, receipt metadata.Receipt) error
	RetryNow(ctx context.Context, id metadata.ConsumerID) error
	Retries(id metadata.ConsumerID, after string, limit int) ([]metadata.Retry, error)
}

// Syncer implements feed.Syncer, and opens the destinations of a feed.Worker.
type Syncer struct {
	Registry SourceRegistry
	Objects  *object.Service
	Targets  Clients
	Replicas *replica.Sender
	Carriers *carry.Pool // lets other nodes send large parts; optional

	// These are needed for all methods but Sync and Compare.
	Consumers consumerRegistry
	Event     func(kind, reason string) // records an operator event, and must not block

	plans     planCache
	abandoned abandonedUploads
}

// link is one consumer with everything that a call needs.
type link struct {
	*Syncer
	consumer metadata.Consumer
	plan     *plan
	dest     *remote.Client
	carriers *carry.Pool // nil unless it sends the parts of an upload
}

func (s *Syncer) link(ctx context.Context, c metadata.Consumer) (l link, err error) {
	l = link{Syncer: s, consumer: c}
	if l.plan, err = s.plans.get(c.Rules); err == nil && l.plan.SetBy != "" {
		_, err = s.Targets.S3(ctx, c.Target, l.plan.SetBy)
	}
	if err == nil {
		l.dest, err = s.Targets.S3(ctx, c.Target, c.Owner)
	}
	return l, err
}

// Open returns the destination of a consumer, for feed.Worker.
func (s *Syncer) Open(c metadata.Consumer) feed.Destination {
	t := s.newTracker(c)
	return feed.Destination{Sync: t.sync, Compare: t.compare, Check: t.check, Receipt: t.receipt}
}

// Sync implements feed.Syncer. It acts as if a client had just made the key what it is.
func (s *Syncer) Sync(ctx context.Context, c metadata.Consumer, key string) error {
	return s.newTracker(c).sync(ctx, c, key, overrule)
}

// Compare implements feed.Syncer.
func (s *Syncer) Compare(ctx context.Context, c metadata.Consumer) (keys []string, after string, done bool, err error) {
	return s.newTracker(c).compare(ctx, c)
}

func (t *tracker) sync(ctx context.Context, c metadata.Consumer, key string, why feed.Changes) error {
	p, err := t.plans.get(c.Rules)
	if err != nil {
		return err
	}
	if p.deleteRule(key) == nil {
		return feed.ErrSkipped
	}
	for range syncRounds {
		if err = t.syncOnce(ctx, c, key, why); !errors.Is(err, errReplaced) && !errors.Is(err, replica.ErrChanged) {
			break
		}
	}
	return err
}

func (t *tracker) syncOnce(ctx context.Context, c metadata.Consumer, key string, why feed.Changes) (err error) {
	l, toReplica, err := t.connect(ctx, c)
	if err != nil {
		return err
	}
	defer func() { t.used(err) }()
	if !toReplica {
		made, err := l.sync(ctx, key, why)
		t.note(made)
		return classify(err)
	}
	from, err := l.source(ctx)
	if err != nil {
		return err
	}
	rule, _ := l.replicaRule(from, key)
	if rule.Guard = why.Guard; why.Renames != nil {
		rule.OldKeys = func(ctx context.Context) (all []replica.OldKey, err error) {
			oldKeys, newKey, err := why.Renames(ctx)
			for _, old := range oldKeys {
				if r, replicated := l.replicaRule(from, old); replicated {
					all = append(all, replica.OldKey{Key: old, Deletes: r.Deletes, Swapped: old == newKey})
				}
			}
			return all, err
		}
	}
	return classify(t.session.Sync(ctx, l.dest, c, key, rule, why.Versions))
}

func (t *tracker) compare(ctx context.Context, c metadata.Consumer) (keys []string, after string, done bool, err error) {
	l, toReplica, err := t.connect(ctx, c)
	if err != nil {
		return nil, "", false, err
	}
	defer func() { t.used(err) }()
	if !toReplica {
		return t.scan.compare(ctx, l)
	}
	from, err := l.source(ctx)
	if err != nil {
		return nil, "", false, err
	}
	return t.session.Compare(ctx, l.dest, c, func(key string) (replica.Rule, bool) { return l.replicaRule(from, key) })
}

func (l link) replicaRule(from source, key string) (replica.Rule, bool) {
	r := l.plan.deleteRule(key)
	if r == nil {
		return replica.Rule{}, false
	}
	wanted := func(o metadata.Object) bool { return l.plan.ruleFor(&o) != nil }
	return replica.Rule{Markers: !r.Markers.Off(), Deletes: r.removes(from.unversioned), Wanted: wanted, Encryption: l.plan.encryption, MayRead: l.mayRead}, true
}

// rejection is a failure of one key, which says nothing about the other keys.
type rejection struct{ error }

func (r rejection) Unwrap() []error { return []error{r.error, feed.ErrRejected} }

func reject(format string, args ...any) error { return rejection{fmt.Errorf(format, args...)} }

// destinationCodes are client errors that affect every key.
var destinationCodes = []string{
	"AuthorizationHeaderMalformed", "ExpiredToken", "InvalidAccessKeyId", "InvalidToken", "NoSuchBucket", "RequestTimeTooSkewed", "RequestTimeout", "SignatureDoesNotMatch",
}

// classify marks the errors that are about one key.
func classify(err error) error {
	if kms.Unusable(err) || remote.AboutKMSKey(err) {
		return rejection{err}
	}
	status := remote.Status(err)
	refused := status/100 == 4 && status != http.StatusRequestTimeout && status != http.StatusTooManyRequests || status == http.StatusNotImplemented
	if errors.Is(err, remote.ErrNotS3) || errors.Is(err, replica.ErrChanged) || status == http.StatusNotFound && !remote.FromS3(err) {
		return err
	}
	if refused && !slices.Contains(destinationCodes, remote.Code(err)) || errors.Is(err, errReplaced) {
		return rejection{err}
	}
	return err
}
