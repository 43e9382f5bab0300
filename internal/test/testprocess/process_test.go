package testprocess

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestOutputAndExitStatus(t *testing.T) {
	p := Spawn(t, exec.Command("sh", "-c", "echo out; echo err >&2; exit 3"), Options{})
	if status := p.Wait(); status != 3 || p.Running() || p.Stdout.String() != "out\n" || p.Stderr.String() != "err\n" {
		t.Errorf("status %d, running: %t", status, p.Running())
	}
	if status := p.Stop(syscall.SIGKILL); status != 3 {
		t.Errorf("a late signal changed the status to %d", status)
	}
}

func TestRestartsShareALog(t *testing.T) {
	log := filepath.Join(t.TempDir(), "node.log")
	for _, script := range []string{"echo first", "echo second >&2"} {
		Spawn(t, exec.Command("sh", "-c", script), Options{Log: log}).Wait()
	}
	if text, err := os.ReadFile(log); string(text) != "first\nsecond\n" {
		t.Errorf("the log has %q, %v", text, err)
	}
}

// failedTest records what a failed test would print.
type failedTest struct {
	testing.TB
	printed strings.Builder
}

func (f *failedTest) Failed() bool { return true }

func (f *failedTest) Logf(format string, args ...any) { fmt.Fprintf(&f.printed, format, args...) }

func (f *failedTest) Fatalf(format string, args ...any) { f.Logf(format, args...) }

func TestAFailedTestStopsItsProcessAndPrintsTheOutput(t *testing.T) {
	var failed failedTest
	var p *Process
	t.Run("failed", func(t *testing.T) {
		failed.TB = t
		p = Spawn(&failed, exec.Command("sh", "-c", "echo result=$((6*7)); exec sleep 600"), Options{})
		p.Eventually("output", func() bool { return p.Output() != "" })
	})
	if p.Running() || !strings.Contains(failed.printed.String(), "result=42") {
		t.Errorf("running: %t; printed %q", p.Running(), failed.printed.String())
	}
}

func TestAWaitFailsWhenItsProcessExits(t *testing.T) {
	failed := &failedTest{TB: t}
	Spawn(failed, exec.Command("false"), Options{}).Eventually("ready", func() bool { return false })
	if got := failed.printed.String(); !strings.Contains(got, "exited first: exit status 1") {
		t.Errorf("printed %q", got)
	}
}
