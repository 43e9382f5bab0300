package background

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// What no record names here may have one in another history.
func TestNothingIsAnOrphanWhileHistoriesDiffer(t *testing.T) {
	records := orphanRecords{split: func() error { return metadata.ErrOtherHistory }}
	free, err := records.Collectable(t.Context(), []layout.AttemptID{{}})
	if !errors.Is(err, metadata.ErrOtherHistory) || len(free) > 0 {
		t.Errorf("Collectable = %v, %v", free, err)
	}
}
