package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Property: the cluster version rises automatically, and every node stores it on disk as its minimum version. A
// node that was downgraded to a binary below its minimum version stays up, serves its drives and reports what it
// needs. With the right binary, it continues with its existing copy of the registry.
func TestTheVersionRisesAndATooOldNodeWaits(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	rnd := testrand.New(t)
	c := testcluster.Start(t, 3, smallScheme)
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	c.Await("the newest version", func() error {
		u, err := c.Admin(1).Upgrade(t.Context())
		if err != nil || u.Version != metadata.Known || u.Waits != "" || len(u.Members) != 3 {
			return fmt.Errorf("upgrade status %+v: %w", u, errors.Join(err, errWait))
		}
		return nil
	})
	object := uploadWhole(t, c, []int{1, 2, 3}, "before", 1, 4<<20, 5)

	const old = 3
	c.Must(c.Stop(old))
	if got := setMinVersion(t, c, old, metadata.Known+1); got != metadata.Known {
		t.Errorf("node %d has the minimum version %d on its disk, want %d", old, got, metadata.Known)
	}
	c.Must(c.Start(old))
	outdated := func() error {
		s := statusAt(t, c, 1)
		if len(s.Outdated) != 1 || !slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == admin.ReasonOutdated }) {
			return fmt.Errorf("outdated %v, reasons %v", s.Outdated, s.Reasons)
		}
		return nil
	}
	c.Await("a node that is too old in the status", outdated)
	if s := statusAt(t, c, 1); s.Stores.Over90 > 0 {
		t.Errorf("a drive whose capacity is unknown counts as filling: %+v", s.Stores)
	}
	if err := c.Admin(old).Ready(t.Context()); err == nil || !strings.Contains(err.Error(), "upgrade this node") {
		t.Errorf("Ready = %v, want what is needed", err)
	}
	c.Await("its store serves", func() error { return whole(c, 1, "before") })

	c.Must(c.Stop(old))
	setMinVersion(t, c, old, metadata.Known)
	c.Must(c.Start(old))
	c.WaitReady()
	checkExact(t, c, rnd, old, "before", object)
	if aside, err := filepath.Glob(filepath.Join(c.Dir(old), "registry-quarantined-*")); err != nil || len(aside) > 0 {
		t.Errorf("given up: %v, %v", aside, err)
	}
}

var errWait = errors.New("not yet")

// setMinVersion changes the minimum version of a stopped node, and returns the previous value.
func setMinVersion(t *testing.T, c *testcluster.Cluster, node int, v metadata.Version) metadata.Version {
	t.Helper()
	path := filepath.Join(c.Dir(node), "node.json")
	b, err := os.ReadFile(path)
	c.Must(err)
	id := map[string]any{}
	c.Must(json.Unmarshal(b, &id))
	had := id["version"].(float64)
	id["version"] = v
	b, err = json.Marshal(id)
	c.Must(err)
	c.Must(os.WriteFile(path, b, 0o600))
	return metadata.Version(had)
}

// Health no longer shows such a node, so the commands that need it must say how to get rid of it.
func TestAMemberWithDeadDrivesIsNamedWithItsRemedy(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 4, smallScheme)
	lost := nodeNamed(c, 1, 4)
	c.Must(c.Stop(4))
	c.Await("its drive is marked dead", func() error {
		drive := nodeNamed(c, 1, 4).Stores[0]
		_, err := c.Admin(1).DecideStore(t.Context(), admin.StoreDecision{Store: drive.ID, Duty: "dead", Version: drive.Version, NoRoom: true})
		return err
	})
	c.Eventually("the refusal names the remedy", func() bool {
		err := c.Admin(1).HoldUpgrade(t.Context(), false)
		return err != nil && strings.Contains(err.Error(), "partctl node decommission "+lost.ID.String())
	})
}
