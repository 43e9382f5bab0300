package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

var metricName = regexp.MustCompile(`\bpartstore_[a-z_]+`)

// named returns the metrics that files name, without what Prometheus adds to a histogram's.
func named(t *testing.T, pattern string) (names []string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, pattern))
	if err != nil || len(files) == 0 {
		t.Fatalf("%s: %d files, %v", pattern, len(files), err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range metricName.FindAllString(string(text), -1) {
			names = append(names, strings.TrimSuffix(name, "_bucket"))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// The manual explains every metric, and alerts are about metrics that there are.
func TestMetricsAreExplainedAndExist(t *testing.T) {
	testtier.Gate(t)
	exported := named(t, "node/ops/status/*.go")
	explained := named(t, "docs/reference/metrics.md")
	for _, name := range exported {
		if !slices.Contains(explained, name) {
			t.Errorf("docs/reference/metrics.md does not explain %s", name)
		}
	}
	watched := append(named(t, "deploy/prometheus/*.yml"), named(t, "deploy/grafana/boards.yaml")...)
	for _, name := range append(explained, watched...) {
		if !slices.Contains(exported, name) {
			t.Errorf("no node has the metric %s", name)
		}
	}
}

var (
	alertName    = regexp.MustCompile(`alert: (\w+)`)
	alertRunbook = regexp.MustCompile(`runbook: ([^#\s]+)#(\S+)`)
)

// Every shipped alert is in the manual, and its runbook is a heading there.
func TestAlertsAreDocumentedAndTheirRunbooksExist(t *testing.T) {
	testtier.Gate(t)
	read := func(path string) string {
		text, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			t.Error(err)
		}
		return string(text)
	}
	for file, page := range map[string]string{"figures.yml": "alerts.md", "findings.yml": "health-codes.md"} {
		rules, reference := read("deploy/prometheus/"+file), read("docs/reference/"+page)
		alerts, runbooks := alertName.FindAllStringSubmatch(rules, -1), alertRunbook.FindAllStringSubmatch(rules, -1)
		if len(alerts) == 0 || len(alerts) != len(runbooks) {
			t.Errorf("%s has %d alerts and %d runbooks", file, len(alerts), len(runbooks))
		}
		for _, m := range alerts {
			if !strings.Contains(reference, "`"+m[1]+"`") {
				t.Errorf("%s is not in docs/reference/%s", m[1], page)
			}
		}
		for _, m := range runbooks {
			checkLink(t, file, m[1]+"#"+m[2])
		}
	}
}
