package compose

import (
	"strings"
	"testing"
	"time"
)

// The image has no file but the programs and two empty directories.
func TestDevRunsInTheImage(t *testing.T) {
	if !*smoke {
		t.Skip("needs the image: scripts/smoke")
	}
	container := docker(t, "run", "--detach", "--network", "none", "partstore:local", "dev", "-o", "json")
	t.Cleanup(func() { docker(t, "rm", "--force", "--volumes", container) })
	for end := time.Now().Add(healthTimeout); ; time.Sleep(200 * time.Millisecond) {
		logs := docker(t, "logs", container)
		if strings.Contains(logs, `"ready"`) {
			return
		}
		if time.Now().After(end) || docker(t, "inspect", "--format", "{{.State.Running}}", container) != "true" {
			t.Fatalf("partd dev is not ready in the image:\n%s", logs)
		}
	}
}
