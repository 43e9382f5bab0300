package compose

import (
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

// The commands run as printed, except that the engine chooses the ports. Ports and measured figures may differ in the output.
func TestTheReadmeStory(t *testing.T) {
	testtier.Slow(t)
	c := newClusterCopy(t)
	c.run(`cp "$root/LICENSE" .; touch session`)
	const keepSession = "source ./session; trap '{ declare -f qs; declare -p id; } >session 2>/dev/null || true' EXIT\n"
	port, figure := regexp.MustCompile(`:\d{4}\b`), regexp.MustCompile(`\b\d+(\.\d+)?( [KMG]iB)?`)
	for _, ref := range []string{"../README.md#upload-parts-and-kill-two-nodes", "../README.md#upload-one-part-by-hand"} {
		for _, command := range manual.Read(t, ref).Commands() {
			script := strings.ReplaceAll(strings.TrimSpace(command.Script), "127.0.0.1:710$1", "$(docker compose port node$1 7070)")
			command.Output = port.ReplaceAllString(command.Output, ":...")
			switch {
			case strings.Contains(script, " partload "):
				script += " -o summary" // the default in a terminal
				command.Output = figure.ReplaceAllString(command.Output, "...")
			case strings.HasSuffix(script, "partctl status"):
				script += " || [ $? = 3 ]" // degraded
			}
			if out := c.run(keepSession + script); command.Output != "" && !command.Matches(out) {
				t.Errorf("%s prints:\n%s\nThe README shows:\n%s", script, out, command.Output)
			}
		}
	}
	c.run("make down; docker compose down -v && rm run.ledger")
}
