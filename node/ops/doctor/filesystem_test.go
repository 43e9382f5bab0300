package doctor

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/vfs"
)

type typedDrive struct {
	vfs.OS
	kind vfs.FileSystem
}

func (d typedDrive) Space(string) (vfs.Space, error) {
	return vfs.Space{Capacity: 100, Free: 50, FileSystem: d.kind}, nil
}

func TestFileSystems(t *testing.T) {
	for kind, want := range map[vfs.FileSystem]struct{ warns, compacts bool }{
		vfs.Ext4: {}, vfs.XFS: {}, vfs.Btrfs: {compacts: true}, vfs.FUSE: {compacts: true}, vfs.ZFS: {true, true}, vfs.NFS: {true, true},
	} {
		checks := new(Drives).Examine(t.Context(), typedDrive{kind: kind}, []string{t.TempDir()})
		c := checks[len(checks)-1]
		if c.Check != "filesystem" || !c.OK || !strings.Contains(c.Found, string(kind)) ||
			c.Warning != want.warns || (c.Cure != "") != want.warns || strings.Contains(c.Found, "compaction") != want.compacts {
			t.Errorf("%s: %+v", kind, c)
		}
	}
}
