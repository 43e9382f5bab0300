package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// fakes replace the sections of a real script. A section fails while the file bin/break-NAME exists, and waits for another to start
// if bin/meet-NAME names that.
const fakes = `
tally() { if [ "$1" = failed ]; then echo './p ^TestA$/^1\+8$'; else echo "tally $1 $2 with $(($# - 2)) records"; fi; }
go_test() { echo "go test with seed $TEST_SEED in tier $TEST_TIER: $*"; [ ! -e bin/break-test ]; }
step() {
	echo "ran $1"
	echo "+$1" >>bin/events
	[ ! -e "bin/meet-$1" ] || timeout 60 sh -c "until grep -q +$(<"bin/meet-$1") bin/events; do sleep 0.1; done"
	[ ! -e "bin/edit-$1" ] || echo changed >>file
	[ ! -e "bin/break-$1" ]
}
section_setup() { :; }
section_lint() { step lint; }
section_race() { step race; }
section_one() { step one; }
section_two() { step two; }
section_tidy() (
	trap 'sleep 1; touch bin/tidied' EXIT
	step tidy
	[ -e bin/tidied ] || sleep 60
)
section_seeded() { step "seeded-$TEST_SEED" || pin_section seeded; }
section_search() { searched ./p ./q -seeds 3; }
`

// table has a gate of one section, and a slow tier and a soak of two.
const table = `
gate lint alone 100 host 10 10
slow one alone 100 host 10 10
slow two alone 100 host 10 10
soak one alone 100 host 1000 10
soak two alone 100 host 1000 10
`

// newCheckout returns a repository with the real scripts, and the sections of a table.
func newCheckout(t *testing.T, table string) sample {
	t.Helper()
	s := newSample(t, "", "")
	s.write(".gitignore", "/bin\n")
	s.write("bin/keep", "")
	s.write("tests/sections.txt", table)
	names := strings.Fields(`.ci/run scripts/slow scripts/soak
		scripts/lib scripts/lib-results scripts/lib-schedule scripts/lib-sections scripts/lib-soak scripts/lib-tools`)
	lastCommand := regexp.MustCompile(`(?m)^run_(sections|soak) "\$@"$`)
	for _, name := range names {
		text, err := os.ReadFile(filepath.Join("../..", name))
		if err != nil {
			t.Fatal(err)
		}
		s.write(name, lastCommand.ReplaceAllStringFunc(string(text), func(command string) string { return fakes + command }))
	}
	s.write("tests/pinned.txt", "# nothing yet\n")
	s.expect(s.shell("chmod +x .ci/run scripts/slow scripts/soak && git init -q && commit"), true)
	return s
}

func (s sample) shell(script string) verdict {
	const commit = `commit() { echo more >>file; git add -A; git -c user.name=test -c user.email=test@example.com commit -qm test; }; `
	const await = `await() { timeout 60 bash -c "until $1; do sleep 0.1; done"; }; `
	cmd := exec.CommandContext(s.t.Context(), "bash", "-c", commit+await+script)
	cmd.Dir, cmd.Env = s.root, []string{"PATH=" + os.Getenv("PATH"), "GOFLAGS=-trimpath", "OMP_NUM_THREADS=2"} // for nproc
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
	s := newCheckout(t, table)
	s.expectRan(s.shell("scripts/slow --report"), false, "", "not run")
	s.expectRan(s.shell("touch bin/break-one; scripts/slow"), false, "lint one two", "failed: one")
	s.expectRan(s.shell("scripts/slow --report"), false, "", "FAILED")
	s.expectRan(s.shell("rm bin/break-one; scripts/slow"), true, "one", "passed after 1 failed run", "tally check slow with 3 records")
	s.expectRan(s.shell("scripts/slow"), true, "")
	s.expectRan(s.shell("scripts/slow two two"), true, "two")
	s.expectRan(s.shell(".ci/run"), true, "lint", "tally check gate with 1 records")
	s.expectRan(s.shell("commit; scripts/slow"), true, "lint one two")
}

func TestEarlierResultsCountOnlyIfTheirCommitIsNamed(t *testing.T) {
	testtier.Gate(t)
	s := newCheckout(t, table)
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
	s := newCheckout(t, table)
	s.expectRan(s.shell("echo edit >>file; scripts/slow"), true, "lint one two", "not kept", "belongs to no commit")
	s.expect(s.shell("scripts/slow --report"), false, "uncommitted changes")
	s.expectRan(s.shell("git checkout -q file; touch bin/edit-two; scripts/slow"), false, "lint one two", "does not count")
	s.expectRan(s.shell("git checkout -q file; rm bin/edit-two; scripts/slow"), true, "two")
}

func TestTheReportHidesNoRetry(t *testing.T) {
	testtier.Gate(t)
	s := newCheckout(t, table)
	s.expectRan(s.shell("touch bin/{break,edit}-two; scripts/slow"), false, "lint one two", "UNFINISHED")
	retry := s.shell("git checkout -q file; rm bin/*-two; TEST_SEED=7 scripts/slow")
	s.expectRan(retry, true, "two", "passed after 1 unfinished run(s); seed 7")
}

func TestTheGateStartsNothingAfterAFailure(t *testing.T) {
	testtier.Gate(t)
	s := newCheckout(t, table+"gate race alone 100 host 10 10\n")
	s.expectRan(s.shell("touch bin/break-lint; .ci/run"), false, "lint", "failed: lint")
	s.expectRan(s.shell("rm bin/break-lint; .ci/run"), true, "lint race")
}

func TestSectionsOverlapOnlyAsTheTableAllows(t *testing.T) {
	testtier.Gate(t)
	for _, tc := range []struct {
		one, two string
		overlap  bool
	}{
		{"busy 100 own", "busy 100 own", true},
		{"busy 200 own", "busy 100 own", false},
		{"busy 200 own", "waits 100 own", true},
		{"busy 200 docker", "computes 200 host", true},
		{"waits 60 own", "waits 60 own", false},
		{"waits 10 docker", "busy 10 docker", false},
		{"alone 0 own", "waits 0 own", false},
		{"waits 0 own", "alone 0 own", false},
	} {
		t.Run(tc.one+" and "+tc.two, func(t *testing.T) {
			s := newCheckout(t, "slow one "+tc.one+" 10 10\nslow two "+tc.two+" 10 10\n")
			if tc.overlap {
				s.expect(s.shell("echo two >bin/meet-one; echo one >bin/meet-two; scripts/slow one two"), true)
				return
			}
			v := s.shell("scripts/slow one two")
			s.expect(v, true)
			if ended, started := strings.Index(v.output, "--- one passed"), strings.Index(v.output, "--- two started"); started < ended {
				t.Errorf("the sections overlapped:\n%s", v.output)
			}
		})
	}
}

func TestAnOverrunIsReportedButPasses(t *testing.T) {
	testtier.Gate(t)
	s := newCheckout(t, table)
	s.expect(s.shell("scripts/slow | grep OVERRUN"), false)
	s.expect(s.shell("echo passed 10 500 >bin/results/$(git rev-parse HEAD)/slow/two.result; scripts/slow --report"), true,
		"passed; OVERRUN: usually 10 s and 10 s")
}

func TestTheSoakContinuesWithNewSeeds(t *testing.T) {
	testtier.Gate(t)
	s := newCheckout(t, table)
	first := s.shell("scripts/soak -for 1m")
	s.expectRan(first, true, "one", "soak/one")
	s.expectRan(s.shell("commit; touch bin/break-two; scripts/soak -for 1m"), false, "two", "scripts/soak two", "failed: two")
	third := s.shell("scripts/soak -for 1m")
	s.expectRan(third, true, "one")
	if seed := regexp.MustCompile(`seed \d+;`); seed.FindString(first.output) == seed.FindString(third.output) {
		t.Errorf("both rounds have the same seed:\n%s", third.output)
	}
	s.expectRan(s.shell("scripts/soak -for soon"), false, "", "not a time")
}

func TestTheSoakFillsItsTimeWithSectionsThatFit(t *testing.T) {
	testtier.Gate(t)
	s := newCheckout(t, "soak one alone 100 host 1 10\nsoak two alone 100 host 9000 10\n")
	// The second run of the short section ends the soak.
	v := s.shell(`touch bin/events; scripts/soak -for 1h >bin/out &
		await '[ $(grep -c +one bin/events) -ge 2 ]'; kill $!; wait; cat bin/events`)
	if !strings.Contains(v.output, "+one\n+one\n") || strings.Contains(v.output, "+two") {
		t.Errorf("the sections were:\n%s", v.output)
	}
}

func TestAnInterruptedRunCleansUpAndContinues(t *testing.T) {
	testtier.Gate(t)
	s := newCheckout(t, table+"gate tidy alone 100 host 10 10\n")
	s.expect(s.shell("touch bin/events; scripts/slow >bin/out & await 'grep -q +tidy bin/events'; kill $!; wait; [ -e bin/tidied ]"), true)
	s.expectRan(s.shell("scripts/slow"), true, "tidy one two")
}

func TestAFailureOfTheSoakIsPinned(t *testing.T) {
	testtier.Gate(t)
	s := newCheckout(t, "soak search busy 100 host 10 10\nslow pinned busy 100 host 10 10\n")
	s.expect(s.shell("scripts/slow pinned"), true)
	s.expect(s.shell("touch bin/break-test; TEST_SEED=77 scripts/soak search"), false,
		"Repeat this failure with: TEST_SEED=77 scripts/go test ./p -timeout 0 -seeds 3 -run ")
	s.expect(s.shell("scripts/slow pinned"), false, "go test with seed 77 in tier soak", `./p -timeout 0 -seeds 3 -run ^TestA$/^1\+8$`+"\n")
	s.expect(s.shell("rm bin/break-test; scripts/slow pinned"), true, "go test with seed 77")
}

func TestASeededSectionIsPinnedWhole(t *testing.T) {
	testtier.Gate(t)
	s := newCheckout(t, "soak seeded busy 100 host 10 10\nslow pinned busy 100 host 10 10\n")
	s.expectRan(s.shell("touch bin/break-seeded-77; TEST_SEED=77 scripts/soak seeded"), false, "seeded-77")
	s.expectRan(s.shell("scripts/slow pinned"), false, "seeded-77")
	s.expectRan(s.shell("rm bin/break-seeded-77; scripts/slow pinned"), true, "seeded-77")
}
