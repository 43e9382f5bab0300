package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/test/testrace"
	"github.com/partstore/partstore/internal/test/testtier"
)

const (
	module = "github.com/partstore/partstore/"
	// progressInterval is how often a run says how far it is.
	progressInterval = 20 * time.Second
	// maxReason limits the message that is recorded for a failure or a skip.
	maxReason = 400
)

var (
	// message matches the first line of what a test logs. The output of a child process is indented further.
	message = regexp.MustCompile(`(?m)^    [\w.-]+\.go:\d+: (.*)$`)
	// logHeading matches the messages with which the harnesses print the logs of nodes after a failure.
	logHeading = regexp.MustCompile(`, from line \d+:$|^machine \d+: `)
	// skipMessage matches the beginnings that tests/lint allows for a skip.
	skipMessage = regexp.MustCompile(`^(SKIPPED: |opt-in: |helper: |` + testtier.SkipPrefix + `|` + testrace.SkipPrefix + `)`)
)

// event is a line of "go test -json".
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

// reader follows one run of "go test -json".
type reader struct {
	out     io.Writer
	skips   skipList
	verbose bool

	// running has the output of the tests that have not finished. A package has an entry with an empty name.
	running        map[testID]*strings.Builder
	results        []result
	counts         map[outcome]int
	failedPackages int
	// testedPackages counts those that passed, unless -run matched none of their tests or subtests.
	testedPackages int
}

func newReader(out io.Writer, skips skipList, verbose bool) *reader {
	return &reader{out: out, skips: skips, verbose: verbose, running: map[testID]*strings.Builder{}, counts: map[outcome]int{}}
}

func (r *reader) read(in io.Reader) error {
	lines := make(chan string)
	var errInput error
	go func() {
		defer close(lines)
		for input := bufio.NewReader(in); errInput == nil; {
			var line string
			line, errInput = input.ReadString('\n')
			lines <- line
		}
	}()
	began := time.Now()
	progress := time.NewTicker(progressInterval)
	defer progress.Stop()
	for {
		select {
		case <-progress.C:
			r.printProgress(time.Since(began))
		case line, more := <-lines:
			if more {
				r.handle(line)
				continue
			}
			if errInput != io.EOF {
				return errInput
			}
			return r.finish()
		}
	}
}

func (r *reader) printProgress(elapsed time.Duration) {
	var packages []string
	for _, id := range r.unfinished() {
		if id.name != "" && !slices.Contains(packages, id.dir) {
			packages = append(packages, id.dir)
		}
	}
	activity := "compiling"
	if len(packages) > 0 {
		activity = "testing " + strings.Join(packages, ", ")
	}
	fmt.Fprintf(r.out, "... %s: %d tests and subtests have passed; %s\n", elapsed.Round(time.Second), r.counts[passed], activity)
}

func (r *reader) unfinished() []testID {
	return slices.SortedFunc(maps.Keys(r.running), testID.compare)
}

func (r *reader) handle(line string) {
	var e event
	if json.Unmarshal([]byte(line), &e) != nil || e.Action == "" {
		fmt.Fprint(r.out, line)
		return
	}
	id := testID{strings.TrimPrefix(e.Package, module), e.Test}
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.out, e.Output)
	case "start", "run":
		r.running[id] = new(strings.Builder)
	case "output":
		r.collect(id, e.Output)
	case "pass", "fail", "skip":
		if id.name == "" {
			r.endPackage(id, e.Action)
		} else {
			r.endTest(id, e)
		}
	}
}

func (r *reader) collect(id testID, text string) {
	if r.verbose || strings.Contains(text, ": NOTE: ") {
		fmt.Fprint(r.out, text)
	}
	output := r.running[id]
	if output == nil { // a panic is attributed to the last test, which may have finished
		output = r.running[testID{dir: id.dir}]
	}
	if output != nil && !strings.HasPrefix(text, "=== ") {
		output.WriteString(text)
	}
}

// take ends a test or a package, and returns its output.
func (r *reader) take(id testID) string {
	output := r.running[id]
	delete(r.running, id)
	if output == nil {
		return ""
	}
	return output.String()
}

// show prints collected output, unless it was printed as it came.
func (r *reader) show(output string) {
	if !r.verbose {
		fmt.Fprint(r.out, output)
	}
}

func (r *reader) record(id testID, o outcome, seconds float64, reason string) {
	r.counts[o]++
	r.results = append(r.results, result{id.dir, id.name, o, seconds, reason[:min(len(reason), maxReason)]})
}

func (r *reader) endTest(id testID, e event) {
	output := r.take(id)
	switch e.Action {
	case "pass":
		r.record(id, passed, e.Elapsed, "")
	case "fail":
		r.show(output)
		r.record(id, failed, e.Elapsed, lastMessage(output, func(text string) bool { return !logHeading.MatchString(text) }))
	case "skip":
		r.judgeSkip(id, output)
	}
}

func (r *reader) judgeSkip(id testID, output string) {
	reason := lastMessage(output, skipMessage.MatchString)
	switch {
	case strings.HasPrefix(reason, testtier.SoakSkipPrefix):
		r.record(id, inSoak, 0, "")
	case strings.HasPrefix(reason, testtier.SkipPrefix), strings.HasPrefix(reason, testrace.SkipPrefix):
		r.record(id, deferred, 0, "")
	case r.skips.allows(id, reason):
		r.record(id, skipped, 0, reason)
	default:
		r.show(output)
		fmt.Fprintf(r.out, "--- FAIL: %s was skipped, and %s does not list it with this reason\n", id, skipListPath)
		r.record(id, failed, 0, "skipped, and not listed: "+reason)
	}
}

// lastMessage returns the last message in the output of a test that wanted accepts.
func lastMessage(output string, wanted func(string) bool) string {
	for _, match := range slices.Backward(message.FindAllStringSubmatch(output, -1)) {
		if wanted(match[1]) {
			return match[1]
		}
	}
	return ""
}

func (r *reader) endPackage(pkg testID, action string) {
	for _, id := range r.unfinished() {
		if id.dir != pkg.dir || id.name == "" {
			continue
		}
		output := r.take(id)
		if action == "fail" { // otherwise it is a benchmark, which has no result
			r.show(output)
			r.record(id, failed, 0, "did not finish")
		}
	}
	output := r.take(pkg)
	summary := output[strings.LastIndexByte(strings.TrimSuffix(output, "\n"), '\n')+1:]
	switch {
	case action == "fail":
		r.failedPackages++
		r.show(output)
	case action == "pass" && !strings.Contains(summary, "[no tests to run]"):
		r.testedPackages++
		r.show(summary)
	}
}

func (r *reader) finish() error {
	for _, id := range r.unfinished() {
		if id.name == "" {
			r.endPackage(id, "fail")
		}
	}
	r.listFailures()
	switch {
	case r.counts[failed] > 0 || r.failedPackages > 0:
		return fmt.Errorf("%d tests and subtests failed or were skipped, and %d packages failed", r.counts[failed], r.failedPackages)
	case r.testedPackages == 0 || r.counts[passed]+r.counts[skipped] == 0:
		return errors.New("no test ran")
	}
	return nil
}

// listFailures repeats the message of each failure. The logs of nodes would otherwise hide it from whoever sees only the
// end of the output.
func (r *reader) listFailures() {
	for _, res := range r.results {
		if res.Outcome == failed && res.Reason != "" {
			fmt.Fprintf(r.out, "failed: %s: %s\n", res.id(), res.Reason)
		}
	}
}
