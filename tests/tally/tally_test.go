package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// sample is a small module, whose tests the real go command runs.
type sample struct {
	t    *testing.T
	root string
}

// newSample creates a module with the real testtier, and the given tests in the package p.
func newSample(t *testing.T, tests, skips string) sample {
	t.Helper()
	t.Parallel()
	tiers, err := os.ReadFile("../../internal/test/testtier/testtier.go")
	if err != nil {
		t.Fatal(err)
	}
	s := sample{t, t.TempDir()}
	s.write("go.mod", "module "+strings.TrimSuffix(module, "/")+"\ngo 1.27\n")
	s.write("testtier/testtier.go", string(tiers))
	s.write(skipListPath, skips)
	s.write("p/p_test.go", `package p
		import ("os"; "testing"; "`+module+`testtier")
		var _, _ = os.Exit, testtier.Full
		func TestPasses(t *testing.T) { t.Log("chatter") }
		`+tests)
	return s
}

func (s sample) write(name, text string) {
	s.t.Helper()
	path := filepath.Join(s.root, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// verdict is what a command printed, and whether it succeeded.
type verdict struct {
	output string
	ok     bool
}

func (s sample) tally(input []byte, args ...string) verdict {
	var out strings.Builder
	if err := run(s.root, args, bytes.NewReader(input), &out); err != nil {
		return verdict{out.String() + err.Error(), false}
	}
	return verdict{out.String(), true}
}

func (s sample) test(tier string, flags ...string) verdict {
	cmd := exec.CommandContext(s.t.Context(), "go", append([]string{"test", "-json", "-vet=off", "./..."}, flags...)...)
	cmd.Dir, cmd.Env = s.root, append(os.Environ(), "TEST_TIER="+tier)
	events, _ := cmd.Output() // tally must see a failure without the exit status
	return s.tally(events, "read", "-record", filepath.Join(s.root, "record"))
}

func (s sample) check(tier string) verdict {
	return s.tally(nil, "check", tier, filepath.Join(s.root, "record"))
}

func (s sample) expect(v verdict, ok bool, texts ...string) {
	s.t.Helper()
	if v.ok != ok {
		s.t.Errorf("success is %t, want %t:\n%s", v.ok, ok, v.output)
	}
	for _, text := range texts {
		if !strings.Contains(v.output, text) {
			s.t.Errorf("the output lacks %q:\n%s", text, v.output)
		}
	}
}

func TestOnlyAListedSkipPasses(t *testing.T) {
	testtier.Gate(t)
	const tests = `func TestA(t *testing.T) {
		t.Run("b", func(t *testing.T) { t.Cleanup(func() { t.Log("later") }); t.Skip("SKIPPED: no root here") })
	}`
	for skips, ok := range map[string]bool{
		"p TestA/b SKIPPED: no root":   true,
		"p TestA/* SKIPPED: no root":   true,
		"# nothing":                    false,
		"p TestA/b SKIPPED: no strace": false,
		"p TestA SKIPPED: no root":     false,
		"q TestA/b SKIPPED: no root":   false,
	} {
		t.Run(skips, func(t *testing.T) {
			s := newSample(t, tests, skips)
			s.expect(s.test("gate"), ok)
			if ok {
				s.expect(s.check("gate"), true, "skipped: p TestA/b: SKIPPED: no root here", "subtests: 0 passed, 0 failed, 1 skipped")
			} else {
				s.expect(s.check("gate"), false)
			}
		})
	}
}

// A section can consist of one test that another distribution cannot run.
func TestARunOfOnlyListedSkipsPasses(t *testing.T) {
	testtier.Gate(t)
	s := newSample(t, `func TestA(t *testing.T) { t.Skip("SKIPPED: not on Debian") }`, "p TestA SKIPPED: not on Debian")
	s.expect(s.test("gate", "-run=TestA"), true)
}

func TestTheListNeedsReasonsAndRealTests(t *testing.T) {
	testtier.Gate(t)
	s := newSample(t, "", "p TestRenamed SKIPPED: no root")
	s.expect(s.test("quick"), true)
	s.expect(s.check("quick"), false, "p TestRenamed, which does not exist")
	s.write(skipListPath, "p TestPasses SKIPPED:")
	s.expect(s.check("quick"), false, "skips.txt:1")
}

func TestEachTierNeedsAllItsTests(t *testing.T) {
	testtier.Gate(t)
	s := newSample(t, `
		func TestGate(t *testing.T) { testtier.Gate(t); t.Run("long", func(t *testing.T) { testtier.Slow(t) }) }
		func TestSlow(t *testing.T) { testtier.Slow(t) }
		func FuzzIt(f *testing.F) { f.Fuzz(func(*testing.T, int) {}) }
		func Example() {
			// Output:
		}
		func Example_compiled() {}`, "")
	s.expect(s.test("quick", "-skip", "Fuzz|Example"), true)
	s.expect(s.check("quick"), false, "not run: p FuzzIt\n", "not run: p Example\n", "2 did not run")
	s.expect(s.test("quick"), true)
	s.expect(s.check("quick"), true, "\ntests: 3 passed, 0 failed, 0 skipped")
	s.expect(s.check("gate"), false, "not run: p TestGate\n", "1 did not run")
	s.expect(s.test("gate"), true)
	s.expect(s.check("gate"), true)

	pattern := s.tally(nil, "pattern", "./p")
	s.expect(pattern, true, "^(TestSlow)$")
	s.expect(s.test("slow", "-run", strings.TrimSpace(pattern.output)), true)
	s.expect(s.check("slow"), false, "not run: p TestGate/long\n", "1 did not run")
	s.expect(s.test("slow"), true)
	s.expect(s.check("slow"), true, "\ntests: 5 passed")

	s.write("nested/go.mod", "module nested\n")
	s.write("nested/n_test.go", "package nested\nimport \"testing\"\nfunc TestNested(*testing.T) {}\n")
	s.expect(s.check("gate"), true)
	s.write("nested/program/go.mod", "module program\n")
	s.write("nested/program/p_test.go", "package program\nimport \"testing\"\nfunc TestChild(*testing.T) {}\n")
	s.expect(s.check("slow"), false, "not run: nested TestNested\n", "1 did not run")
}

func TestAReleaseRunListsWhatItLeavesToTheSoak(t *testing.T) {
	testtier.Gate(t)
	s := newSample(t, `
		func TestWhole(t *testing.T) { testtier.Soak(t) }
		func TestShapes(t *testing.T) {
			t.Run("small", func(t *testing.T) { testtier.Slow(t) })
			t.Run("large", func(t *testing.T) { testtier.Soak(t); testtier.Slow(t) })
		}`, "")
	s.expect(s.test("gate", "-skip", "Whole"), true)
	s.expect(s.check("slow"), false, "not run: p TestShapes/small\n", "1 did not run")
	s.expect(s.test("slow", "-skip", "Whole"), true)
	s.expect(s.check("slow"), true, "in the soak: p TestWhole\n", "in the soak: p TestShapes: 1 subtests\n",
		"\ntests: 2 passed, 0 failed, 0 skipped, 1 in the soak", "subtests: 1 passed, 0 failed, 0 skipped, 1 in the soak")
}

func TestTheCommandOfAFailureSelectsOnlyIt(t *testing.T) {
	testtier.Gate(t)
	s := newSample(t, `func TestA(t *testing.T) {
		t.Run("1+8 (a)", func(t *testing.T) { t.Fail() })
		t.Run("1+8 (a) too", func(t *testing.T) { t.Log("the other") })
	}`, "")
	s.expect(s.test("gate"), false)
	selection := strings.Fields(s.tally(nil, "failed", filepath.Join(s.root, "record")).output)
	if len(selection) != 2 || selection[0] != "./p" {
		t.Fatalf("got %q", selection)
	}
	s.write("record", "")
	s.expect(s.test("gate", "-run", selection[1]), false)
	s.expect(s.check("gate"), false, "subtests: 0 passed, 1 failed")
}

func TestARemovedTestIsNotMissed(t *testing.T) {
	testtier.Gate(t)
	s := newSample(t, "func TestRemoved(t *testing.T) { testtier.Slow(t) }", "")
	s.expect(s.test("gate"), true)
	s.write("p/p_test.go", "package p\nimport \"testing\"\nfunc TestPasses(*testing.T) {}\n")
	s.expect(s.check("slow"), true)
}

func TestATestMainThatRunsNothingIsFound(t *testing.T) {
	testtier.Gate(t)
	s := newSample(t, "", "")
	s.write("q/q_test.go", "package q\nimport \"testing\"\nfunc TestMain(*testing.M) {}\nfunc TestHidden(*testing.T) {}\n")
	s.expect(s.test("quick"), true)
	s.expect(s.check("quick"), false, "not run: q TestHidden\n")
}

func TestEveryFailureIsShown(t *testing.T) {
	testtier.Gate(t)
	for name, tc := range map[string]struct{ tests, flag, want string }{
		"error":         {`func TestA(t *testing.T) { t.Error("wrong byte") }`, "-count=1", "wrong byte"},
		"panic":         {`func TestA(t *testing.T) { go panic("boom"); select {} }`, "-count=1", "panic: boom"},
		"timeout":       {`func TestA(t *testing.T) { t.Log("waiting"); select {} }`, "-timeout=1s", "waiting"},
		"exit":          {`func TestMain(m *testing.M) { m.Run(); println("leak"); os.Exit(1) }`, "-count=1", "leak"},
		"compile error": {`func TestA(t *testing.T) { nothing() }`, "-count=1", "undefined: nothing"},
		"no test":       {"", "-run=TestRenamed", "no test ran"},
		"no subtest":    {`func TestA(t *testing.T) { t.Run("b", func(*testing.T) {}) }`, "-run=TestA/c", "no test ran"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSample(t, tc.tests, "")
			v := s.test("quick", tc.flag)
			s.expect(v, false, tc.want)
			if strings.Contains(v.output, "chatter") {
				t.Errorf("the output of a passed test is shown:\n%s", v.output)
			}
		})
	}
}

func TestTheMessageOfAFailureFollowsItsLogs(t *testing.T) {
	testtier.Gate(t)
	s := newSample(t, `func TestA(t *testing.T) { t.Error("wrong byte"); t.Log("node1.log, from line 1:\nshutting down") }`, "")
	v := s.test("quick")
	_, v.output, _ = strings.Cut(v.output, "shutting down")
	s.expect(v, false, "failed: p TestA: wrong byte\n")
}

func TestAFailureCountsAlthoughTheTestPassedToo(t *testing.T) {
	testtier.Gate(t)
	s := newSample(t, `var runs int
		func TestFlaky(t *testing.T) { if runs++; runs == 2 { t.Error("second run") } }`, "")
	s.expect(s.test("quick", "-count=3"), false)
	s.expect(s.check("quick"), false, "failed:  p TestFlaky: second run")
}

func TestOutputThatEndsEarlyIsAFailure(t *testing.T) {
	testtier.Gate(t)
	s := newSample(t, "", "")
	s.expect(s.tally([]byte(`{"Action":"start","Package":"p"}
{"Action":"run","Package":"p","Test":"TestPasses"}
{"Action":"pass","Package":"p","Test":"TestPasses"}
`), "read"), false, "1 packages failed")
}
