package replicate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/feed"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/remote"
	"github.com/partstore/partstore/node/replica"
)

const (
	probeAge   = 5 * time.Second // both kinds of destination refuse the requests of the other kind
	syncRounds = 3               // attempts at a key that is replaced while it is being copied
)

// SourceRegistry is what a Syncer needs of the registry.
type SourceRegistry interface {
	Bucket(ctx context.Context, name string) (metadata.Bucket, error)
	ObjectVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error)
}

// Clients finds the client of a target, if it is granted to the owner. *target.Directory implements it.
type Clients interface {
	S3(ctx context.Context, name, owner string) (*remote.Client, error)
}

// Syncer implements feed.Syncer.
type Syncer struct {
	Registry SourceRegistry
	Objects  *object.Service
	Targets  Clients
	Replicas *replica.Sender

	plans     planCache
	abandoned abandonedUploads

	mu     sync.Mutex
	probes map[string]probe // by target
}

// probe is what is known about the kind of a destination.
type probe struct {
	client  *remote.Client
	replica bool
	at      time.Time
}

// link is one consumer with everything that a call needs.
type link struct {
	*Syncer
	consumer metadata.Consumer
	plan     *plan
	dest     *remote.Client
}

// Sync implements feed.Syncer.
func (s *Syncer) Sync(ctx context.Context, c metadata.Consumer, key string) error {
	p, err := s.plans.get(c.Rules)
	if err != nil {
		return err
	}
	if p.deleteRule(key) == nil {
		return feed.ErrSkipped
	}
	l, toReplica, err := s.connect(ctx, c, p)
	if err != nil {
		return err
	}
	if toReplica {
		from, err := l.source(ctx)
		if err != nil {
			return err
		}
		rule, _ := l.replicaRule(from, key)
		return classify(s.Replicas.Sync(ctx, l.dest, c, key, rule))
	}
	for range syncRounds {
		if err = l.sync(ctx, key); !errors.Is(err, errReplaced) {
			break
		}
	}
	return classify(err)
}

// Compare implements feed.Syncer.
func (s *Syncer) Compare(ctx context.Context, c metadata.Consumer) (keys []string, after string, done bool, err error) {
	p, err := s.plans.get(c.Rules)
	if err != nil {
		return nil, "", false, err
	}
	l, toReplica, err := s.connect(ctx, c, p)
	if err != nil {
		return nil, "", false, err
	}
	if !toReplica {
		return l.compare(ctx)
	}
	from, err := l.source(ctx)
	if err != nil {
		return nil, "", false, err
	}
	return s.Replicas.Compare(ctx, l.dest, c, func(key string) (replica.Rule, bool) { return l.replicaRule(from, key) })
}

func (s *Syncer) connect(ctx context.Context, c metadata.Consumer, p *plan) (l link, toReplica bool, err error) {
	l = link{Syncer: s, consumer: c, plan: p}
	if l.dest, err = s.Targets.S3(ctx, c.Target, c.Owner); err != nil {
		return l, false, err
	}
	s.mu.Lock()
	known := s.probes[c.Target]
	s.mu.Unlock()
	if known.client == l.dest && time.Since(known.at) < probeAge {
		return l, known.replica, nil
	}
	if toReplica, err = replica.Probe(ctx, l.dest); err != nil {
		return l, false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.probes == nil {
		s.probes = map[string]probe{}
	}
	s.probes[c.Target] = probe{l.dest, toReplica, time.Now()}
	return l, toReplica, nil
}

func (l link) replicaRule(from source, key string) (replica.Rule, bool) {
	r := l.plan.deleteRule(key)
	if r == nil {
		return replica.Rule{}, false
	}
	wanted := func(o metadata.Object) bool { return l.plan.ruleFor(&o) != nil }
	return replica.Rule{Markers: !r.Markers.Off(), Deletes: r.removes(from.unversioned), Wanted: wanted}, true
}

// sync makes an ordinary bucket match the present state of a key.
func (l link) sync(ctx context.Context, key string) error {
	want, err := l.wanted(ctx, key)
	if err != nil {
		return err
	}
	l.abortAbandoned(ctx, key)
	if want.object == nil && !want.absent {
		return feed.ErrSkipped
	}
	if want.object != nil {
		if err := l.checkEncryption(want.object); err != nil {
			return err
		}
		if err := l.checkKey(ctx, want); err != nil {
			return err
		}
	}
	have, err := l.head(ctx, key)
	switch {
	case err != nil:
		return err
	case want.absent && (have == nil || !l.wrote(have)):
		return nil
	case want.absent:
		return l.call(ctx, "delete the copy", remote.Request{Method: http.MethodDelete, Key: key}, nil)
	case have != nil && l.isCopy(have, want):
		if err := l.update(ctx, have, want.object); !errors.Is(err, errNoUpdates) {
			return err
		}
	}
	return l.upload(ctx, want)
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
	status := remote.Status(err)
	refused := status/100 == 4 && status != http.StatusRequestTimeout && status != http.StatusTooManyRequests || status == http.StatusNotImplemented
	if refused && !slices.Contains(destinationCodes, remote.Code(err)) || errors.Is(err, errReplaced) {
		return rejection{err}
	}
	return err
}
