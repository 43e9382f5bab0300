package main

import (
	"bytes"
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testadmin"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/server"
)

// fencedCluster has one fenced drive, which becomes `after` when it is marked in.
type fencedCluster struct {
	*fakeCluster
	drive, after admin.Store
}

func (f *fencedCluster) Nodes(context.Context) ([]admin.Node, error) {
	f.drive.ID, f.drive.Dir, f.drive.Duty = layout.DriveID{1}, "/mnt/drive1", "in"
	return []admin.Node{{Name: "n1", Alive: true, Stores: []admin.Store{f.drive}}}, nil
}

func (f *fencedCluster) DecideStore(_ context.Context, d admin.StoreDecision) (admin.StorePlan, error) {
	if !d.DryRun {
		f.drive = f.after
	}
	return admin.StorePlan{Unfences: true}, nil
}

func TestDriveInSaysWhatBecameOfAFence(t *testing.T) {
	for _, tc := range []struct {
		after  admin.Unfence
		wait   string
		status int
		want   string
	}{
		{admin.Unfence{Step: admin.UnfenceDone}, "0", 0, "Returned"},
		{admin.Unfence{Step: admin.UnfenceDone, UnhealedChunks: 2}, "0", 3, "could not be healed: 2"},
		{admin.Unfence{Step: admin.UnfenceVerifying, VerifiedBytes: 1, TotalBytes: 4}, "0", 0, "25 %"},
		{admin.Unfence{Step: admin.UnfenceHealing}, "1ms", 3, "still fenced"},
		{admin.Unfence{Step: admin.UnfenceFailed, Failure: "I/O error"}, "0", 1, "stays fenced: I/O error"},
		{admin.Unfence{}, "0", 1, "interrupted"},
	} {
		f := &fencedCluster{fakeCluster: newFakeCluster()}
		f.drive.State = admin.StoreFenced
		f.after = admin.Store{State: admin.StoreFenced, Unfence: tc.after}
		lifted := tc.after.Step == admin.UnfenceDone
		if lifted {
			f.after.State = admin.StoreUp
		}
		listener := httptest.NewServer(testadmin.Handler(f, server.Config{}))
		var out bytes.Buffer
		args := []string{"drive", "in", layout.DriveID{1}.String(), "--wait", tc.wait, "--admin", listener.URL}
		status := run(t.Context(), args, &out, &out, func(string) string { return "" })
		listener.Close()
		if status != tc.status || !strings.Contains(out.String(), tc.want) || strings.Contains(out.String(), "Returned") != lifted {
			t.Errorf("%+v: status %d: %s", tc, status, &out)
		}
	}
}

func TestADriveWhoseSlotsAreAllLeavingIsNotCalledEmpty(t *testing.T) {
	if got := describeReturn(admin.StorePlan{}); strings.Contains(got, "0 B") || !strings.Contains(got, "takes back") {
		t.Error(got)
	}
}
