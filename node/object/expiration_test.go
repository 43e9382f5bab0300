package object

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
)

// The lifecycle worker deletes exactly the objects that a rule selects, at the time that Service.Expiration
// reports to clients.
func TestObjectsExpireWhenAnnounced(t *testing.T) {
	noon := time.Date(2026, 5, 6, 12, 0, 0, 0, time.UTC)
	both := metadata.Tags{"a": "1", "b": ""}
	rules := rulebook{"rule": {{ID: "r", ExpireDays: 2, Midnights: true, NotEmpty: true, Tags: NewTagFilter(both)}}}
	r := &lifecycleRegistry{documents: map[string][]byte{"b": []byte("rule")}, objects: []metadata.Object{
		{Key: "empty", Optional: metadata.Optional{Tags: both}},
		{Key: "match", Size: 1, Optional: metadata.Optional{Tags: metadata.Tags{"a": "1", "b": "", "c": "3"}}},
		{Key: "one tag", Size: 1, Optional: metadata.Optional{Tags: metadata.Tags{"a": "1"}}},
		{Key: "other value", Size: 1, Optional: metadata.Optional{Tags: metadata.Tags{"a": "2", "b": ""}}},
		{Key: "untagged", Size: 1},
	}}
	s, due := &Service{cfg: Config{Settings: rules}}, time.Date(2026, 5, 9, 0, 0, 0, 0, time.UTC)
	for i := range r.objects {
		o, want := &r.objects[i], Expiration{}
		if o.Bucket, o.Modified = "b", noon; o.Key == "match" {
			want = Expiration{due, "r"}
		}
		got, err := s.Expiration(t.Context(), metadata.BucketPermissions{Lifecycle: []byte("rule")}, *o)
		if err != nil || got != want {
			t.Errorf("%s: %+v, %v; want %+v", o.Key, got, err, want)
		}
	}
	pass := func(now time.Time, want []string) {
		t.Helper()
		w := &Lifecycle{Registry: r, Settings: rules, Leads: func() bool { return true }, Agree: agreed(now), Now: time.Now, Logger: slog.New(slog.DiscardHandler)}
		if err := w.Pass(t.Context()); err != nil || !slices.Equal(r.left(), want) {
			t.Errorf("at %v: left %v, %v; want %v", now, r.left(), err, want)
		}
	}
	pass(due.Add(-time.Second), r.left())
	pass(due, []string{"b/empty", "b/one tag", "b/other value", "b/untagged"})
}

// upgradingRegistry is a registry at cluster version 6.
type upgradingRegistry struct{ Registry }

func (upgradingRegistry) Require(v metadata.Version) error {
	if v > metadata.Version6 {
		return metadata.ErrNotYet
	}
	return nil
}

func TestNewLifecycleRulesWaitForTheUpgrade(t *testing.T) {
	s := &Service{cfg: Config{Registry: upgradingRegistry{}, Settings: rulebook{"old": {{}}, "new": {{}, {Since: metadata.Version7}}}}}
	for document, want := range map[string]error{"old": nil, "new": metadata.ErrNotYet} {
		if err := s.AdmitSetting(t.Context(), "b", metadata.SettingLifecycle, []byte(document)); !errors.Is(err, want) {
			t.Errorf("%s rules: %v, want %v", document, err, want)
		}
	}
}
