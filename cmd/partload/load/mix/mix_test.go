package mix

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

func TestAWorkloadFile(t *testing.T) {
	m, err := Parse([]byte(`
clients: 64
rate: {from: 50/s, to: 400/s, over: 5m}
keys: {count: 100000, hot: 1.1}
nodes: sticky
mix:
- {do: upload, weight: 3, size: 64MiB-512MiB, part: 16MiB, parallel: 4}
- {do: get}`))
	if err != nil || m.Clients != 64 || m.Rate != (Rate{50, 400, 5 * time.Minute}) || m.Steps[0].Size[0] != (Span{64 << 20, 512 << 20, 1}) || m.Steps[1].Weight != 1 {
		t.Errorf("%+v, %v", m, err)
	}
	for text, want := range map[string]string{
		"": "at least one step", "mix: [{do: get}]": "expected a size", "mix: [{do: put}]": "needs a size", "mix: [{do: eat}]": `"eat"`,
		"\nmix: [{do: put, size: 1MB}]": "line 2", "mix: [{do: put, size: 2-1}]": "smaller", "mixx: []": "mixx", "rate: {from: 1}": "over",
		"mix: [{do: put, size: 1, part: 1}]": "for upload", "{keys: {count: 0}, mix: [{do: put, size: 1}]}": "count 0",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Parse(%q) = %v, want %q", text, err, want)
		}
	}
}

func TestArrivalsFollowTheRate(t *testing.T) {
	for text, due := range map[string]map[int64]float64{
		"30/m": {0: 0, 3: 6}, "0-100:10s": {0: 0, 125: 5, 500: 10, 600: 11}, "100/s-20/s:10s": {400: 5, 620: 11},
	} {
		r, err := ParseRate(text)
		for n, want := range due {
			if got := r.Due(n).Seconds(); err != nil || math.Abs(got-want) > 1e-6 {
				t.Errorf("%s: arrival %d at %v s, %v; want %v", text, n, got, err, want)
			}
		}
	}
}

func TestHotKeys(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for hot, want := range map[float64]float64{0: 0.01, 1: 0.35, 2: 0.91} {
		share := 0.0
		for range 10_000 {
			if (Keys{Hot: hot}).Pick(rng, 1000) < 10 {
				share += 1e-4
			}
		}
		if math.Abs(share-want) > 0.02 {
			t.Errorf("hot %v: ten of 1000 keys get %.2f, want %v", hot, share, want)
		}
	}
}
