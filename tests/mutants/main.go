// Command mutants injects known bugs into the code that keeps data safe, one at a time, and runs the
// tests that should detect them. It prints which test caught each bug and how quickly. It fails if a
// bug is not detected or no longer applies to the code. An argument selects the mutant with that name,
// or a group: chunks, moves, raft, storage, objects or catalog.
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

// group names the section of scripts/slow that runs the mutant.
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
	var escaped []string
	var broken []error
	fmt.Printf("%-52s %-9s %s\n", "mutant", "after", "caught by")
	for _, m := range list {
		begun := time.Now()
		by, err := m.hunt(dir, &begun)
		switch {
		case err != nil:
			by = "DOES NOT BUILD"
			broken = append(broken, fmt.Errorf("%s: %w", m.name, err))
		case by == "":
			by = "SURVIVED"
			escaped = append(escaped, m.name)
		}
		fmt.Printf("%-52s %-9s %s\n", m.name, time.Since(begun).Round(100*time.Millisecond), by)
	}
	if len(escaped) > 0 {
		broken = append(broken, fmt.Errorf("%d survived: %s", len(escaped), strings.Join(escaped, ", ")))
	}
	return errors.Join(broken...)
}

// hunt builds the tests with the mutant in them and runs them. It returns the
// test that failed, or "". The time to build does not count.
func (m mutant) hunt(dir string, begun *time.Time) (string, error) {
	binary := filepath.Join(dir, "mutant.test")
	if err := m.build(dir, binary); err != nil {
		return "", err
	}
	*begun = time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), catchTimeout)
	defer cancel()
	args := []string{"-test.run", "^(" + m.tests + ")$", "-test.timeout", (catchTimeout - 5*time.Second).String(), "-test.failfast"}
	if m.in == "" || m.in == catalog { // the other packages have no tests that explore
		args = append(args, "-for", exploreTime.String())
	}
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Dir = m.testPackage()
	out, err := cmd.CombinedOutput()
	var failed *exec.ExitError
	switch {
	case err == nil, ctx.Err() != nil:
		return "", nil
	case !errors.As(err, &failed):
		return "", err
	}
	return culprit(out), nil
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

func (m mutant) build(dir, binary string) error {
	path, err := filepath.Abs(m.file)
	if err != nil {
		return err
	}
	code, err := m.plant(".")
	if err != nil {
		return err
	}
	changed := filepath.Join(dir, "mutant.go")
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {path: changed}})
	if err != nil {
		return err
	}
	err = errors.Join(
		os.WriteFile(changed, code, 0o600),
		os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600),
	)
	if err != nil {
		return err
	}
	out, err := exec.Command("go", "test", "-vet=off", "-c", "-o", binary, "-overlay", filepath.Join(dir, "overlay.json"), "./"+m.testPackage()).CombinedOutput()
	if err != nil {
		return fmt.Errorf("build: %w\n%s", err, out)
	}
	return nil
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
