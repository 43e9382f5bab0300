package start

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// A container with such a volume would lose its objects when it is removed.
func TestANewServerRefusesAVolumeThatIsMountedAsABucket(t *testing.T) {
	testtier.Gate(t)
	m := exclusiveMachines(t, 1)[0]
	bucket := filepath.Join(m.dir, "photos")
	must(t, os.MkdirAll(bucket, 0o700))
	must(t, syscall.Mount("tmpfs", bucket, "tmpfs", 0, ""))
	t.Cleanup(func() { syscall.Unmount(bucket, 0) })

	p := m.start(exec.Command(filepath.Join(m.bin, "partd"), "server", m.dir))
	status := p.Wait()
	if left, _ := os.ReadDir(m.dir); status == 0 || len(left) != 1 || !strings.Contains(p.Output(), "mount the volume at "+m.dir) {
		t.Errorf("partd server ends with %d, and the directory has %v\n%s", status, left, p.Output())
	}
}
