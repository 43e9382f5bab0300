package notify

import (
	"bytes"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/transfer/target"
)

func TestARuleDoesNotShowThePathOfItsWebhook(t *testing.T) {
	targets := &target.Directory{Registry: metadatatest.New(t, metadata.Version11)}
	s := New(Config{Targets: targets})
	for _, c := range []struct{ name, url, want string }{
		{"slack", "https://example.com/TOKEN", "arn:aws:sqs:::slack"},
		{"plain", "https://example.com", "https://example.com"},
		{"beside", "https://example.com/OTHER", "arn:aws:sqs:::beside"},
	} {
		if _, err := targets.Add(t.Context(), c.name, metadata.TargetWebhook, target.Settings{URL: &c.url}); err != nil {
			t.Fatal(err)
		}
		if got, err := s.URL(t.Context(), Rule{Kind: QingStor, Destination: targetARN(c.name)}, target.Operator); err != nil || got != c.want {
			t.Errorf("%s is shown as %s: %v", c.url, got, err)
		}
	}
}

func TestStoredURLsAreRemoved(t *testing.T) {
	registry, ctx := metadatatest.New(t, metadata.Version8), t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	rules := []Rule{
		{ID: "1", Kind: QingStor, Destination: "https://user:TOKEN@example.com/a", Events: []string{"create_object"}},
		{ID: "2", Kind: QingStor, Destination: "https://example.com/TOKEN?token=TOKEN", Events: []string{"create_object"}},
	}
	old := encode(rules)
	must(registry.CreateBucket(ctx, metadata.Bucket{Name: "b"}))
	must(registry.Subscribe(ctx, "b", metadata.ConsumerNotification, old, subscriptions(map[string][]Rule{"first": rules[:1], "second": rules[1:]})))
	for _, r := range rules {
		if shown, err := new(Service).URL(ctx, r, ""); err != nil || bytes.Contains([]byte(shown), []byte("TOKEN")) {
			t.Errorf("the rule shows %q: %v", shown, err)
		}
	}

	must(RemoveStoredURLs(ctx, registry))
	document, err := registry.Setting(ctx, "b", metadata.SettingNotification)
	must(err)
	consumers, err := registry.BucketConsumers("b")
	must(err)
	rules[0].Destination, rules[1].Destination = "arn:aws:sqs:::first", "arn:aws:sqs:::second"
	if !bytes.Equal(document, encode(rules)) || len(consumers) != 2 || !bytes.Equal(consumers[1].Rules, encode(rules[1:])) {
		t.Errorf("stored %s for %+v", document, consumers)
	}
	if err := removeURLs(ctx, registry, "b", old); err == nil {
		t.Error("an outdated document replaced the stored one")
	}
}
