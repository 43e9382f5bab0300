package notify

import (
	"testing"

	"github.com/partstore/partstore/metadata"
)

func TestACopyThatWritesItsDataAgainIsReportedAsACopy(t *testing.T) {
	e := metadata.FeedEntry{Type: metadata.ChangePut, Origin: metadata.Origin{Cause: metadata.CauseCopy}}
	if got := s3Event(e); got != "s3:ObjectCreated:Copy" {
		t.Errorf("s3Event(%+v) = %s", e, got)
	}
}
