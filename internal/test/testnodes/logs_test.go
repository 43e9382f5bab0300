package testnodes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// endedTest runs its cleanups immediately, and records its output.
type endedTest struct {
	testing.TB
	failed bool
	output string
}

func (e *endedTest) Cleanup(f func())                { f() }
func (e *endedTest) Failed() bool                    { return e.failed }
func (e *endedTest) Logf(format string, args ...any) { e.output += fmt.Sprintf(format, args...) }

func TestOnlyAFailedTestPrintsTheEndOfItsLogs(t *testing.T) {
	t.Setenv("TEST_LOG", "")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "node1.log"), []byte("oldest\n"+strings.Repeat("more\n", logLines)+"newest\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, failed := range []bool{false, true} {
		e := &endedTest{failed: failed}
		PrintLogsOnFailure(e, dir)
		if strings.Contains(e.output, "newest") != failed || strings.Contains(e.output, "oldest") {
			t.Errorf("failed: %t, printed %q", failed, e.output)
		}
	}
}
