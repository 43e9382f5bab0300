package traffic

import "math"

// Times counts durations in steps that grow by a fifth. Unlike quantiles, the counts of
// several nodes can be added up.
type Times []uint32

// The steps are part of the peer protocol and must not change. Step i begins at
// shortest × 2^(i/stepsPerDoubling).
const (
	shortest         = 1.0 / 16384 // seconds
	stepsPerDoubling = 4
	steps            = 24 * stepsPerDoubling // up to 17 minutes
)

// Add counts one duration.
func (t *Times) Add(seconds float64) {
	step := min(int(stepsPerDoubling*math.Log2(max(seconds/shortest, 1))), steps-1)
	t.grow(step + 1)
	(*t)[step]++
}

// Merge adds the counts of others.
func (t *Times) Merge(others Times) {
	t.grow(len(others))
	for step, n := range others {
		(*t)[step] += n
	}
}

func (t *Times) grow(steps int) { *t = append(*t, make(Times, max(0, steps-len(*t)))...) }

// Count is how many durations there are.
func (t Times) Count() (count int64) {
	for _, n := range t {
		count += int64(n)
	}
	return count
}

// Quantile is the duration, to a tenth, that a share of all does not exceed; 0 if there are none.
func (t Times) Quantile(share float64) (seconds float64) {
	left := int64(math.Ceil(share * float64(t.Count())))
	for step, n := range t {
		if left -= int64(n); n > 0 && left <= 0 {
			return shortest * math.Exp2((float64(step)+0.5)/stepsPerDoubling)
		}
	}
	return 0
}
