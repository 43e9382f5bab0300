package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// Every thread has the slack, also those the runtime started first, and the
// process keeps its name: this test runs its own program again, as a process that
// sets the slack and says so.
func TestEveryThreadHasTheTimerSlack(t *testing.T) {
	testtier.Gate(t)
	const ask = "PARTD_TEST_TIMER_SLACK"
	if os.Getenv(ask) != "" {
		prepare(os.Args, os.Environ(), false)
		tasks, err := os.ReadDir("/proc/self/task")
		if err != nil {
			t.Fatal(err)
		}
		for _, task := range tasks {
			slack, err := os.ReadFile(filepath.Join("/proc", task.Name(), "timerslack_ns"))
			if err == nil {
				fmt.Print("slack ", string(slack))
			}
		}
		name, err := os.ReadFile("/proc/self/comm")
		fmt.Printf("name %s, %v\n", strings.TrimSpace(string(name)), err)
		return
	}
	path := filepath.Join(t.TempDir(), "partd")
	if err := os.Link("/proc/self/exe", path); err != nil {
		program, err := os.ReadFile("/proc/self/exe")
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, program, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command(path, "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), ask+"=1")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	threads := strings.Count(string(out), "slack ")
	if strings.Count(string(out), fmt.Sprintf("slack %d\n", timerSlack)) != threads {
		t.Errorf("threads have\n%s", out)
	}
	if !strings.Contains(string(out), "name partd, <nil>\n") {
		t.Errorf("the process is not called partd:\n%s", out)
	}
	if threads < 2 {
		t.Skip("SKIPPED: reading the slack of another thread needs CAP_SYS_NICE")
	}
}
