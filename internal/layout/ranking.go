package layout

import (
	"cmp"
	"math"
	"slices"
)

// ranking keeps the integers 0 to n-1 sorted by their keys. Each integer has a key, which can change. Integers
// with equal keys are in ascending order. Plan uses rankings to order drives by load.
type ranking struct {
	order []int32
	key   []float64
}

func newRanking(n int, key func(int32) float64) ranking {
	r := ranking{order: make([]int32, n), key: make([]float64, n)}
	for i := range r.order {
		r.order[i], r.key[i] = int32(i), key(int32(i))
	}
	slices.SortFunc(r.order, r.compare)
	return r
}

func (r *ranking) compare(a, b int32) int {
	return cmp.Or(cmp.Compare(r.key[a], r.key[b]), cmp.Compare(a, b))
}

// set changes the key of i and moves i to its new position.
func (r *ranking) set(i int32, key float64) {
	from, _ := slices.BinarySearchFunc(r.order, i, r.compare)
	before := r.key[i] > key
	r.key[i] = key
	if before {
		to, _ := slices.BinarySearchFunc(r.order[:from], i, r.compare)
		copy(r.order[to+1:from+1], r.order[to:from])
		r.order[to] = i
		return
	}
	to, _ := slices.BinarySearchFunc(r.order[from+1:], i, r.compare)
	copy(r.order[from:from+to], r.order[from+1:])
	r.order[from+to] = i
}

// first returns the integer with the lowest key among those that the callback accepts. It ignores integers whose
// key is +Inf, and returns false if no integer qualifies. Among integers with equal keys, seed determines where
// the search starts.
func (r *ranking) first(seed uint64, accept func(int32) bool) (int32, bool) {
	for low := 0; low < len(r.order) && !math.IsInf(r.key[r.order[low]], 1); {
		key := r.key[r.order[low]]
		n, _ := slices.BinarySearchFunc(r.order[low:], key, func(i int32, key float64) int {
			if r.key[i] <= key {
				return -1
			}
			return 1
		})
		same := r.order[low : low+n]
		start := int(seed % uint64(n))
		for k := range same {
			if i := same[(start+k)%n]; accept(i) {
				return i, true
			}
		}
		low += n
	}
	return 0, false
}
