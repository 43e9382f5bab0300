package drives

import (
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

type numberedDrive byte

func (d numberedDrive) ID() layout.DriveID { return layout.DriveID{byte(d)} }

func TestBackupCopiesPreferDistinctDisks(t *testing.T) {
	h := Hardware{Data: admin.DriveVolume{Disk: "data"}}
	var all []numberedDrive
	for i, disk := range []string{"data", "a", "a", "b", "b", "c"} {
		all = append(all, numberedDrive(i))
		h.Drives = append(h.Drives, driveVolume{all[i].ID(), admin.DriveVolume{Disk: disk}})
	}
	const full = 3
	var offered []numberedDrive
	spreadOverDisks(all, h, 4, func(d numberedDrive) bool {
		offered = append(offered, d)
		return d != full
	})
	if want := []numberedDrive{1, full, 4, 5, 0}; !slices.Equal(offered, want) {
		t.Errorf("offered the drives %v, want %v", offered, want)
	}
}
