package testlong

import (
	"flag"
	"testing"
)

type skipRecorder struct {
	testing.TB
	skipped bool
}

func (r *skipRecorder) Skip(...any) { r.skipped = true }

func TestOnlyAPlainRunSkips(t *testing.T) {
	run := flag.Lookup("test.run").Value
	defer run.Set(run.String())
	for pattern, want := range map[string]bool{"": true, ".": false, "PowerLoss": false} {
		if err := run.Set(pattern); err != nil {
			t.Fatal(err)
		}
		test := &skipRecorder{TB: t}
		SkipUnlessSelected(test)
		if test.skipped != want {
			t.Errorf("with -run %q, skipped is %t, want %t", pattern, test.skipped, want)
		}
	}
}
