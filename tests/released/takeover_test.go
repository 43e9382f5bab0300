package released

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// takeoversSince is the cluster version of the first release that starts on a MinIO volume.
const takeoversSince = metadata.Version9

// inventoriesSince is the cluster version of the first release that keeps the digests of each bucket in a file of its own.
const inventoriesSince = metadata.Version10

// importedUser is both the ID and the secret of a user in the MinIO volume.
const importedUser = "alice1234"

// uncopiedData is the content of the object that the release has not copied.
func uncopiedData() []byte { return text("uncopied", 4<<20) }

// The current code finishes a takeover during which a release was killed, and keeps what clients have changed.
func TestDirectoriesOfAnUnfinishedTakeoverAreCompleted(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range releases(t)[takeoversSince-1:] {
		t.Run(r.String(), func(t *testing.T) {
			archive := filepath.Join("testdata", fmt.Sprintf("takeover-%d.tar.gz", r.Version))
			if *update == r.Version {
				recordTakeover(t, programsOf(t, r), archive)
			}
			v := &volume{t: t, dir: t.TempDir()}
			v.must(unpack(archive, v.dir))
			v.start(today)
			v.awaitTakeover(admin.TakeoverCopying)
			v.checkTakenOver()

			v.ctl("target", "update", admin.TakeoverTarget, "--bandwidth", "0")
			v.start(today) // a running transfer keeps its limit
			v.awaitTakeover(admin.TakeoverCopied)
			v.ctl("migrate", "free", "--yes")
			v.awaitTakeover(admin.TakeoverFreed)
			if _, err := os.Stat(filepath.Join(v.dir, "pending", "large")); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("MinIO's files were not deleted: %v", err)
			}
			v.checkTakenOver()
		})
	}
}

// recordTakeover lets a release copy one bucket, and kills it while a bandwidth limit holds up a second one.
func recordTakeover(t *testing.T, p programs, archive string) {
	v := copyHalf(t, p, volumetest.New(t, volumetest.Options{}), admin.TakeoverCopied)
	// The archive has no modification times, so the next start needs the digests to see that MinIO has changed nothing.
	testwait.Until(t, "both buckets have a digest", func() bool {
		if p.knows >= inventoriesSince {
			files, err := os.ReadDir(filepath.Join(v.dir, ".partstore", ".takeover-inventory"))
			return err == nil && len(files) == 2
		}
		state, err := os.ReadFile(filepath.Join(v.dir, ".partstore", datadir.TakeoverNote))
		return err == nil && strings.Count(string(state), `"contents"`) == 2
	})
	v.process.Stop(syscall.SIGKILL)
	v.must(pack(v.dir, archive))
}

// copyHalf adds what checkTakenOver expects to a volume, and leaves a server running on it. The bucket "pending" is added
// once the copy of the others has reached the given state, and a bandwidth limit holds it up.
func copyHalf(t *testing.T, p programs, w *volumetest.Writer, state string) *volume {
	w.PutConfig("config/iam/users/"+importedUser+"/identity.json",
		fmt.Appendf(nil, `{"version":1,"credentials":{"accessKey":%q,"secretKey":%[1]q,"status":"on"}}`, importedUser))
	w.PutConfig("config/iam/policydb/users/"+importedUser+".json", []byte(`{"version":1,"policy":"readonly"}`))
	w.Bucket("finished", volumetest.Settings{})
	w.Put("finished", "small", volumetest.Object{Data: []byte("copied"), Inline: true})
	v := &volume{t: t, dir: w.Dir}
	v.start(p)
	v.awaitTakeover(state)
	v.ctl("target", "update", admin.TakeoverTarget, "--bandwidth", "1KiB")
	v.stop()

	w.Bucket("pending", volumetest.Settings{})
	for _, key := range []string{"deleted", "large", "overwritten"} {
		w.Put("pending", key, volumetest.Object{Data: uncopiedData()})
	}
	v.start(p)
	v.expect(http.StatusNoContent, "DELETE", "/pending/deleted", "")
	v.expect(http.StatusOK, "PUT", "/pending/overwritten", "by a client")
	return v
}

func (v *volume) awaitTakeover(state string) {
	v.t.Helper()
	v.awaitStatus("the takeover is "+state, func(s admin.Takeover) bool { return s.State == state })
}

func (v *volume) awaitStatus(what string, ok func(admin.Takeover) bool) {
	v.t.Helper()
	client, err := admin.NewClient(v.admin, "")
	v.must(err)
	testwait.For(v.t, what, func() error {
		got, err := admin.ShowTakeover.Call(v.t.Context(), client, admin.None{})
		if err == nil && !ok(got) {
			err = fmt.Errorf("%+v", got)
		}
		return err
	})
}

func (v *volume) checkTakenOver() {
	v.t.Helper()
	v.expect(http.StatusNotFound, "GET", "/pending/deleted", "")
	for target, want := range map[string]string{"/finished/small": "copied", "/pending/overwritten": "by a client", "/pending/large": string(uncopiedData())} {
		if r, err := v.root.As(importedUser, importedUser).OK(v.t.Context(), "GET", target, ""); err != nil || r.Body != want {
			v.t.Errorf("the imported user reads %s as %.40q, %v", target, r.Body, err)
		}
	}
}
