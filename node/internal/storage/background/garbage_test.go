package background

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// While copies of the registry have diverged, a chunk without a record in this node's copy may have a record in
// another copy. No chunk may then be deleted as an orphan.
func TestNoOrphansWhileMetadataIsDiverged(t *testing.T) {
	records := orphanRecords{diverged: func() error { return metadata.ErrOtherHistory }}
	free, err := records.Collectable(t.Context(), []layout.AttemptID{{}})
	if !errors.Is(err, metadata.ErrOtherHistory) || len(free) > 0 {
		t.Errorf("Collectable = %v, %v", free, err)
	}
}
