package admin

import (
	"fmt"
	"strings"
	"testing"
)

func TestACopiedVolumeIsToBeFreed(t *testing.T) {
	for takeover, want := range map[OpenTakeover]string{
		{State: TakeoverCopying}:                       ReasonMigrating,
		{State: TakeoverCopied}:                        ReasonVolumeNotFreed,
		{State: TakeoverVerifying}:                     ReasonVolumeNotFreed,
		{State: TakeoverFreeing}:                       ReasonVolumeNotFreed,
		{State: TakeoverFreeing, NeedsAttention: true}: ReasonMigrationFailing,
	} {
		s := Status{Takeover: takeover}
		s.Assess()
		var got []string
		for _, r := range s.Reasons {
			if strings.Contains(r.Message, "MinIO") {
				got = append(got, r.Code)
			}
			text := fmt.Sprint(r)
			if r.Code == ReasonVolumeNotFreed && (!strings.Contains(text, "migrate free") || strings.Contains(text, "migrate finish") || strings.Contains(text, "lifecycle")) {
				t.Errorf("%+v: wrong advice: %s", takeover, text)
			}
		}
		if len(got) != 1 || got[0] != want {
			t.Errorf("%+v: findings %v, want %s", takeover, got, want)
		}
	}
}
