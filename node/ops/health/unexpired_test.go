package health

import (
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestUnexpiredVersionsAreReported(t *testing.T) {
	first := []admin.UnexpiredBucket{{Bucket: "photos", NoncurrentObjects: 20, DeleteMarkers: 1}}
	s := admin.Status{UnexpiredVersions: admin.UnexpiredVersions{Count: 3, First: first}}
	Assess(&s)
	i := slices.IndexFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonVersionsUnexpired })
	const want = `"photos" (20 noncurrent versions, 1 delete marker) and 2 more`
	if i < 0 || s.Reasons[i].Severity != admin.SeverityInfo || !strings.HasSuffix(s.Reasons[i].Message, want) {
		t.Errorf("findings: %+v", s.Reasons)
	}
}
