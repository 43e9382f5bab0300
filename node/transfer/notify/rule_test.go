package notify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/target"
)

func s3Rule(event string, filters ...Filter) Rule {
	return Rule{Kind: Queue, Destination: "arn:aws:sqs:::hook", Events: []string{event}, Filters: filters}
}

func TestMatching(t *testing.T) {
	qingStor := func(event string, globs ...string) Rule {
		return Rule{Kind: QingStor, Events: []string{event}, Globs: globs}
	}
	change := func(what metadata.ChangeType, cause metadata.Cause) metadata.FeedEntry {
		return metadata.FeedEntry{Type: what, Key: "img/ä*.jpg", Origin: metadata.Origin{Cause: cause}}
	}
	put, expiry := change(metadata.ChangePut, 0), change(metadata.ChangeDelete, metadata.CauseLifecycle)
	for _, tc := range []struct {
		rule  Rule
		entry metadata.FeedEntry
		want  bool
	}{
		{s3Rule("s3:ObjectCreated:*", Filter{"PREFIX", "img/"}, Filter{"Suffix", ".jpg"}), put, true},
		{s3Rule("s3:ObjectCreated:*", Filter{"prefix", "img/"}, Filter{"suffix", ".png"}), put, false},
		{s3Rule("s3:ObjectCreated:*", Filter{"prefix", "*"}), put, false},
		{s3Rule("s3:ObjectCreated:Put"), change(metadata.ChangePut, metadata.CauseForm), false},
		{s3Rule("s3:ObjectCreated:*"), change(metadata.ChangeTagsPut, 0), false},
		{s3Rule("s3:ObjectCreated:*"), change(metadata.ChangeAccess, 0), false},
		{s3Rule("s3:ObjectRemoved:Delete"), change(metadata.ChangeMarker, 0), false},
		{s3Rule("s3:ObjectRemoved:*"), change(metadata.ChangeAbort, 0), false},
		{s3Rule("s3:ObjectRemoved:*"), expiry, false},
		{s3Rule("s3:LifecycleExpiration:*"), expiry, true},
		{qingStor("delete_object"), expiry, true},
		{qingStor("create_object", "*.png", "i*/??.jpg"), put, true},
		{qingStor("create_object", "*.png", "img"), put, false},
		{qingStor("create_object"), change(metadata.ChangeComplete, 0), false},
	} {
		if err := tc.rule.check(); err != nil || tc.rule.matches(tc.entry) != tc.want {
			t.Errorf("%+v and %+v: want %t; %v", tc.rule, tc.entry, tc.want, err)
		}
	}
}

func TestInvalidRules(t *testing.T) {
	good, long := s3Rule("s3:ObjectCreated:*"), strings.Repeat("a", maxKeyBytes+1)
	named := good
	named.ID = "a"
	for name, rules := range map[string][]Rule{
		"too many":    slices.Repeat([]Rule{good}, MaxRules+1),
		"same ID":     {named, named},
		"long ID":     {{ID: long, Events: good.Events}},
		"no event":    {{Kind: Queue}},
		"any event":   {s3Rule("s3:*")},
		"long prefix": {s3Rule("s3:ObjectCreated:*", Filter{"prefix", long})},
		"many globs":  {{Kind: QingStor, Events: []string{"create_object"}, Globs: slices.Repeat([]string{"a"}, maxGlobs+1)}},
	} {
		if _, err := normalize(rules); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, arn := range []string{"", "hook", "arn:aws:sqs:::", "arn:aws:s3:::hook", "arn:minio:sqs::hook:", "arn:minio:sqs:::webhook", "arn:aws:lambda:r:1:function:hook:v1"} {
		if _, _, err := parseARN(arn); !errors.Is(err, ErrInvalid) {
			t.Errorf("ARN %q: %v", arn, err)
		}
	}
}

func TestARepeatedRuleIsStoredOnce(t *testing.T) {
	created, removed := s3Rule("s3:ObjectCreated:*"), s3Rule("s3:ObjectRemoved:*")
	first, err := normalize([]Rule{created, removed, created})
	if err != nil || len(first) != 2 || first[0].ID == "" || first[0].ID == first[1].ID {
		t.Fatalf("got %+v, %v", first, err)
	}
	if again, err := normalize(append(first, removed)); err != nil || len(again) != 2 {
		t.Errorf("got %+v, %v", again, err)
	}
}

// sender is Targets for tests that only send.
type sender struct {
	Targets
	send func(target.Message) error
}

func (s sender) Send(_ context.Context, _, _ string, m target.Message) error { return s.send(m) }

func TestARejectedMessageDoesNotHoldBackOtherRules(t *testing.T) {
	first, second := s3Rule("s3:ObjectCreated:*"), s3Rule("s3:ObjectCreated:Put")
	first.ID, second.ID = "first", "second"
	consumer := metadata.Consumer{Rules: encode([]Rule{first, s3Rule("s3:ObjectRemoved:*"), second})}
	for failure, want := range map[error]int{nil: 2, target.ErrRejected: 2, context.DeadlineExceeded: 1} {
		attempts := 0
		s := New(Config{Targets: sender{send: func(m target.Message) error {
			if attempts++; m.Key != "b/"+upload.Key {
				t.Errorf("the message's key is %q", m.Key)
			}
			if failure != nil && strings.Contains(string(m.Body), `"first"`) {
				return fmt.Errorf("send: %w", failure)
			}
			return nil
		}}})
		if _, err := s.Notify(t.Context(), consumer, upload.FeedEntry); !errors.Is(err, failure) || attempts != want {
			t.Errorf("with %v: %d attempts, %v", failure, attempts, err)
		}
	}
}
