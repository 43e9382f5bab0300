package health

import (
	"fmt"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

// inRestore reports whether data is missing, and the operator has not accepted that by releasing the hold.
func inRestore(s *admin.Status) bool {
	return s.AwaitingData != nil && (s.Groups.Total == 0 || len(s.Upkeep.RestoreHolds) > 0)
}

func unfinishedRestore(s *admin.Status) string {
	left := s.AwaitingData
	if left == nil {
		return ""
	}
	parts := words.Count(int(left.Parts), "part")
	return fmt.Sprintf("the restore is not finished: %s (%s) must still be copied from a backup",
		parts, units.FormatBytes(left.Bytes)) +
		when(s.Groups.Total == 0, ". Uploads are refused until that begins")
}
