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
		tier, pattern string
		gate, slow    bool
	}{
		{"", "", false, false},
		{"", "PowerLoss", true, true},
		{"quick", "PowerLoss", false, false},
		{"gate", "", true, false},
		{"gate", "PowerLoss", true, false},
		{"slow", "", true, true},
	} {
		t.Setenv("TEST_TIER", tc.tier)
		if err := run.Set(tc.pattern); err != nil {
			t.Fatal(err)
		}
		if gate, slow := runs(t, Gate), runs(t, Slow); gate != tc.gate || slow != tc.slow || Full() != tc.slow {
			t.Errorf("%+v: gate tests run: %t, slow tests run: %t, at full size: %t", tc, gate, slow, Full())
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
