package health

import (
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestInactiveSettingsAreReported(t *testing.T) {
	first := []admin.InactiveSetting{{Bucket: "photos", Setting: "mirror"}}
	s := admin.Status{InactiveSettings: admin.InactiveSettings{Count: 3, First: first}}
	Assess(&s)
	i := slices.IndexFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonSettingsInactive })
	if i < 0 || !strings.HasSuffix(s.Reasons[i].Message, `mirror of "photos" and 2 more`) {
		t.Errorf("findings: %+v", s.Reasons)
	}
}
