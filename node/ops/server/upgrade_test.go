package server_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// A feature that some nodes do not support yet is refused, and the error names those nodes.
func TestARefusalNamesTheNodesInItsWay(t *testing.T) {
	f := &fakeService{err: fmt.Errorf("%w: a reason", metadata.ErrNotYet), version: admin.Upgrade{Waits: "node5 runs an older release"}}
	client := dial(t, serve(t, f, ""), "")
	err := client.ChangeRepair(t.Context(), metadata.RepairPause, 0)
	if !errors.Is(err, admin.ErrRefused) || !strings.Contains(err.Error(), "node5") {
		t.Errorf("ChangeRepair = %v, want ErrRefused with the name of node5", err)
	}
	f.err = nil
	for _, hold := range []bool{true, false} {
		same(t, "HoldUpgrade", nil, client.HoldUpgrade(t.Context(), hold), any(nil))
		same(t, "HoldUpgrade asked for", f.asked, nil, any(hold))
	}
}
