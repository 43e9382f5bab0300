package health

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestACopiedVolumeIsToBeFreed(t *testing.T) {
	for takeover, want := range map[admin.OpenTakeover]string{
		{State: admin.TakeoverCopying}:                       admin.ReasonMigrating,
		{State: admin.TakeoverCopied}:                        admin.ReasonVolumeNotFreed,
		{State: admin.TakeoverVerifying}:                     admin.ReasonVolumeNotFreed,
		{State: admin.TakeoverFreeing}:                       admin.ReasonVolumeNotFreed,
		{State: admin.TakeoverFreeing, NeedsAttention: true}: admin.ReasonMigrationFailing,
	} {
		s := admin.Status{Takeover: takeover}
		Assess(&s)
		var got []string
		for _, r := range s.Reasons {
			if strings.Contains(r.Message, "MinIO") {
				got = append(got, r.Code)
			}
			text := fmt.Sprint(r)
			if r.Code == admin.ReasonVolumeNotFreed && (!strings.Contains(text, "migrate free") || strings.Contains(text, "migrate finish") || strings.Contains(text, "lifecycle")) {
				t.Errorf("%+v: wrong advice: %s", takeover, text)
			}
		}
		if len(got) != 1 || got[0] != want {
			t.Errorf("%+v: findings %v, want %s", takeover, got, want)
		}
	}
}
