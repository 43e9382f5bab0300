package released

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// freesAsCopiedSince is the cluster version of the first release with "partctl migrate free --as-copied".
const freesAsCopiedSince = metadata.Version10

// The current code serves a MinIO volume that a release has partly freed, and frees the rest. It keeps the files of an
// object that it cannot read until the operator gives that up.
func TestDirectoriesOfAPartlyFreedVolumeAreCompleted(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range releases(t)[freesAsCopiedSince-1:] {
		t.Run(r.String(), func(t *testing.T) {
			archive := filepath.Join("testdata", fmt.Sprintf("partly-freed-%d.tar.gz", r.Version))
			if *update == r.Version && r.Version == int(freesAsCopiedSince) {
				recordPartlyFreed(t, programsOf(t, r), archive)
			} else if *update == r.Version {
				recordResumedFreeing(t, programsOf(t, r), archive)
			}
			v := &volume{t: t, dir: t.TempDir()}
			v.must(unpack(archive, v.dir))
			if !miniovolume.IsPartlyFreed(v.dir) {
				t.Fatal("the volume is not recognized as partly freed")
			}
			v.start(today)
			v.awaitTakeover(admin.TakeoverIncomplete)
			v.wantOriginals(false, "finished/small", "mixed/versioned")
			v.wantOriginals(true, "mixed/sse-c", "pending/large")
			v.checkPartlyFreed()

			v.ctl("migrate", "start", "--bucket", "pending")
			v.awaitCopyOfAllButOne()
			v.ctlFails("migrate finish --bucket mixed --drop-failed --yes", "Dropped")
			v.ctlFails("migrate free --yes", "sse-c")
			v.wantOriginals(true, "mixed/sse-c")

			v.ctl("migrate", "free", "--discard-uncopied", "--yes")
			v.awaitTakeover(admin.TakeoverFreed)
			v.wantOriginals(false, "mixed/sse-c", "pending/large")
			v.checkPartlyFreed()
		})
	}
}

// recordPartlyFreed lets a release free all of one bucket, and all of a second but an SSE-C object. The copy of a third is paused.
func recordPartlyFreed(t *testing.T, p programs, archive string) {
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("mixed", volumetest.Settings{Versioning: enableVersioning})
	for n := 1; n <= 2; n++ {
		w.Put("mixed", "versioned", volumetest.Object{Data: versionData(n), VersionID: volumetest.ID(n)})
	}
	w.Put("mixed", "versioned", volumetest.Object{DeleteMarker: true, VersionID: volumetest.ID(3)})
	w.Put("mixed", "sse-c", volumetest.Object{Data: text("sse-c", 1000), VersionID: volumetest.ID(4), SSEC: true})
	v := copyHalf(t, p, w, admin.TakeoverIncomplete)
	v.ctl("migrate", "pause", "--bucket", "pending")
	v.stop() // ends the running transfer
	v.start(p)
	v.ctl("target", "update", admin.TakeoverTarget, "--bandwidth", "0")
	v.awaitTakeover(admin.TakeoverIncomplete)
	v.ctlFails("migrate free --as-copied --yes", "only partly deleted")
	v.process.Stop(syscall.SIGKILL)
	v.must(pack(v.dir, archive))
}

// recordResumedFreeing lets a later release go on with that volume. It would not begin to free one with such objects.
func recordResumedFreeing(t *testing.T, p programs, archive string) {
	v := &volume{t: t, dir: t.TempDir()}
	v.must(unpack(filepath.Join("testdata", fmt.Sprintf("partly-freed-%d.tar.gz", freesAsCopiedSince)), v.dir))
	v.start(p)
	v.awaitTakeover(admin.TakeoverIncomplete)
	v.ctlFails("migrate free --as-copied --yes", "only partly deleted")
	v.process.Stop(syscall.SIGKILL)
	v.must(pack(v.dir, archive))
}

func versionData(n int) []byte { return text(fmt.Sprint("version ", n), 200_000) }

func (v *volume) checkPartlyFreed() {
	v.t.Helper()
	v.checkTakenOver()
	v.expect(http.StatusNotFound, "GET", "/mixed/versioned", "")
	for n := 1; n <= 2; n++ {
		if r := v.expect(http.StatusOK, "GET", "/mixed/versioned?versionId="+volumetest.ID(n), ""); r.Body != string(versionData(n)) {
			v.t.Errorf("version %d is read as %.40q", n, r.Body)
		}
	}
}

func (v *volume) awaitCopyOfAllButOne() {
	v.t.Helper()
	v.awaitStatus("only the SSE-C object is left", func(s admin.Takeover) bool {
		return s.State == admin.TakeoverIncomplete && s.Left.Versions == 1 && s.Failed == 1
	})
}

// ctlFails expects a partctl command to print a text, and to end with a status other than 0.
func (v *volume) ctlFails(command, want string) {
	v.t.Helper()
	cmd := exec.CommandContext(v.t.Context(), v.partctl, append(words(command), "--admin", v.admin)...)
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
		v.t.Fatalf("%s: %v, want a failure with %q:\n%s", cmd, err, want, out)
	}
}

// wantOriginals checks whether MinIO's files of some keys exist.
func (v *volume) wantOriginals(exist bool, keys ...string) {
	v.t.Helper()
	for _, key := range keys {
		if _, err := os.Stat(filepath.Join(v.dir, key, "xl.meta")); errors.Is(err, fs.ErrNotExist) == exist {
			v.t.Errorf("MinIO's files of %s: %v; should exist: %t", key, err, exist)
		}
	}
}
