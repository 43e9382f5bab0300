package admin

import (
	"slices"
	"strings"
	"testing"
)

func TestInactiveSettingsAreReported(t *testing.T) {
	s := Status{InactiveSettings: InactiveSettings{Count: 3, First: []InactiveSetting{{"photos", "mirror"}}}}
	s.Assess()
	i := slices.IndexFunc(s.Reasons, func(r Reason) bool { return r.Code == ReasonSettingsInactive })
	if i < 0 || !strings.HasSuffix(s.Reasons[i].Message, `mirror of "photos" and 2 other settings`) {
		t.Errorf("findings: %+v", s.Reasons)
	}
}
