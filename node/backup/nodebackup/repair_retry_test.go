package nodebackup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/node/admin"
)

func TestARepairSaysWhyItWaits(t *testing.T) {
	var shown string
	r := &repairRun{RepairOptions: RepairOptions{RetryFor: time.Minute, Progress: func(s Status) { shown = s.Stage }}}
	r.connected.Store(true)
	tries := 0
	err := r.retry(t.Context(), func() error {
		if tries++; tries == 1 {
			return fmt.Errorf("%w: no quorum", admin.ErrUnavailable)
		}
		return nil
	})
	if err != nil || !strings.Contains(shown, "no quorum") {
		t.Errorf("it showed %q, and ended with %v", shown, err)
	}
}

func TestARepairCountsPartsWhoseResponseWasLost(t *testing.T) {
	r := &repairRun{RepairOptions: RepairOptions{Progress: func(Status) {}}}
	_, err := r.settle(t.Context(), make([]backuppart.Ref, 2), []admin.PartResult{{Outcome: admin.PartUnneeded}, {Outcome: admin.PartStored}})
	if err != nil || r.result.StoredParts != 1 || r.result.UnneededParts != 1 {
		t.Errorf("%+v, %v", r.result, err)
	}
}
