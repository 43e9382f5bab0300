package lint

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// Whoever passes the programs on passes their notices on, so a module without
// a licence fails the script.
func TestNoticesCanBePrinted(t *testing.T) {
	testtier.Gate(t)
	out, err := exec.CommandContext(t.Context(), filepath.Join(root, "scripts", "notices")).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, text := range []string{"github.com/hashicorp/raft@v", "Mozilla Public License", "SIL OPEN FONT LICENSE", "The Go Authors"} {
		if !strings.Contains(string(out), text) {
			t.Errorf("no %q in what scripts/notices prints", text)
		}
	}
}
