package cluster

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// unequalDrives reports 2 TiB for the data directory and 100 GiB for the second drive.
type unequalDrives struct{ vfs.OS }

func (unequalDrives) Space(dir string) (vfs.Space, error) {
	if strings.Contains(dir, driveOf("")) {
		return vfs.Space{Capacity: 100 << 30, Free: 100 << 30}, nil
	}
	return vfs.Space{Capacity: 2 << 40, Free: 2 << 40}, nil
}

// A small second drive limits a mirror, and status says so. Scheme 1+0 uses both drives.
func TestASmallDriveLimitsTheUsableCapacity(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		cfg.StoreFS, cfg.StoreDirs = unequalDrives{}, []string{driveOf(cfg.DataDir)}
		if err := os.MkdirAll(cfg.StoreDirs[0], 0o700); err != nil {
			t.Error(err)
		}
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket), "create bucket")
	status := func() (s admin.Status, limited bool) {
		s, err := c.Admin(1).Status(t.Context())
		c.Must(err)
		return s, slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool {
			return r.Code == admin.ReasonCapacityLimited && strings.Contains(r.Message, driveOf(c.Dir(1))) &&
				strings.Contains(r.Do, "mirror") && strings.Contains(fmt.Sprint(r.Commands), "scheme set 1+0")
		})
	}
	// Each drive keeps 384 MiB free, and 1% for healing if there is a second copy.
	if s, limited := status(); !limited || s.Usable.CapacityBytes != 99<<30-384<<20 || s.Usable.FreeBytes>>30 != 98 {
		t.Errorf("mirrored: %+v, %+v", s.Usable, s.Reasons)
	}
	_, err := c.Admin(1).ChangeScheme(t.Context(), admin.SchemeChange{To: layout.SingleCopy, NoMargin: true})
	c.Must(err)
	if s, limited := status(); limited || (s.Usable.CapacityBytes+1<<19)>>20 != 2148<<10-2*384 || (s.Usable.FreeBytes-s.Stores.FreeBytes)/(1<<20) != 0 {
		t.Errorf("1+0: %+v, %+v", s.Usable, s.Reasons)
	}
	small, err := secondDrive(c, 1)
	c.Must(err)
	const objects = 400
	onSmall := 0
	for i := range objects {
		key := fmt.Sprint("object-", i)
		c.Must(c.Client(1).PutObject(t.Context(), bucket, key, bytes.NewReader([]byte(key)), int64(len(key))), key)
		o, err := c.Admin(1).InspectVersion(t.Context(), bucket, key, "")
		c.Must(err)
		if o.Parts[0].Chunks[0].Store == small.ID {
			onSmall++
		}
	}
	if onSmall == 0 || onSmall > objects/8 { // its share is 19; either bound is missed once in 10^8 runs
		t.Errorf("%d of %d objects are on the drive with 5%% of the space", onSmall, objects)
	}
}
