package faulttable

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

func TestAnIdleDriveWhoseFileSystemShutsDownIsReported(t *testing.T) {
	testtier.Slow(t)
	if errIsolate != nil {
		t.Skip("SKIPPED: the test needs network namespaces:", errIsolate)
	}
	c := cell{shape{3, 2}, fault{name: "shutdown", target: dataDrive, needsDisk: true}, follower}
	newResult(t, c)
	s := startSite(t, c, testbin.Path(t, "partd"))
	s.awaitClean()

	const shutdown, withoutFlush = 0x8004587d, 2 // EXT4_IOC_SHUTDOWN and EXT4_GOING_FLAGS_NOLOGFLUSH
	dir, err := os.Open(s.driveDir)
	must(t, err)
	defer dir.Close()
	must(t, unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, withoutFlush))
	must(t, s.reportsDrive(func(d admin.Store) bool { return d.State != admin.StoreUp })())
}
