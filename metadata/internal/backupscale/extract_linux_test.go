// Package backupscale measures partctl on a large backup. It is here because it writes the rows of a registry directly.
package backupscale

import (
	"crypto/md5"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/codec"
)

var count = flag.Int("objects", 0, "objects in the backup; each takes 4 KiB of temporary space")

const bucket = "photos"

func must(t *testing.T, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// sample returns an object whose content is its key. Keys and upload IDs grow with i.
func sample(i int) (objects.Object, objects.Part) {
	key := fmt.Sprintf("customer-%05d/2026/%016d.jpg", i/10_000, i)
	p := objects.Part{Number: layout.MinPartNumber, Size: int64(len(key)), ETag: md5.Sum([]byte(key)), Modified: time.Unix(1_800_000_000, 0)}
	p.Layout = layout.Layout{Scheme: layout.Scheme{Data: 4, Parity: 2}, Size: p.Size, Slots: []uint8{0, 1, 2, 3, 4, 5}, Durable: 0x3f}
	o := objects.Object{Bucket: bucket, Key: key, Size: p.Size, ETag: hex.EncodeToString(p.ETag[:]), Parts: 1, Modified: p.Modified}
	o.Headers = objects.Headers{"content-type": "image/jpeg"}
	copy(o.ID[:], txn.Be64(nil, uint64(i+1)))
	return o, p
}

// writeRegistry leaves out the rows that an extraction only skips.
func writeRegistry(t *testing.T, path string, cluster layout.ClusterID) {
	db, err := pebble.Open(t.TempDir(), &pebble.Options{DisableWAL: true})
	must(t, err)
	defer db.Close()
	put := func(key []byte, code func(*codec.Coder)) {
		value, err := codec.Encode(code)
		must(t, errors.Join(err, db.Set(key, value, pebble.NoSync)))
	}
	put(txn.BucketKey(bucket), (&objects.Bucket{Name: bucket, Created: time.Now()}).Code)
	for i := range *count {
		o, _ := sample(i)
		put(objects.ObjectKey(bucket, o.Key), o.Code)
	}
	for i := range *count {
		o, p := sample(i)
		put(objects.PartKey(o.ID, p.Number), p.Code)
	}
	f, err := os.Create(path)
	must(t, err)
	must(t, errors.Join(verify.WriteBackup(f, db, verify.BackupInfo{Cluster: cluster, Index: 1, Created: time.Now()}), f.Close()))
}

func writeParts(t *testing.T, dir string, cluster layout.ClusterID) {
	drive, err := chunkstore.OpenDisk(chunkstore.DiskConfig{Dir: dir, Cluster: cluster})
	must(t, err)
	var writers errgroup.Group
	writers.SetLimit(1024)
	for i := range *count {
		writers.Go(func() error {
			o, p := sample(i)
			w, err := drive.Create(t.Context(), layout.ChunkID{Attempt: layout.AttemptID(p.BackupRef(o.ID).ID), Index: 255}, []byte(o.Key))
			if err != nil {
				return err
			}
			sum := sha256.Sum256([]byte(o.Key))
			return errors.Join(w.WriteBlock(append([]byte(o.Key), sum[:]...)), w.Commit())
		})
	}
	must(t, errors.Join(writers.Wait(), drive.Close()))
}

func writeManifest(t *testing.T, dir string, cluster layout.ClusterID) {
	id, err := json.Marshal(cluster)
	must(t, err)
	backup := fmt.Appendf(nil, `{"number":1,"base":1,"nodes":3,"node":{"data_dir":"/data","identity":{"cluster":%s}}}`, id)
	manifest := fmt.Appendf(nil, `{"sha256":"%x","backup":%s}`, sha256.Sum256(backup), backup)
	must(t, os.WriteFile(filepath.Join(dir, "1.json"), manifest, 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "partstore-backup"), []byte(`{"format":2,"keep":7}`), 0o600))
}

func measure(t *testing.T, what string, args ...string) string {
	cmd := exec.CommandContext(t.Context(), testbin.Path(t, "partctl"), args...)
	cmd.Stderr = t.Output()
	// A child inherits the peak memory of its parent, so lower that first.
	debug.FreeOSMemory()
	must(t, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0))
	began := time.Now()
	out, err := cmd.Output()
	must(t, err)
	used := cmd.ProcessState
	t.Logf("%s of %d objects: %.2f s, %.2f CPU-s, peak RSS %d MiB", what, *count,
		time.Since(began).Seconds(), (used.UserTime() + used.SystemTime()).Seconds(), used.SysUsage().(*syscall.Rusage).Maxrss>>10)
	return string(out)
}

func TestExtractOneOfMany(t *testing.T) {
	testtier.Slow(t)
	if *count == 0 {
		t.Skip("opt-in: needs -objects")
	}
	dir, cluster := t.TempDir(), layout.NewClusterID()
	writeRegistry(t, filepath.Join(dir, "1.registry"), cluster)
	writeParts(t, filepath.Join(dir, "parts"), cluster)
	writeManifest(t, dir, cluster)

	last, _ := sample(*count - 1)
	if got := measure(t, "extract the last", "backup", "extract", dir, bucket, last.Key, "--to", "-"); got != last.Key {
		t.Errorf("extracted %q, want %q", got, last.Key)
	}
	if got := strings.Count(measure(t, "list all", "backup", "ls", dir, bucket), ".jpg\n"); got != *count {
		t.Errorf("listed %d objects", got)
	}
}
