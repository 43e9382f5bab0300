package provision

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/ops/provision/manifest"
	"github.com/partstore/partstore/node/transfer/notify"
)

func notifications(given []manifest.Notification) (s setting) {
	if len(given) == 0 {
		return s
	}
	for _, n := range given {
		s.needs = append(s.needs, targetID(n.Target))
	}
	s.store = func(e *edit, row *metadata.BucketDocument) error {
		var rules []notify.Rule
		targets := map[string]metadata.Target{}
		for _, n := range given {
			t, err := grantedTarget(e, n.Target, row.Owner, metadata.TargetWebhook)
			if err != nil {
				return err
			}
			if t.Type == metadata.TargetS3 {
				return fmt.Errorf("target %q has the type s3, and cannot receive notifications", t.Name)
			}
			rules, targets[t.Name] = append(rules, notificationRule(n, t)), t
		}
		draft := notificationDraft{targets: targets, row: row}
		service := notify.New(notify.Config{Registry: draft, Targets: draft})
		return service.Configure(context.Background(), metadata.Bucket{Name: row.Bucket, Owner: row.Owner}, rules)
	}
	return s
}

func notificationRule(n manifest.Notification, t metadata.Target) notify.Rule {
	r := notify.Rule{ID: n.ID, Kind: notify.Queue, Events: n.Events, Destination: fmt.Sprintf("arn:minio:sqs::%s:%s", t.Name, t.Type)}
	if n.AWSFormat {
		r.Destination = "arn:aws:sqs:::" + t.Name
	}
	for _, f := range []notify.Filter{{Name: "prefix", Value: n.Prefix}, {Name: "suffix", Value: n.Suffix}} {
		if f.Value != "" {
			r.Filters = append(r.Filters, f)
		}
	}
	return r
}

// notificationDraft lets the code behind PutBucketNotificationConfiguration write to a row instead
// of the registry, and see targets that a preview has not created.
type notificationDraft struct {
	// These are nil: their other methods only deliver events, or serve the QingStor API.
	notify.Registry
	notify.Targets

	targets map[string]metadata.Target // all that the rules name, already checked
	row     *metadata.BucketDocument
}

// Require accepts the versions that a cluster must have before the row is written.
func (notificationDraft) Require(v metadata.Version) error {
	if v > metadata.ProvisionDocument.Since() {
		return metadata.ErrNotYet
	}
	return nil
}

func (d notificationDraft) Granted(_ context.Context, name, _ string) (metadata.Target, error) {
	return d.targets[name], nil
}

func (d notificationDraft) Subscribe(_ context.Context, _ string, _ metadata.ConsumerKind, document []byte, subs []metadata.Subscription) error {
	d.row.Document, d.row.Subscriptions = document, subs
	return nil
}
