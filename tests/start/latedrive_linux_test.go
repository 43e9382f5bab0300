package start

import (
	"os"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestNoDriveIsCreatedBeforeItsDiskIsMounted(t *testing.T) {
	testtier.Slow(t)
	m, late := exclusiveMachines(t, 1)[0], t.TempDir()
	replaceFile(t, "/etc/fstab", "LABEL=late "+late+" ext4 nofail 0 2\n")
	m.partd("serve", "--store-dirs", late).ready()
	if entries, err := os.ReadDir(late); err != nil || len(entries) > 0 {
		t.Fatalf("the mount point holds %v: %v", entries, err)
	}
	m.ctl(0, words("drive", "add", mountDrive(t, late, 4096)))
}
