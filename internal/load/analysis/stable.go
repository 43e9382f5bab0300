package analysis

import (
	"math"

	"github.com/partstore/partstore/internal/load/report"
)

const (
	stableBlocks = 5
	student      = 2.776 // t for 95 % and so many samples
)

// Stable reports whether the last five blocks tell rate and median latency to within a
// share, at 95 %. The first block is warm-up and never one of them.
func Stable(t report.Timeline, within float64) bool {
	for _, figure := range []string{"rate", "p50"} {
		values := blocks(t, report.All, figure, Block)
		if len(values) <= stableBlocks {
			return false
		}
		values = values[len(values)-stableBlocks:]
		m, squares := mean(values), 0.0
		for _, v := range values {
			squares += (v - m) * (v - m)
		}
		if student*math.Sqrt(squares/(stableBlocks-1)/stableBlocks) >= within*m {
			return false
		}
	}
	return true
}
