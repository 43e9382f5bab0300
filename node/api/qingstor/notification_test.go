package qingstor

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/notify"
	"github.com/partstore/partstore/node/transfer/target"
)

// oneWebhook has one webhook that all users may use. No worker runs, so nothing is sent.
type oneWebhook struct{ notify.Targets }

func (oneWebhook) WebhookByURL(_ context.Context, url, _ string) (metadata.Target, error) {
	if url != "http://hook.test/" {
		return metadata.Target{}, target.ErrUnknown
	}
	return metadata.Target{Name: "hook", URL: url}, nil
}

func (w oneWebhook) Granted(ctx context.Context, _, owner string) (metadata.Target, error) {
	return w.WebhookByURL(ctx, "http://hook.test/", owner)
}

func (s *testStore) notifications() *notify.Service {
	return notify.New(notify.Config{Registry: s.Registry, Targets: oneWebhook{}})
}

const goodNotification = `{"notifications":[{"id":"1","event_types":["create_object"],"cloudfunc":"notifier","object_filters":["*.jpg"],"notify_url":"http://hook.test/"}]}`

func TestNotificationsAreAppliedOrRefused(t *testing.T) {
	s := newServer(t)
	put := func(old, replacement string) request {
		return request{method: "PUT", target: "/mybucket?notification", body: strings.Replace(goodNotification, old, replacement, 1)}
	}
	for old, bad := range map[string]string{
		"hook.test": "other.test", "http://hook.test/": "", "create_object": "read_object", `"create_object"`: "", "*.jpg": "[ab].jpg",
		"notifier": "", `"id"`: `"cloudfunc_args":{"action":"resize"},"id"`,
	} {
		s.refuses(t, put(old, bad), 400, "invalid_request")
	}
	s.refuses(t, put("notifier", "image"), 501, "not_implemented")
}

func TestNotificationsOfEarlierReleasesAreInactiveUntilPutAgain(t *testing.T) {
	s := newServer(t)
	s.check(s.ChangeSetting(t.Context(), testBucket, metadata.SettingNotification, []byte(goodNotification)))
	want := func(consumers, inactive int) {
		t.Helper()
		if got, err := s.BucketConsumers(testBucket); err != nil || len(got) != consumers {
			t.Errorf("consumers: %+v, %v; want %d", got, err, consumers)
		}
		if got, err := s.InactiveSettings(); err != nil || len(got) != inactive {
			t.Errorf("inactive settings: %+v, %v; want %d", got, err, inactive)
		}
	}
	shown := s.must(t, request{method: "GET", target: "/mybucket?notification"}, 200).body
	if strings.TrimSpace(shown) != goodNotification {
		t.Errorf("shown as %s", shown)
	}
	want(0, 1)
	s.must(t, request{method: "PUT", target: "/mybucket?notification", body: shown}, 200)
	want(1, 0)
	s.must(t, request{method: "DELETE", target: "/mybucket?notification"}, 204)
	want(0, 0)
}

func TestLifecycleIsTheOriginOfExpirations(t *testing.T) {
	s := newServer(t)
	s.must(t, request{method: "PUT", target: "/mybucket/old", body: "payload"}, 201)
	s.must(t, request{method: "PUT", target: "/mybucket?lifecycle", body: `{"rule":[{"id":"e","status":"enabled","expiration":{"days":1}}]}`}, 200)
	listener := s.Listen(testBucket)
	defer listener.Close()
	worker := &object.Lifecycle{
		Registry: s.Registry, Settings: Settings{}, Leads: func() bool { return true }, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
		Agree: func(context.Context) (time.Time, error) { return time.Now().AddDate(1, 0, 0), nil },
	}
	s.check(worker.Pass(t.Context()))
	select {
	case e := <-listener.C:
		if e.Type != metadata.ChangeDelete || e.Key != "old" || e.Origin.Cause != metadata.CauseLifecycle {
			t.Errorf("got %+v", e)
		}
	case <-time.After(time.Minute):
		t.Fatal("the expiration was not reported")
	}
}
