package cluster

import (
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

// growingDrives are empty and have 1 GiB, except the second one, whose size can change.
type growingDrives struct {
	vfs.OS
	second *atomic.Int64
}

func (d growingDrives) Space(dir string) (vfs.Space, error) {
	size := int64(1 << 30)
	if strings.HasSuffix(filepath.Clean(dir), "-drive1") {
		size = d.second.Load()
	}
	return vfs.Space{Capacity: size, Free: size}, nil
}

func TestADriveThatGrowsGetsMoreSlots(t *testing.T) {
	testtier.Gate(t)
	drives := growingDrives{second: new(atomic.Int64)}
	drives.second.Store(1 << 30)
	c := startNodes(t, 1, layout.Scheme{Data: 1, Parity: 1}, func(cfg *node.Config) {
		giveDrives(t, cfg, 3)
		cfg.StoreFS = drives
	})
	second := func() (found admin.Store) {
		for _, s := range nodeNamed(c, 1, 1).Stores {
			if strings.HasSuffix(s.Dir, "-drive1") {
				found = s
			}
		}
		return found
	}
	awaitHealthy(c, 1)
	before := second()
	const size = 2 << 30
	drives.second.Store(size)
	if s := second(); s.CapacityBytes != size || s.FreeBytes > size {
		t.Errorf("%d of %d bytes are free", s.FreeBytes, s.CapacityBytes)
	}
	c.Eventually("the reserve is 10% of the new size", func() bool { return second().FreeBytes == size-size/10 })
	c.Eventually("it gets more slots", func() bool { return second().Slots > before.Slots+4 })
}

func TestNodesOnOneDiskAreHealthyWithoutFaultTolerance(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, layout.Scheme{Data: 2, Parity: 1}, func(cfg *node.Config) { cfg.IgnoreSharedHardware = false })
	const disk = 1 << 40 // see testcluster.Drive
	s := c.AwaitStatus(1, "health is ok", func(s admin.Status) bool { return s.Health == admin.HealthOK && len(s.Voters) == 3 })
	if s.Tolerance.Drives != 0 || s.Tolerance.Hosts == nil || *s.Tolerance.Hosts != 0 || s.Tolerance.IfSeparate == nil || !strings.Contains(s.Sharing.DescribeDisks(), c.Dir(3)) {
		t.Errorf("fault tolerance %q, findings %+v", health.FaultTolerance(&s), s.Reasons)
	}
	if s.Stores.CapacityBytes != disk || s.Stores.FreeBytes > disk || s.Usable.CapacityBytes > disk*2/3 || s.Usable.FreeBytes < disk/2 {
		t.Errorf("drives %+v, usable %+v", s.Stores, s.Usable)
	}
	overview, err := c.Admin(1).Overview(t.Context())
	if err != nil || overview.Space.CapacityBytes != disk {
		t.Errorf("the overview has %+v, %v", overview.Space, err)
	}
	diagnosis, err := c.Admin(1).Doctor(t.Context())
	c.Must(err)
	warned := false
	for _, check := range diagnosis.Checks {
		warned = warned || check.Verdict() == "WARN" && strings.Contains(check.Found, c.Dir(3))
	}
	if !warned {
		t.Errorf("doctor found %+v", diagnosis.Checks)
	}
	c.Must(c.Stop(3))
	if s = c.AwaitStatus(1, "a node is down", func(s admin.Status) bool { return s.Nodes.Down == 1 }); s.Stores.CapacityBytes != disk {
		t.Errorf("with a node down, the drives have %d bytes", s.Stores.CapacityBytes)
	}
}
