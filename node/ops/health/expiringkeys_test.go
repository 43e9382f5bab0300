package health

import (
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/node/admin"
)

func TestExpiringKeysAreAWarning(t *testing.T) {
	first := []admin.ExpiringKey{{ID: "billing-app", Expires: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)}}
	s := admin.Status{ExpiringKeys: admin.ExpiringKeys{Count: 3, First: first}}
	Assess(&s)
	i := slices.IndexFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonAccessKeyExpires })
	const want = `access keys expire within a week: "billing-app" (2030-01-02T03:04:05Z) and 2 more`
	if i < 0 || s.Reasons[i].Message != want || s.Reasons[i].Severity != admin.SeverityWarning {
		t.Errorf("got %+v, want the warning %q", s.Reasons, want)
	}
}
