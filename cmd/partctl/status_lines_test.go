package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

func TestStatusOfOneDriveClaimsNoRedundancy(t *testing.T) {
	var out strings.Builder
	printStatus(&out, admin.Status{
		Scheme: layout.Scheme{Data: 1, Parity: 1}, Stores: admin.StoreCounts{Total: 1, Up: 1}, Groups: admin.GroupCounts{Total: 8, Whole: 8},
	})
	if !strings.Contains(out.String(), "8: all without redundancy") {
		t.Error(&out)
	}
}

func TestStatusAndHealthNameWhatUploadsWaitFor(t *testing.T) {
	s := admin.Status{UploadLimits: []admin.UploadLimit{
		{Kind: admin.LimitLink, Slow: true, Message: "the link of n3"}, {Kind: admin.LimitQueue, Message: "the queue on n1"},
	}}
	health.Assess(&s)
	var status, health strings.Builder
	printStatus(&status, s)
	printHealth(&health, s)
	for _, want := range []string{"link_slow", "the link of n3", "the queue on n1"} {
		if !strings.Contains(status.String(), want) || !strings.Contains(health.String(), want) {
			t.Errorf("%q is missing:\n%s\n%s", want, &status, &health)
		}
	}
}
