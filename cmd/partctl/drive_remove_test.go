package main

import (
	"bytes"
	"context"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testadmin"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/server"
)

// removingCluster has one drive, which is in the state after once its removal has begun.
type removingCluster struct {
	*fakeCluster
	after admin.Store
	begun atomic.Bool
}

func (f *removingCluster) Nodes(context.Context) ([]admin.Node, error) {
	s := admin.Store{State: admin.StoreUp, Duty: "in", Slots: 4}
	if f.begun.Load() {
		s = f.after
		s.Version = 2
	}
	s.ID, s.Dir = layout.DriveID{1}, "/p"
	return []admin.Node{{Name: "n1", Alive: true, Stores: []admin.Store{s}}}, nil
}

func TestDriveRemoveWaitsUntilTheDriveIsClosed(t *testing.T) {
	for name, tc := range map[string]struct {
		after  admin.Store
		wait   string
		status int
		want   string
	}{
		"closed":         {admin.Store{State: admin.StoreDown, Duty: "dead", Setting: admin.DriveInStoreDirs}, "1m", 0, "store_dirs"},
		"data directory": {admin.Store{State: admin.StoreUp, Duty: "dead", Setting: admin.DriveInDataDir}, "1m", 0, "chunks_in_data_dir"},
		"canceled":       {admin.Store{State: admin.StoreUp, Duty: "in"}, "1m", 1, "canceled the removal"},
		"still open":     {admin.Store{State: admin.StoreUp, Duty: "dead"}, "100ms", 3, "continues"},
		"closing":        {admin.Store{State: admin.StoreDown, Duty: "dead", Closing: true}, "100ms", 3, "continues"},
		"not rebuilt":    {admin.Store{State: admin.StoreDown, Duty: "dead", Leaving: 1}, "100ms", 3, "continues"},
	} {
		f := &removingCluster{fakeCluster: newFakeCluster(), after: tc.after}
		remove := admin.RemoveDrive.Handle(func(context.Context, admin.DriveRemoval) (admin.RemovedDrive, error) {
			f.begun.Store(true)
			return admin.RemovedDrive{StorePlan: admin.StorePlan{Done: true}, Duty: "draining"}, nil
		})
		listener := httptest.NewServer(testadmin.Handler(f, server.Config{Access: server.Access{Token: "sesame"}, Endpoints: []admin.Binding{remove}}))
		t.Cleanup(listener.Close)
		env := map[string]string{addressEnv: listener.URL, tokenEnv: "sesame"}
		var out bytes.Buffer
		status := run(t.Context(), strings.Fields("drive remove n1:/p --wait "+tc.wait), &out, &out, func(name string) string { return env[name] })
		if status != tc.status || !strings.Contains(out.String(), tc.want) {
			t.Errorf("%s: status %d, want %d and %q:\n%s", name, status, tc.status, tc.want, &out)
		}
	}
}
