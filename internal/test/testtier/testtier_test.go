package testtier

import (
	"flag"
	"testing"
)

type skipRecorder struct {
	testing.TB
	skipped bool
}

func (r *skipRecorder) Skipf(string, ...any) { r.skipped = true }

func runs(t *testing.T, declare func(testing.TB)) bool {
	test := &skipRecorder{TB: t}
	declare(test)
	return !test.skipped
}

func TestTheSelectedTierRuns(t *testing.T) {
	run := flag.Lookup("test.run").Value
	defer run.Set(run.String())
	for _, tc := range []struct {
		tier, pattern    string
		gate, slow, soak bool
	}{
		{"", "", false, false, false},
		{"", "PowerLoss", true, true, true},
		{"quick", "PowerLoss", false, false, false},
		{"gate", "", true, false, false},
		{"gate", "PowerLoss", true, false, false},
		{"slow", "", true, true, false},
		{"soak", "", true, true, true},
	} {
		t.Setenv("TEST_TIER", tc.tier)
		if err := run.Set(tc.pattern); err != nil {
			t.Fatal(err)
		}
		gate, slow, soak := runs(t, Gate), runs(t, Slow), runs(t, Soak)
		if gate != tc.gate || slow != tc.slow || soak != tc.soak || Full() != tc.slow {
			t.Errorf("%+v: gate tests run: %t, slow tests: %t, soak tests: %t, at full size: %t", tc, gate, slow, soak, Full())
		}
	}
}

func TestAnUnknownTierIsRefused(t *testing.T) {
	t.Setenv("TEST_TIER", "all")
	defer func() {
		if recover() == nil {
			t.Error("the tier was accepted")
		}
	}()
	runs(t, Gate)
}
