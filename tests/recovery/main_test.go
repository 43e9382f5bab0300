// Package recovery tests that small clusters recover from faults, and that the recovery
// procedures of the manual work. It runs partd and partctl as an operator does: with
// generated secrets and default ports, on machines and drives of their own.
package recovery

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testtier"
)

// waitTimeout limits every wait. It is not a performance requirement.
const waitTimeout = time.Minute

// Each test runs in a child process with its own network and mounts. So tests run in
// parallel, and a copy of a cluster finds the addresses and paths of the original.
const (
	rootEnv = "RECOVERY_TEST_ROOT" // holds the programs, the templates and the mount points
	taskEnv = "RECOVERY_TEST_TASK" // what a child does; not set in the parent
)

var (
	root, task = os.Getenv(rootEnv), os.Getenv(taskEnv)
	noNetwork  error // why a child has no network of its own
)

func TestMain(m *testing.M) {
	testtier.ExitIfQuick(m)
	if task != "" {
		noNetwork = lan.Isolate()
		os.Exit(m.Run())
	}
	os.Exit(run(m))
}

func run(m *testing.M) int {
	var err error
	if root, err = os.MkdirTemp("", "partstore-recovery-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(root)
	programs, err := testbin.Dir()
	if err == nil {
		err = os.Symlink(programs, filepath.Join(root, "bin"))
	}
	if err != nil {
		panic(err)
	}
	return m.Run()
}

// isolated runs the body of a test in a child process, in parallel with other tests.
func isolated(t *testing.T, body func(), flags ...string) {
	t.Helper()
	t.Parallel()
	if task == "" {
		spawn(t, "test", flags...)
		return
	}
	body()
}

// spawn runs the current test in a child process, and takes over its output and result.
func spawn(t *testing.T, task string, flags ...string) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := exec.Command(self, append([]string{"-test.v", "-test.run=" + pattern, fmt.Sprint("-test.timeout=", 4*waitTimeout)}, flags...)...)
	cmd.Env = append(os.Environ(), rootEnv+"="+root, taskEnv+"="+task)
	out, err := cmd.CombinedOutput()
	t.Logf("\n%s", regexp.MustCompile(`(?m)^ *(=== |--- |PASS$|FAIL$).*\n`).ReplaceAll(out, nil))
	switch {
	case err != nil:
		t.Fatal(err)
	case bytes.Contains(out, []byte("--- SKIP: "+t.Name()+" ")):
		t.Skip("SKIPPED: the child process skipped this test, for the reason above")
	case !bytes.Contains(out, []byte("--- PASS: "+t.Name()+" ")):
		t.Fatal("the child process did not run this test")
	}
}
