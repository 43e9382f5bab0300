package notify

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/target"
)

func minioRule(events string, filters ...Filter) Rule {
	return Rule{Kind: Queue, Destination: "arn:minio:sqs::hook:webhook", Events: strings.Fields(events), Filters: filters}
}

func TestAStarIsAWildcardOnlyUnderAMinIOARN(t *testing.T) {
	put := metadata.FeedEntry{Type: metadata.ChangePut, Key: "in/a/b*c.json"}
	for filter, want := range map[Filter]struct{ minio, amazon bool }{
		{"suffix", "*.json"}:  {true, false},
		{"suffix", "*c.json"}: {true, true},
		{"suffix", ".json"}:   {true, true},
		{"suffix", "*.js"}:    {false, false},
		{"prefix", "in/*/b"}:  {true, false},
		{"prefix", "*"}:       {true, false},
		{"prefix", "a/*"}:     {false, false},
	} {
		minio, amazon := minioRule("s3:ObjectCreated:*", filter), s3Rule("s3:ObjectCreated:*", filter)
		if minio.matches(put) != want.minio || amazon.matches(put) != want.amazon {
			t.Errorf("%v: want %+v", filter, want)
		}
	}
	many := minioRule("s3:ObjectCreated:*", Filter{"prefix", strings.Repeat("*", maxWildcards+1)})
	if err := many.check(); !errors.Is(err, ErrInvalid) {
		t.Errorf("too many wildcards: %v", err)
	}
}

// version7 is a cluster that still has older nodes, with a webhook under every name.
type version7 struct {
	Registry
	Targets
}

func (version7) Require(v metadata.Version) error {
	if v > metadata.Version7 {
		return metadata.ErrUnavailable
	}
	return nil
}

func (version7) Granted(context.Context, string, string) (metadata.Target, error) {
	return metadata.Target{Type: metadata.TargetWebhook}, nil
}

func (version7) Subscribe(context.Context, string, metadata.ConsumerKind, []byte, []metadata.Subscription) error {
	return nil
}

func TestWildcardsNeedVersion8(t *testing.T) {
	s := New(Config{Registry: version7{}, Targets: version7{}})
	for suffix, want := range map[string]error{".json": nil, "*.json": metadata.ErrUnavailable} {
		if err := s.Configure(t.Context(), metadata.Bucket{}, []Rule{minioRule("s3:ObjectCreated:*", Filter{"suffix", suffix})}); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", suffix, err, want)
		}
	}
}

func TestAnExpiryIsARemovalUnderAMinIOARN(t *testing.T) {
	for _, tc := range []struct {
		events string
		change metadata.ChangeType
		want   string
	}{
		{"s3:ObjectRemoved:*", metadata.ChangeDelete, "s3:ObjectRemoved:Delete"},
		{"s3:ObjectRemoved:*", metadata.ChangeMarker, "s3:ObjectRemoved:DeleteMarkerCreated"},
		{"s3:ObjectRemoved:*", metadata.ChangeAbort, ""},
		{"s3:ObjectRemoved:Delete", metadata.ChangeMarker, ""},
		{"s3:ObjectRemoved:* s3:LifecycleExpiration:*", metadata.ChangeDelete, "s3:LifecycleExpiration:Delete"},
	} {
		var bodies string
		s := New(Config{Targets: sender{send: func(m target.Message) error {
			bodies += string(m.Body)
			return nil
		}}})
		expiry := metadata.FeedEntry{Type: tc.change, Key: "a", Origin: metadata.Origin{Cause: metadata.CauseLifecycle}}
		sent, err := s.Notify(t.Context(), metadata.Consumer{Rules: encode([]Rule{minioRule(tc.events)})}, expiry)
		if err != nil || sent != (tc.want != "") || sent && strings.Count(bodies, `ventName":"`+tc.want+`"`) != 2 {
			t.Errorf("%+v: sent %s, %v", tc, bodies, err)
		}
		if sent && !strings.Contains(bodies, `"userAgent":"Internal: [ILM-Expiry]"`) {
			t.Errorf("%s is not marked as an expiry", bodies)
		}
	}
}
