package manual

import (
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestLoadTesting(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := withoutClient(t)
	// Shorten the runs, do not depend on the speed of the machine, and print what a terminal gets.
	m.run(`partload() {
		set -- "${@/#[13]0s/2s}"; set -- "${@/<2s/<600s}"; set -- "${@/2000\/s:2m/20/s:2s}"; set -- "${@/minio.example.com/127.0.0.1}"
		if [ "$1" = cmp ]; then command partload "${@/#10%/10000%}"; else command partload "$@" -o summary; fi
	}`)
	for _, ref := range []string{
		"guides/load-testing.md#measure-throughput",
		"guides/load-testing.md#check-a-latency-objective",
		"guides/load-testing.md#verify-that-data-survives-a-restart-or-upgrade",
		"guides/load-testing.md#inject-faults-into-a-test-cluster",
	} {
		out := m.follow(ref)
		t.Logf("%s printed:\n%s", ref, out)
		if !regexp.MustCompile(`Uploaded: .* in \d+ parts`).MatchString(out) {
			t.Errorf("%s uploads no parts", ref)
		}
	}
	for ref, want := range map[string]string{
		"guides/load-testing.md#find-the-highest-rate":          "Capacity:   at least",
		"guides/load-testing.md#compare-two-stores-or-releases": "OK: No figure of B is significantly worse",
	} {
		if out := m.follow(ref); !strings.Contains(out, want) {
			t.Errorf("%s printed:\n%s", ref, out)
		}
	}
	m.run("grep -q 'throughput, MiB/s' run.html && grep -q kill faults.html")
}
