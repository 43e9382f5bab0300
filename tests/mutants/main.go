// Command mutants injects known bugs into the code that keeps data safe, one at a time, and runs the
// tests that should detect them. It prints which test caught each bug and how quickly. It fails if a
// bug is not detected or no longer applies to the code, or if its tests also fail without it.
// An argument selects the mutant with that name, or a group: chunks, moves, raft, storage, objects or catalog.
//
//	go run ./tests/mutants [NAME | GROUP]...
package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/test/testwait"
)

const (
	// exploreTime is how long the randomized tests search for a mutant.
	exploreTime = 105 * time.Second
	// catchTimeout limits the whole run. A test that waits for something that the mutant prevents fails only
	// after testwait.Timeout.
	catchTimeout = testwait.Timeout + time.Minute
)

// A mutant is one change of one file. Old must be there exactly once.
type mutant struct {
	name     string
	file     string // from the root of the repository
	old, new string
	tests    string // what is run; those that explore go on until they notice
	in       string // the package of the tests; default metadata
}

const (
	virtual = "TestRegistryInVirtualTime"
	model   = "TestStateMachineFollowsTheModel"
	catalog = "metadata/internal/catalog"
)

var mutants = slices.Concat(registryMutants, chunkMutants, moveMutants)

// selected returns the mutants that the arguments select, or all if there are none.
func selected(args []string) (list []mutant, _ error) {
	if len(args) == 0 {
		return mutants, nil
	}
	for _, arg := range args {
		matches := slices.DeleteFunc(slices.Clone(mutants), func(m mutant) bool { return m.name != arg && m.group() != arg })
		if len(matches) == 0 {
			return nil, fmt.Errorf("%q is not a mutant or a group", arg)
		}
		list = append(list, matches...)
	}
	return list, nil
}

// group names the section of scripts/soak that runs the mutant.
func (m mutant) group() string {
	switch {
	case m.in == fleetsim:
		return "moves"
	case strings.HasPrefix(m.file, catalog+"/objects/"):
		return "objects"
	case strings.HasPrefix(m.file, catalog):
		return "catalog"
	case strings.HasPrefix(m.file, "metadata/internal/"):
		return "storage"
	case strings.HasPrefix(m.file, "metadata/"):
		return "raft"
	}
	return "chunks"
}

func (m mutant) testPackage() string { return cmp.Or(m.in, "metadata") }

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(args []string) (err error) {
	list, err := selected(args)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	return hunt(os.Stdout, dir, list)
}

// hunt tries each mutant, with dir for its files.
func hunt(out io.Writer, dir string, list []mutant) error {
	var problems []error
	unmutated := map[[2]string]error{} // by package and tests
	fmt.Fprintf(out, "%-52s %-9s %s\n", "mutant", "after", "caught by")
	for _, m := range list {
		key := [2]string{m.testPackage(), m.tests}
		if _, known := unmutated[key]; !known {
			unmutated[key] = m.passesUnmutated(dir)
		}
		var result outcome
		err := unmutated[key]
		if err == nil {
			result, err = m.try(dir)
		}
		switch {
		case err != nil:
			result.culprit = "NOT TRIED"
			problems = append(problems, fmt.Errorf("%s: %w", m.name, err))
		case result.culprit == "":
			result.culprit = "SURVIVED"
			problems = append(problems, fmt.Errorf("%s survived; repeat it with: scripts/mutants %[1]q", m.name))
		}
		fmt.Fprintf(out, "%-52s %-9s %s\n", m.name, result.took.Round(100*time.Millisecond), result.culprit)
	}
	return errors.Join(problems...)
}

// outcome is the result of one run of a mutant's tests.
type outcome struct {
	passed  bool
	culprit string // the test that failed; empty if all passed, or if the time was over
	took    time.Duration
	output  []byte
}

// passesUnmutated runs the mutant's tests on the code as it is. If they fail there, their failure says nothing about the mutant.
func (m mutant) passesUnmutated(dir string) error {
	result, err := m.test(dir)
	if err == nil && !result.passed {
		return fmt.Errorf("its tests fail without it:\n%s", result.output)
	}
	return err
}

// try runs the tests with the mutant in them.
func (m mutant) try(dir string) (outcome, error) {
	overlay, err := m.writeOverlay(dir)
	if err != nil {
		return outcome{}, err
	}
	return m.test(dir, "-overlay", overlay)
}

// test builds the mutant's tests with some flags, and runs them. The time to build does not count.
func (m mutant) test(dir string, buildFlags ...string) (outcome, error) {
	binary := filepath.Join(dir, "mutant.test")
	build := slices.Concat([]string{"test", "-vet=off", "-c", "-o", binary}, buildFlags, []string{"./" + m.testPackage()})
	if out, err := exec.Command("go", build...).CombinedOutput(); err != nil {
		return outcome{}, fmt.Errorf("build: %w\n%s", err, out)
	}
	begun := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), catchTimeout)
	defer cancel()
	args := []string{"-test.run", "^(" + m.tests + ")$", "-test.timeout", (catchTimeout - 5*time.Second).String(), "-test.failfast"}
	if m.in == "" || m.in == catalog { // the other packages have no tests that explore
		args = append(args, "-for", exploreTime.String())
	}
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Dir = m.testPackage()
	out, err := cmd.CombinedOutput()
	result := outcome{passed: err == nil, took: time.Since(begun), output: out}
	var failed *exec.ExitError
	switch {
	case err == nil, ctx.Err() != nil:
	case errors.As(err, &failed):
		result.culprit = culprit(out)
	default:
		return outcome{}, err
	}
	return result, nil
}

// plant returns the mutant's file, of the repository in dir, with the bug in it.
func (m mutant) plant(dir string) ([]byte, error) {
	code, err := os.ReadFile(filepath.Join(dir, m.file))
	if err != nil {
		return nil, err
	}
	if n := bytes.Count(code, []byte(m.old)); n != 1 {
		return nil, fmt.Errorf("%s has %d times what the mutant replaces; it must be fitted to the code", m.file, n)
	}
	return bytes.Replace(code, []byte(m.old), []byte(m.new), 1), nil
}

// writeOverlay returns the file that makes the compiler use the mutant.
func (m mutant) writeOverlay(dir string) (string, error) {
	path, err := filepath.Abs(m.file)
	if err != nil {
		return "", err
	}
	code, err := m.plant(".")
	if err != nil {
		return "", err
	}
	changed, file := filepath.Join(dir, "mutant.go"), filepath.Join(dir, "overlay.json")
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {path: changed}})
	if err != nil {
		return "", err
	}
	return file, errors.Join(os.WriteFile(changed, code, 0o600), os.WriteFile(file, overlay, 0o600))
}

var failure = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)`)

// culprit is the test that the output blames. That the time was over blames
// none: a busy machine would do as well.
func culprit(out []byte) string {
	names := failure.FindAllSubmatch(out, -1)
	switch {
	case bytes.Contains(out, []byte("panic: test timed out")):
		return ""
	case len(names) > 0:
		name, _, _ := strings.Cut(string(names[0][1]), "/")
		return name
	case bytes.Contains(out, []byte("panic: ")):
		return "a panic"
	}
	return "an exit"
}
