package analysis

import (
	"math"

	"github.com/partstore/partstore/cmd/partload/load/report"
)

const (
	stableBlocks = 5
	student      = 2.776 // Student's t for 95% confidence with this number of samples
)

// Stable reports whether the last five blocks determine the rate and the median latency within the given relative
// error, with 95% confidence. The first block is warm-up and is never used.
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
