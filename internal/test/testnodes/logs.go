package testnodes

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// logLines is how many lines of each log a failed test prints.
const logLines = 200

// PrintLogsOnFailure prints the end of each *.log file in dir when the test ends, if it failed. With
// TEST_LOG set, it always prints them, in full. Call it before registering the cleanup that
// stops the nodes, so that a failure to stop is covered too.
func PrintLogsOnFailure(t testing.TB, dir string) {
	t.Cleanup(func() {
		all := os.Getenv("TEST_LOG") != ""
		if !t.Failed() && !all {
			return
		}
		files, err := os.ReadDir(dir)
		if err != nil {
			t.Logf("cannot list the logs: %v", err)
		}
		for _, f := range files {
			if filepath.Ext(f.Name()) != ".log" {
				continue
			}
			text, err := os.ReadFile(filepath.Join(dir, f.Name()))
			if err != nil {
				t.Logf("cannot read a log: %v", err)
				continue
			}
			lines := strings.Split(strings.TrimSpace(string(text)), "\n")
			first := max(0, len(lines)-logLines)
			if all {
				first = 0
			}
			t.Logf("%s, from line %d:\n%s", f.Name(), first+1, strings.Join(lines[first:], "\n"))
		}
	})
}
