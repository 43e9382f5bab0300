// Command tally makes sure that "passed" means that every test ran and passed.
//
//	go test -json ... | tally read [-v] [-record FILE]
//	tally check TIER FILE...
//	tally pattern PACKAGE...
//	tally failed FILE
//
// read prints the result of each package and the output of failed tests, and appends all results to a file. It fails if
// a test fails, if no test ran, or if a test is skipped for a reason that tests/skips.txt does not list.
//
// check compares such files with the tests in the source. It fails if a test of the tier has not passed.
//
// pattern prints a value for -run that selects the slow tests of packages.
//
// failed prints the package of each failed test in a file, and a value for -run that selects only that test.
//
// Run it in the root of the repository.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/partstore/partstore/internal/test/testtier"
)

var errUsage = errors.New("usage: tally read [-v] [-record FILE] | check TIER FILE... | pattern PACKAGE... | failed FILE")

func main() {
	// An interrupted test prints what it was waiting for. That must be read to its end.
	signal.Ignore(syscall.SIGQUIT)
	if err := run(".", os.Args[1:], os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "tally:", err)
		os.Exit(1)
	}
}

func run(root string, args []string, in io.Reader, out io.Writer) error {
	switch {
	case len(args) >= 1 && args[0] == "read":
		return runRead(root, args[1:], in, out)
	case len(args) >= 2 && args[0] == "check":
		return runCheck(root, args[1], args[2:], out)
	case len(args) >= 2 && args[0] == "pattern":
		return runPattern(root, args[1:], out)
	case len(args) == 2 && args[0] == "failed":
		return runFailed(args[1], out)
	}
	return errUsage
}

func runRead(root string, args []string, in io.Reader, out io.Writer) error {
	flags := flag.NewFlagSet("read", flag.ContinueOnError)
	verbose := flags.Bool("v", false, "print the output of all tests")
	record := flags.String("record", "", "append the results to this `file`")
	if err := flags.Parse(args); err != nil {
		return err
	}
	skips, err := readSkipList(root)
	if err != nil {
		return err
	}
	r := newReader(out, skips, *verbose)
	err = r.read(in)
	if *record != "" {
		err = errors.Join(err, appendResults(*record, r.results))
	}
	return err
}

func runCheck(root, tierName string, files []string, out io.Writer) error {
	tier, err := testtier.Parse(tierName)
	if err != nil {
		return err
	}
	tests, err := findTests(root)
	if err != nil {
		return err
	}
	skips, err := readSkipList(root)
	if err != nil {
		return err
	}
	if err := skips.validate(root); err != nil {
		return err
	}
	results, err := readResults(files)
	if err != nil {
		return err
	}
	return check(out, tier, tests, results)
}

func runPattern(root string, packages []string, out io.Writer) error {
	tests, err := findTests(root)
	if err != nil {
		return err
	}
	var names []string
	for id, tier := range tests {
		if tier == testtier.SlowTier && slices.Contains(packages, "./"+id.dir) {
			names = append(names, regexp.QuoteMeta(id.name))
		}
	}
	if len(names) == 0 {
		return fmt.Errorf("there are no slow tests in %s", strings.Join(packages, " "))
	}
	slices.Sort(names)
	fmt.Fprintf(out, "^(%s)$\n", strings.Join(names, "|"))
	return nil
}

// runFailed leaves out a test that has a failed subtest.
func runFailed(file string, out io.Writer) error {
	results, err := readResults([]string{file})
	if err != nil {
		return err
	}
	failures := slices.DeleteFunc(results, func(r result) bool { return r.Outcome != failed })
	for _, r := range failures {
		if !slices.ContainsFunc(failures, func(sub result) bool { return sub.Dir == r.Dir && strings.HasPrefix(sub.Test, r.Test+"/") }) {
			fmt.Fprintf(out, "./%s ^%s$\n", r.Dir, strings.ReplaceAll(regexp.QuoteMeta(r.Test), "/", "$/^"))
		}
	}
	return nil
}
