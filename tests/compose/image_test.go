package compose

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// The image has no file but the programs and two empty directories.
func TestDevRunsInTheImage(t *testing.T) {
	testtier.Slow(t)
	if !*smoke {
		t.Skip("opt-in: needs the image; run it with scripts/smoke")
	}
	container := docker(t, "run", "--detach", "--network", "none", "partstore:local", "dev", "-o", "json")
	t.Cleanup(func() { docker(t, "rm", "--force", "--volumes", container) })
	awaitContainer(t, container, "ready", func() bool { return strings.Contains(docker(t, "logs", container), `"ready"`) })
}
