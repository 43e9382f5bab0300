package robustness

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// otherDrive returns a directory on another file system than dir.
func otherDrive(t *testing.T, dir string) string {
	t.Helper()
	other, err := os.MkdirTemp("/dev/shm", "partstore-robustness-") //nolint:usetesting // which would be on the drive of dir
	if err != nil {
		t.Skip("there is no second file system: ", err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(other); err != nil {
			t.Error(err)
		}
	})
	if !datadir.OnOtherDrive(dir, other) {
		t.Skipf("%s and %s are on one file system", dir, other)
	}
	return other
}

// writer puts one object after the other, and remembers those that were acknowledged.
type writer struct {
	key   string
	seed  uint64
	acked []int // sizes
}

func (w *writer) object(i int) string { return fmt.Sprintf("%s/%d", w.key, i) }

// Property: on a node with two drives, a SIGKILL and the loss of the drive of the data
// directory lose nothing that was acknowledged: "partd recover" makes the directory again,
// with the registry and who the node is.
func TestTheLossOfTheDataDriveLosesNothing(t *testing.T) {
	other := otherDrive(t, t.TempDir())
	c := startNodes(t, 1, "PARTSTORE_STORE_DIRS="+other)
	c.eventually("a mirror", func() error {
		s, err := c.status(1)
		if err == nil && s.Mirror == "" {
			err = fmt.Errorf("status: %+v", s)
		}
		return err
	})
	var acked atomic.Int64
	writers := make([]*writer, 16)
	write := func(during func()) {
		var wg sync.WaitGroup
		var stop atomic.Bool
		for i, w := range writers {
			wg.Go(func() {
				for !stop.Load() {
					n := len(w.acked)
					size := 1 + (n*7919+i*104729)%150_000
					err := c.client(1).PutObject(t.Context(), bucket, w.object(n), bytes.NewReader(payload(w.seed, n, size)), int64(size))
					if err != nil {
						continue // the same once more, unless that was the end
					}
					w.acked = append(w.acked, size)
					acked.Add(1)
				}
			})
		}
		during()
		stop.Store(true)
		wg.Wait()
	}
	for i := range writers {
		writers[i] = &writer{key: fmt.Sprint("writer", i), seed: uint64(i)}
	}
	write(func() {
		c.progress(200, func() int { return int(acked.Load()) })
		c.must(c.Kill(1))
	})
	c.must(os.RemoveAll(c.DataDir(1)))
	lost := c.recoverDir(other)
	c.must(c.Start(1))
	c.ready()
	for _, w := range writers {
		for i, size := range w.acked {
			got, err := c.read(t.Context(), 1, w.object(i))
			if err != nil || !bytes.Equal(got, payload(w.seed, i, size)) {
				t.Fatalf("%s, acknowledged, reads as %d bytes of %d, %v", w.object(i), len(got), size, err)
			}
		}
	}
	c.partctl(0, "store", "replace", lost, "--override", "no-margin", "--admin", c.AdminURL(1))
	c.eventually("a second copy of everything", func() error {
		s, err := c.status(1)
		// The machine's drives may be nearly full, which is another matter.
		other := func(r admin.Reason) bool { return r.Code != admin.ReasonDrivesFilling }
		if err == nil && (slices.ContainsFunc(s.Reasons, other) || s.Survives != "drive" || s.Mirror == "") {
			err = fmt.Errorf("status: %+v", s)
		}
		return err
	})
	t.Logf("%d objects acknowledged", acked.Load())
}

// recoverDir makes the data directory again, first without confirmation, and returns the store
// that was in it.
func (c *cluster) recoverDir(stores string) (lost string) {
	c.t.Helper()
	args := []string{"recover", "--data-dir", c.DataDir(1), "--store-dirs", stores}
	shown, err := exec.Command(partd, args...).CombinedOutput()
	confirm := regexp.MustCompile(`--confirm [0-9a-f]+`).Find(shown)
	if _, errDir := os.Stat(filepath.Join(c.DataDir(1), datadir.IdentityFile)); err != nil || confirm == nil || errDir == nil {
		c.t.Fatalf("partd recover: %v, %s", err, shown)
	}
	done, err := exec.Command(partd, append(args, strings.Fields(string(confirm))...)...).CombinedOutput()
	store := regexp.MustCompile(`store replace ([0-9a-f]+)`).FindSubmatch(done)
	if err != nil || store == nil {
		c.t.Fatalf("partd recover %s: %v, %s", confirm, err, done)
	}
	return string(store[1])
}
