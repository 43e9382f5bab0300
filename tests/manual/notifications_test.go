package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/manual"
)

func TestNotifications(t *testing.T) {
	t.Parallel()
	need(t, "aws")
	need(t, "python3")
	m := withRootKey(t)
	const webhook = "guides/notifications.md#send-events-to-a-webhook"
	m.follow(webhook, 1)
	m.until("curl -s -o /dev/null http://127.0.0.1:8080/")
	m.follow(webhook, 2, 3, 4)
	m.await(webhook, 5)
	if out := m.follow("guides/notifications.md#check-the-delivery"); !strings.Contains(out, "photos") || !strings.Contains(out, "hook") {
		t.Errorf("the status lacks the bucket or the target:\n%s", out)
	}

	// The command never ends, so it runs in the background.
	watch := manual.Read(t, "guides/notifications.md#watch-a-bucket").Commands()[0].Script
	m.run(strings.Replace(strings.TrimSpace(watch), "KEY:SECRET", "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY", 1) + " >watched 2>&1 &")
	m.until("test -s watched")
	m.wantStatus(204, "DELETE /photos/cat.jpg", signedAsRoot)
	m.until("grep s3:ObjectRemoved:Delete watched")

	m.follow("guides/notifications.md#stop-sending-events")
	if out := m.run("partctl feed status"); strings.Contains(out, "hook") {
		t.Errorf("the bucket still uses the target:\n%s", out)
	}
}
