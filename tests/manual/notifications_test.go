package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestNotifications(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	need(t, "python3")
	m := withoutClient(t)
	const webhook = "guides/notifications.md#send-events-to-a-webhook"
	m.follow(webhook, 1)
	m.until("curl -s -o /dev/null http://127.0.0.1:8080/")
	m.follow(webhook, 2, 3, 4)
	m.await(webhook, 5)
	if out := m.follow("guides/notifications.md#check-the-delivery"); !strings.Contains(out, "photos") || !strings.Contains(out, "hook") {
		t.Errorf("the status lacks the bucket or the target:\n%s", out)
	}

	m.follow("guides/notifications.md#stop-sending-events")
	if out := m.run("partctl feed status"); strings.Contains(out, "hook") {
		t.Errorf("the bucket still uses the target:\n%s", out)
	}
}
