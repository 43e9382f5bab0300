package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// runner is a script like .ci/run. A section fails while the file bin/break-NAME exists.
const runner = `#!/usr/bin/env bash
set -euo pipefail
source "$(dirname "$0")/../scripts/lib-sections"
tier=TIER sections=(SECTIONS) section_limit=600
tally() { echo "tally $1 $2 with $(($# - 2)) records"; }
step() { echo "ran $1"; [ ! -e "bin/edit-$1" ] || echo changed >>file; [ ! -e "bin/break-$1" ]; }
section_setup() { :; }
section_lint() { step lint; }
section_one() { step one; }
section_two() { step two; }
run_sections "$@"
`

// newCheckout returns a repository with the real libraries of the scripts, a gate of one section and a slow tier of two.
func newCheckout(t *testing.T) sample {
	t.Helper()
	s := newSample(t, "", "")
	s.write(".gitignore", "/bin\n")
	s.write("bin/keep", "")
	s.write(".ci/run", strings.NewReplacer("TIER", "gate", "SECTIONS", "lint").Replace(runner))
	s.write("scripts/slow", strings.NewReplacer("TIER", "slow", "SECTIONS", "one two").Replace(runner))
	for _, name := range []string{"scripts/lib", "scripts/lib-sections", "scripts/lib-results"} {
		text, err := os.ReadFile(filepath.Join("../..", name))
		if err != nil {
			t.Fatal(err)
		}
		s.write(name, string(text))
	}
	s.expect(s.shell("chmod +x .ci/run scripts/slow && git init -q && commit"), true)
	return s
}

func (s sample) shell(script string) verdict {
	const commit = `commit() { echo more >>file; git add -A; git -c user.name=test -c user.email=test@example.com commit -qm test; }; `
	cmd := exec.CommandContext(s.t.Context(), "bash", "-c", commit+script)
	cmd.Dir, cmd.Env = s.root, []string{"PATH=" + os.Getenv("PATH"), "GOFLAGS=-trimpath"}
	out, err := cmd.CombinedOutput()
	return verdict{string(out), err == nil}
}

// expectRan checks which sections a command ran.
func (s sample) expectRan(v verdict, ok bool, want string, texts ...string) {
	s.t.Helper()
	s.expect(v, ok, texts...)
	var ran []string
	for line := range strings.Lines(v.output) {
		if name, found := strings.CutPrefix(strings.TrimSpace(line), "ran "); found {
			ran = append(ran, name)
		}
	}
	if got := strings.Join(ran, " "); got != want {
		s.t.Errorf("ran %q, want %q:\n%s", got, want, v.output)
	}
}

func TestASlowRunContinuesOnItsCommit(t *testing.T) {
	testtier.Gate(t)
	s := newCheckout(t)
	s.expectRan(s.shell("scripts/slow --report"), false, "", "not run")
	s.expectRan(s.shell("touch bin/break-one; scripts/slow"), false, "lint one two", "failed: one")
	s.expectRan(s.shell("scripts/slow --report"), false, "", "FAILED")
	s.expectRan(s.shell("rm bin/break-one; scripts/slow"), true, "one", "passed after 1 failed run", "tally check slow with 3 records")
	s.expectRan(s.shell("scripts/slow"), true, "")
	s.expectRan(s.shell("scripts/slow two"), true, "two")
	s.expectRan(s.shell(".ci/run"), true, "lint", "tally check gate with 1 records")
	s.expectRan(s.shell("commit; scripts/slow"), true, "lint one two")
}

func TestEarlierResultsCountOnlyIfTheirCommitIsNamed(t *testing.T) {
	testtier.Gate(t)
	s := newCheckout(t)
	s.expectRan(s.shell("scripts/slow && commit && scripts/slow two"), true, "lint one two two")
	s.expect(s.shell("scripts/slow --report"), false, "not run")
	old, current := s.shell("git rev-parse HEAD~").output[:8], s.shell("git rev-parse HEAD").output[:8]
	report := s.shell("set -o pipefail; scripts/slow --report HEAD~ | tr -s ' '")
	s.expect(report, true, "slow/one "+old, "slow/two "+current)
	s.expect(s.shell("touch bin/break-two; scripts/slow two; scripts/slow --report HEAD~"), false, "FAILED")
	s.expect(s.shell("touch bin/edit-two; scripts/slow two; git checkout -q file; scripts/slow --report HEAD~"), false, "UNFINISHED")
	s.expect(s.shell("git checkout -q HEAD~; scripts/slow --report "+current), false, "not an earlier commit")
}

func TestResultsOfAChangedCheckoutAreNotKept(t *testing.T) {
	testtier.Gate(t)
	s := newCheckout(t)
	s.expectRan(s.shell("echo edit >>file; scripts/slow"), true, "lint one two", "not kept")
	s.expect(s.shell("scripts/slow --report"), false, "uncommitted changes")
	s.expectRan(s.shell("git checkout -q file; touch bin/edit-two; scripts/slow"), false, "lint one two", "does not count")
	s.expectRan(s.shell("git checkout -q file; rm bin/edit-two; scripts/slow"), true, "two")
}
