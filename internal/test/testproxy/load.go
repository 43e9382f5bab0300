package testproxy

import (
	"bytes"
	"encoding/json"
	"os"
	"syscall"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/internal/test/testprocess"
)

// LoadArguments makes partload run the test's testdata/mix.yaml through the proxy on a port, without retries.
func LoadArguments(port, ledger string) []string {
	return []string{
		"--endpoint", "http://127.0.0.1:" + port, "--api", "s3", "--bucket", "proxy" + port, "--workload", "testdata/mix.yaml",
		"--duration", "1h", "--retries", "0", "--ledger", ledger, "-o", "json",
	}
}

// AwaitWrites waits until partload has written some objects.
func AwaitWrites(load *testprocess.Process, ledger string) {
	load.Eventually("the client writes", func() bool {
		entries, _ := os.ReadFile(ledger)
		return bytes.Count(entries, []byte("\n")) > 60
	})
}

// StopFlawlessLoad interrupts partload, and fails the test if a request has failed or returned a wrong result.
func StopFlawlessLoad(t testing.TB, load *testprocess.Process) {
	t.Helper()
	load.Stop(syscall.SIGINT)
	var r report.Report
	if err := json.Unmarshal([]byte(load.Stdout.String()), &r); err != nil || !r.Interrupted {
		t.Fatalf("partload ended early: %v", err)
	}
	t.Log(r.Totals())
	r.Interrupted = false
	if err := r.Err(); err != nil || r.Errors+r.Failed > 0 {
		t.Errorf("%d requests failed: %v", r.Errors, err)
	}
}
