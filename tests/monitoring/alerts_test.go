// Package monitoring tests the Prometheus rules and Grafana dashboards in deploy.
package monitoring

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// Every alert fires where it should, and not where it should not, by Prometheus' own tool.
func TestAlertsFire(t *testing.T) {
	testtier.Gate(t)
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("SKIPPED: there is no promtool; Debian has it in the package prometheus")
	}
	files, err := filepath.Glob("../../deploy/prometheus/*_test.yml")
	if err != nil || len(files) != 2 {
		t.Fatalf("%d files of cases, want 2: %v", len(files), err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			rules, err := os.ReadFile(strings.Replace(file, "_test", "", 1))
			if err != nil {
				t.Fatal(err)
			}
			cases, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, alert := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(string(rules), -1) {
				if !strings.Contains(string(cases), alert[1]+`"`) {
					t.Errorf("%s has no case", alert[1])
				}
			}
			if out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}
