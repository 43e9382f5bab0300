package notify

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/target"
)

// Registry is what a Service needs of the registry.
type Registry interface {
	Require(v metadata.Version) error
	Subscribe(ctx context.Context, bucket string, kind metadata.ConsumerKind, document []byte, subs []metadata.Subscription) error
	Listen(bucket string) *metadata.Listener
	EntryHeaders(e metadata.FeedEntry, owner string) (metadata.Headers, error)
	Watch(bucket string) *metadata.Watcher
}

// Targets is what a Service needs of a target.Directory.
type Targets interface {
	Granted(ctx context.Context, name, owner string) (metadata.Target, error)
	WebhookByURL(ctx context.Context, url, owner string) (metadata.Target, error)
	Send(ctx context.Context, name, owner string, m target.Message) error
}

// Config configures a Service. Registry and Targets are required.
type Config struct {
	Registry Registry
	Targets  Targets
	Zone     string        // in QingStor's payloads
	Region   string        // in the other payloads; default us-east-1
	Recheck  time.Duration // how often a stream's caller is authenticated again; default 10 s
}

// Service stores the notification rules of buckets, sends their messages, and serves listeners.
type Service struct {
	cfg      Config
	location atomic.Pointer[location]

	stopping context.Context // ends with EndStreams
	stop     context.CancelFunc

	mu      sync.Mutex
	streams map[string]int // open ones, by user
}

// New returns a Service.
func New(cfg Config) *Service {
	cfg.Region = cmp.Or(cfg.Region, signature.DefaultRegion)
	cfg.Recheck = cmp.Or(cfg.Recheck, 10*time.Second)
	s := &Service{cfg: cfg, streams: map[string]int{}}
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.SetLocation(cfg.Zone, cfg.Region)
	return s
}

type location struct{ zone, region string }

// SetLocation replaces Config.Zone and Config.Region for later messages.
func (s *Service) SetLocation(zone, region string) { s.location.Store(&location{zone, region}) }

// Configure is ConfigureAs for the bucket's owner.
func (s *Service) Configure(ctx context.Context, b metadata.Bucket, rules []Rule) error {
	return s.ConfigureAs(ctx, policy.Subject{User: b.Owner}, b, rules)
}

// ConfigureAs validates rules and replaces those of a bucket with them. Each target must be granted to
// the caller and to the bucket's owner. One that both the old and the new rules name keeps its
// backlog. Invalid rules are refused with ErrInvalid.
func (s *Service) ConfigureAs(ctx context.Context, by policy.Subject, b metadata.Bucket, given []Rule) error {
	rules, err := normalize(given)
	if err != nil {
		return err
	}
	version := metadata.Version7
	if slices.ContainsFunc(rules, func(r Rule) bool { return r.wildcards() > 0 }) {
		version = metadata.Version8 // an older node would take the star literally and skip the events
	}
	if err := s.cfg.Registry.Require(version); err != nil {
		return err
	}
	setBy, byTarget := by.Grantee(), map[string][]Rule{}
	for i := range rules {
		r := &rules[i]
		name, err := s.targetOf(ctx, *r, b.Owner)
		if err == nil && setBy != b.Owner {
			_, err = s.targetOf(ctx, *r, setBy)
		}
		if err != nil {
			return err
		}
		if r.Kind == QingStor {
			r.Destination = targetARN(name)
		}
		if r.SetBy = ""; setBy != b.Owner && s.cfg.Registry.Require(metadata.Version8) == nil {
			r.SetBy = setBy
		}
		byTarget[name] = append(byTarget[name], *r)
	}
	document, subs, err := store(rules, byTarget)
	if err != nil {
		return err
	}
	return s.cfg.Registry.Subscribe(ctx, b.Name, metadata.ConsumerNotification, document, subs)
}

// Stored validates rules as Configure does, except for their targets, and returns their document and
// subscriptions. It is for editing the result of Decode: each rule keeps its SetBy.
func Stored(given []Rule) (document []byte, subs []metadata.Subscription, err error) {
	rules, err := normalize(given)
	if err != nil || len(rules) == 0 {
		return nil, nil, err
	}
	byTarget := map[string][]Rule{}
	for _, r := range rules {
		name := r.Target()
		if name == "" {
			return nil, nil, object.Refuse(ErrInvalid, "The notification rule %.100q does not name a target", r.ID)
		}
		byTarget[name] = append(byTarget[name], r)
	}
	return store(rules, byTarget)
}

func store(rules []Rule, byTarget map[string][]Rule) ([]byte, []metadata.Subscription, error) {
	document := encode(rules)
	switch {
	case len(document) > metadata.MaxRulesSize:
		return nil, nil, object.Refuse(ErrInvalid, "The notification rules are larger than %d bytes", metadata.MaxRulesSize)
	case len(byTarget) > metadata.MaxSubscriptions:
		return nil, nil, object.Refuse(ErrInvalid, "A bucket can use at most %d targets", metadata.MaxSubscriptions)
	}
	return document, subscriptions(byTarget), nil
}

func subscriptions(byTarget map[string][]Rule) (subs []metadata.Subscription) {
	for _, name := range slices.Sorted(maps.Keys(byTarget)) {
		subs = append(subs, metadata.Subscription{Target: name, Rules: encode(byTarget[name])})
	}
	return subs
}

// targetOf returns the name of a rule's target, which must be granted to the user.
func (s *Service) targetOf(ctx context.Context, r Rule, user string) (string, error) {
	if r.hasURL() {
		t, err := s.cfg.Targets.WebhookByURL(ctx, r.Destination, user)
		if errors.Is(err, target.ErrUnknown) {
			err = object.Refuse(ErrInvalid, "The notify_url is not the URL of a webhook target that you and the bucket's owner may use. Ask the operator to add one with partctl target add.")
		}
		return t.Name, err
	}
	name, wanted, err := parseARN(r.Destination)
	if err != nil {
		return "", err
	}
	if wanted != "" && !slices.Contains(messageTypes, wanted) {
		return "", object.Refuse(ErrInvalid, "The target type %.100q is not supported for notifications. Use webhook, nats or kafka.", wanted)
	}
	t, err := s.cfg.Targets.Granted(ctx, name, user)
	switch has := t.Type; {
	case errors.Is(err, target.ErrUnknown):
		return "", object.Refuse(ErrInvalid, "The target %.100q does not exist, or you or the bucket's owner may not use it. Ask the operator to add it with partctl target add.", name)
	case err != nil:
		return "", err
	case !slices.Contains(messageTypes, has):
		return "", object.Refuse(ErrInvalid, "The target %q has the type %s, and cannot receive notifications", name, has)
	case wanted != "" && wanted != has:
		return "", object.Refuse(ErrInvalid, "The target %q has the type %s. Use the ARN arn:minio:sqs::%[1]s:%[2]s.", name, has)
	}
	return name, nil
}

// messageTypes are the types of targets that can receive notifications.
var messageTypes = []metadata.TargetType{metadata.TargetWebhook, metadata.TargetNATS, metadata.TargetKafka}

// Notify implements feed.Notifier. It sends one message for each rule of the consumer that matches
// the entry. A message that the receiver rejects does not hold back those of other rules.
func (s *Service) Notify(ctx context.Context, c metadata.Consumer, e metadata.FeedEntry) (sent bool, rejected error) {
	rules, err := Decode(c.Rules)
	if err != nil {
		return false, err
	}
	for i := range rules {
		r := &rules[i]
		if !r.matches(e) {
			continue
		}
		body, err := s.payload(event{e, c.Owner, r, s.location.Load().region})
		if err == nil && r.SetBy != "" && c.Owner != metadata.RootUser { // root has every grant, and Send checks the other
			_, err = s.cfg.Targets.Granted(ctx, c.Target, c.Owner)
		}
		if err == nil {
			err = s.cfg.Targets.Send(ctx, c.Target, cmp.Or(r.SetBy, c.Owner), target.Message{Key: e.Bucket + "/" + e.Key, Body: body})
		}
		switch {
		case errors.Is(err, target.ErrRejected):
			rejected = err
		case err != nil:
			return sent, err
		default:
			sent = true
		}
	}
	return sent, rejected
}

// payload returns the message in the form that the rule's destination selects.
func (s *Service) payload(e event) ([]byte, error) {
	switch {
	case e.rule.Kind == QingStor:
		return e.qingStorPayload(s.location.Load().zone), nil
	case e.rule.isMinIO():
		attributes, err := s.attributes(e)
		return e.minioPayload(attributes), err
	}
	return e.amazonPayload(), nil
}

// attributes returns those of the object that a change created, or nil if that no longer exists.
func (s *Service) attributes(e event) (object.Attributes, error) {
	if !creates(e.FeedEntry) {
		return nil, nil
	}
	headers, err := s.cfg.Registry.EntryHeaders(e.FeedEntry, e.owner)
	return object.Attributes(headers), err
}
