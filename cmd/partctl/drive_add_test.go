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

func TestDriveAddDoesNotGuessTheNode(t *testing.T) {
	f, asked := newFakeCluster(), make(chan layout.NodeID, 1)
	add := admin.AddDrive.Handle(func(_ context.Context, q admin.DriveAddition) (admin.AddedDrive, error) {
		asked <- q.Node
		return admin.AddedDrive{Done: true}, nil
	})
	listener := httptest.NewServer(testadmin.Handler(f, server.Config{Access: server.Access{Token: "sesame"}, Endpoints: []admin.Binding{add}}))
	defer listener.Close()
	for address, want := range map[string]int{listener.URL: 0, listener.URL + "," + listener.URL: 2} {
		env := map[string]string{addressEnv: address, tokenEnv: "sesame"}
		var out bytes.Buffer
		status := run(t.Context(), strings.Fields("drive add /mnt/b"), &out, &out, func(name string) string { return env[name] })
		if status != want || status == 0 && <-asked != f.members.Members[0].ID || len(asked) > 0 {
			t.Errorf("through %s: status %d, want %d: %s", address, status, want, &out)
		}
	}
}
