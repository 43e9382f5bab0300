package notify

import (
	"context"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/target"
)

// A QingStor client names a webhook by its URL, which may contain a token. A stored rule has only the
// name of the target, in the form of an ARN.

func targetARN(name string) string { return "arn:aws:sqs:::" + name }

func (r Rule) hasURL() bool { return r.Kind == QingStor && !strings.HasPrefix(r.Destination, "arn:") }

// URL returns the notify_url to show for a stored rule. It has no credentials and no path, and selects the same
// target if it is put again. If no such URL exists, it is the target's ARN. s may be nil.
func (s *Service) URL(ctx context.Context, r Rule, owner string) (string, error) {
	if r.hasURL() { // RemoveStoredURLs has not run yet
		u, err := url.Parse(r.Destination)
		if err != nil {
			return "", errors.New("a stored notification rule has a malformed URL")
		}
		return (&url.URL{Scheme: u.Scheme, Host: u.Host}).String(), nil
	}
	name, _, err := parseARN(r.Destination)
	if err != nil || s == nil {
		return r.Destination, err
	}
	t, err := s.cfg.Targets.Granted(ctx, name, owner)
	if err == nil {
		t, err = s.cfg.Targets.WebhookByURL(ctx, target.PublicURL(t), owner)
	}
	if errors.Is(err, target.ErrUnknown) || err == nil && t.Name != name {
		return r.Destination, nil
	}
	return target.PublicURL(t), err
}

// ruleStore is the part of the registry that RemoveStoredURLs needs.
type ruleStore interface {
	BucketsWith(ctx context.Context, s metadata.Setting) (map[string][]byte, error)
	BucketConsumers(bucket string) ([]metadata.Consumer, error)
	Resubscribe(ctx context.Context, bucket string, kind metadata.ConsumerKind, was, document []byte, subs []metadata.Subscription) error
}

// RemoveStoredURLs replaces the URLs that earlier releases stored with the names of their targets.
// It needs cluster version 8. After an error, call it again.
func RemoveStoredURLs(ctx context.Context, registry ruleStore) error {
	documents, err := registry.BucketsWith(ctx, metadata.SettingNotification)
	for bucket, document := range documents {
		err = errors.Join(err, removeURLs(ctx, registry, bucket, document))
	}
	return err
}

func removeURLs(ctx context.Context, registry ruleStore, bucket string, document []byte) error {
	rules, err := Decode(document)
	if err != nil || !slices.ContainsFunc(rules, Rule.hasURL) {
		return err
	}
	consumers, err := registry.BucketConsumers(bucket)
	if err != nil {
		return err
	}
	targets := map[string]string{} // by rule ID
	for _, c := range consumers {
		if c.Kind != metadata.ConsumerNotification {
			continue
		}
		own, err := Decode(c.Rules)
		if err != nil {
			return err
		}
		for _, r := range own {
			targets[r.ID] = c.Target
		}
	}
	byTarget := map[string][]Rule{}
	for i := range rules {
		name := targets[rules[i].ID]
		if name == "" {
			return metadata.ErrConsumerChanged
		}
		rules[i].Destination = targetARN(name)
		byTarget[name] = append(byTarget[name], rules[i])
	}
	return registry.Resubscribe(ctx, bucket, metadata.ConsumerNotification, document, encode(rules), subscriptions(byTarget))
}
