package compose

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/manual"
)

// The cluster is already up, so "make up" must also be safe to repeat.
func TestTheComposeGuide(t *testing.T) {
	if !*smoke {
		t.Skip("opt-in: needs the compose cluster; run it with scripts/smoke")
	}
	for _, c := range manual.Read(t, "guides/compose.md#start-the-cluster").Commands() {
		// The function compose of scripts/lib also finds docker-compose.
		cmd := exec.Command("bash", "-ec", "source scripts/lib\n"+strings.ReplaceAll(c.Script, "docker compose ", "compose "))
		cmd.Dir = "../.."
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s%v\n%s", c.Script, err, out)
		}
	}
}
