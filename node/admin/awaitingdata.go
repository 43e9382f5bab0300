package admin

import (
	"fmt"

	"github.com/partstore/partstore/internal/units"
)

// AwaitingData counts the parts of a restored cluster that "partctl backup repair" has not stored yet.
type AwaitingData struct {
	Parts int64 `json:"parts"`
	Bytes int64 `json:"bytes"`
}

// inRestore reports whether data is missing, and the operator has not accepted that by releasing the hold.
func (s *Status) inRestore() bool {
	return s.AwaitingData != nil && (s.Groups.Total == 0 || len(s.Upkeep.RestoreHolds) > 0)
}

func (s *Status) unfinishedRestore() string {
	left := s.AwaitingData
	if left == nil {
		return ""
	}
	parts := count(int(left.Parts), "part")
	return fmt.Sprintf("the restore is not finished: %s (%s) must still be copied from a backup",
		parts, units.FormatBytes(left.Bytes)) +
		when(s.Groups.Total == 0, ". Uploads are refused until that begins")
}
