package robustness

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
)

// A node is killed, and started while another program's file fills its volume. It says what it
// waits for, stops on SIGTERM, and serves everything once there is space again.
func TestANodeStartsOnAFullVolume(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	cfg := testprocess.Config{Dir: t.TempDir(), Nodes: 1}
	volume := cfg.DataDir(1)
	if err := errors.Join(os.Mkdir(volume, 0o700), syscall.Mount("tmpfs", volume, "tmpfs", 0, "size=128m,mode=700")); err != nil {
		t.Skipf("SKIPPED: no volume can be mounted: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(volume, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	c := run(t, cfg)
	c.Must(c.Client(1).PutObject(t.Context(), bucket, "kept", strings.NewReader("payload"), 7))
	c.Must(c.Kill(1))

	c.Must(os.Remove(filepath.Join(volume, "registry", "ballast"))) // as when the volume filled up while the node ran
	hog, err := os.Create(filepath.Join(volume, "other.log"))
	c.Must(err)
	defer hog.Close()
	waits := func() error {
		for block := make([]byte, 1<<20); ; { // it takes whatever becomes free
			if _, err := hog.Write(block); err != nil {
				break
			}
		}
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.AdminURL(1)+"/readyz", nil)
		c.Must(err)
		resp, err := c.HTTP.Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if says, _ := io.ReadAll(resp.Body); !strings.Contains(string(says), "is full") {
			return fmt.Errorf("it says %s", says)
		}
		return nil
	}
	for range 2 {
		if c.Running(1) {
			c.Must(c.Stop(1))
		}
		_ = waits() // to fill the volume; nothing listens yet
		c.Must(c.Start(1))
		c.Await("the node says that the volume is full", waits)
	}

	c.Must(hog.Truncate(0))
	c.AwaitReady()
	if size, err := c.Client(1).HeadObject(t.Context(), bucket, "kept"); err != nil || size != 7 {
		t.Errorf("the object has %d bytes: %v", size, err)
	}
	c.Await("uploads", func() error { return c.putAndGet(t.Context(), 1) })
}
