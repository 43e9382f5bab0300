package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/internal/test/testtier"
)

// The machine stands in for the container.
func TestReplaceMinIO(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	replaceMinIO(t, "guides/replace-minio.md#free-the-old-files")
}

func TestReplaceMinIOAndFreeAsCopied(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	replaceMinIO(t, "guides/replace-minio.md#if-the-volume-is-more-than-half-full")
}

func replaceMinIO(t *testing.T, howToFree string) {
	m, w := machines(t, 1)[0], volumetest.New(t, volumetest.Options{})
	w.Bucket("photos", volumetest.Settings{})
	w.Put("photos", "cat.jpg", volumetest.Object{Data: []byte("meow")})
	m.run(`docker() { shift 3; "$@"; }; AWS_ACCESS_KEY_ID=minioadmin AWS_SECRET_ACCESS_KEY=minioadmin
		cp -a ` + w.Dir + ` data; partd server data >partd.log 2>&1 &`)
	m.until("curl -fsS http://127.0.0.1:9000/minio/health/ready")

	m.follow("guides/replace-minio.md#check")
	if out := m.follow(howToFree); !strings.Contains(out, ": freed") {
		t.Errorf("the output does not have the state freed:\n%s", out)
	}
	m.run("test ! -e data/photos")
	m.wantStatus(200, "GET /photos/cat.jpg", signedAsRoot)
}

func TestRecoverObjectsFromAPartlyFreedVolume(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m, w := machines(t, 1)[0], volumetest.New(t, volumetest.Options{})
	w.Bucket("photos", volumetest.Settings{})
	w.Put("photos", "secret", volumetest.Object{Data: []byte("meow"), SSEC: true})
	m.run("cp -a " + w.Dir + " data")
	m.set("VOLUME", "data")
	m.follow("guides/replace-minio.md#recover-objects-from-a-partly-freed-volume")
	m.run("diff -r data/photos extracted/photos")
}
