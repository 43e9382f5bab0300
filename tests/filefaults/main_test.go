// Package filefaults runs partd and partctl while their file operations fail, and checks that nothing is lost and
// nothing is stuck afterwards. It covers the data directory, its mirror and backups. Package chunkstore does the
// same for drives.
package filefaults

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
)

var programs = flag.String("programs", "", "directory with the partd and partctl to test, instead of those of this checkout")

// childEnv is set in the process that runs one test with its own network and mounts.
const childEnv = "FILEFAULTS_CHILD"

var notIsolated error

func TestMain(m *testing.M) {
	if os.Getenv(launcherEnv) != "" {
		panic(launch(os.Args[1:]))
	}
	flag.Parse()
	testtier.ExitIfQuick(m)
	if os.Getenv(childEnv) != "" {
		notIsolated = lan.Isolate()
	}
	if *programs == "" {
		dir, err := testbin.Dir()
		if err != nil {
			panic(err)
		}
		*programs = dir
	}
	os.Exit(m.Run())
}

// isolated runs the body of a test in a child process, in parallel with other tests.
func isolated(t *testing.T, body func(*site)) {
	t.Parallel()
	if notIsolated != nil {
		t.Skip("SKIPPED:", notIsolated)
	}
	if os.Getenv(childEnv) != "" {
		body(newSite(t))
		return
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run="+pattern, "-programs="+*programs,
		fmt.Sprint("-all=", *all), fmt.Sprint("-distinct=", *distinct), fmt.Sprint("-samples=", *samples), "-operations="+*only,
		fmt.Sprint("-seed=", testrand.Seed(t)))
	cmd.Env = append(os.Environ(), childEnv+"=1")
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
