package admin

import (
	"slices"
	"strings"
	"testing"
)

func TestUnexpiredVersionsAreReported(t *testing.T) {
	s := Status{UnexpiredVersions: UnexpiredVersions{Count: 3, First: []UnexpiredBucket{{"photos", 20, 1}}}}
	s.Assess()
	i := slices.IndexFunc(s.Reasons, func(r Reason) bool { return r.Code == ReasonVersionsUnexpired })
	const want = `"photos" (20 noncurrent versions, 1 delete marker) and 2 other buckets`
	if i < 0 || s.Reasons[i].Severity != SeverityInfo || !strings.HasSuffix(s.Reasons[i].Message, want) {
		t.Errorf("findings: %+v", s.Reasons)
	}
}
