package view

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/peer/gossip"
	"github.com/partstore/partstore/node/peer/links"
)

func TestTimeoutsTakeADriveOfflineOnlyIfTheyLast(t *testing.T) {
	for name, tc := range map[string]struct {
		reported   layout.Pace
		err        error
		avoidedFor time.Duration
		online     bool
		want       layout.Pace
	}{
		"late once":        {layout.PaceNormal, erasure.ErrSlow, 0, true, layout.PaceSlow},
		"spinning up":      {layout.PaceNormal, context.DeadlineExceeded, 15 * time.Second, true, layout.PaceStalled},
		"blocked":          {layout.PaceNormal, errors.Join(erasure.ErrSlow, links.ErrBlocked), 0, true, layout.PaceStalled},
		"never responds":   {layout.PaceNormal, context.DeadlineExceeded, time.Minute, false, layout.PaceNormal},
		"slow for an hour": {layout.PaceSlow, context.DeadlineExceeded, time.Hour, true, layout.PaceSlow},
	} {
		state, pace := observe(gossip.DriveWritable, tc.reported, tc.err, tc.avoidedFor)
		if (state == gossip.DriveWritable) != tc.online || pace != tc.want {
			t.Errorf("%s: %s with pace %d, want online %t with pace %d", name, state, pace, tc.online, tc.want)
		}
	}
}

func TestAReportExpires(t *testing.T) {
	id := layout.NewDriveID()
	for age, want := range map[time.Duration]layout.Pace{0: layout.PaceStalled, time.Minute: layout.PaceNormal} {
		r := receivedReport{PaceReport{Stalled: []layout.DriveID{id}}, time.Now().Add(-age)}
		if got := r.paceOf(id); got != want {
			t.Errorf("pace after %s = %d, want %d", age, got, want)
		}
	}
}
