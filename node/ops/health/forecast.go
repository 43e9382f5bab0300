package health

import "github.com/partstore/partstore/node/admin"

// daysToFill is nil if usage does not grow, or if the history does not support the result.
func daysToFill(g admin.Growth, freeBytes int64) *float64 {
	if g.BytesPerDay <= 0 {
		return nil
	}
	if days := float64(freeBytes) / float64(g.BytesPerDay); g.Supports(days) {
		return &days
	}
	return nil
}
