package start

import (
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// Test set-ups reset a node by deleting its data directory.
func TestDeletingTheDataDirectoryResetsASingleNode(t *testing.T) {
	testtier.Slow(t)
	m, drive := machines(t, 1)[0], t.TempDir()
	startEmpty := func(args ...string) {
		t.Helper()
		p := m.partd(append([]string{"serve", "--buckets", "uploads"}, args...)...).ready()
		if status, body := m.s3(http.MethodGet, "/uploads/hello"); status != http.StatusNotFound || !strings.Contains(body, "NoSuchKey") {
			t.Fatalf("want an empty bucket, got %d: %s", status, body)
		}
		p.store("uploads", "hello", "from before the reset")
		if p.Stop(syscall.SIGTERM); strings.Contains(p.Stderr.String(), "cannot open a drive") {
			t.Error("a drive is not in use")
		}
		must(t, os.RemoveAll(m.dir))
	}
	startEmpty()
	startEmpty("--store-dirs", drive)

	// Data on another drive is deleted only by the operator, with the command from the message.
	p := m.partd("serve", "--store-dirs", drive)
	status := p.Wait()
	command := line(p.Stderr.String(), "start a new cluster, run: ")
	if status != 1 || !strings.Contains(command, drive) {
		t.Fatalf("with data in store_dirs: status %d, %s", status, p.Stderr.String())
	}
	must(t, exec.Command("sh", "-c", command).Run())
	startEmpty("--store-dirs", drive)
}
