package miniovolume

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
)

// manyVersions returns a volume whose key "k" has n inline versions, each with its ID as its data.
func manyVersions(t testing.TB, n int) *volumetest.Writer {
	w := bucketWriter(t, volumetest.Options{})
	for i := 1; i <= n; i++ {
		w.Put("bkt", "k", volumetest.Object{VersionID: volumetest.ID(i), Data: []byte(volumetest.ID(i)), Inline: true})
	}
	backdate(t, w)
	return w
}

func backdate(t testing.TB, w *volumetest.Writer) {
	noError(t, os.Chtimes(filepath.Join(w.Dir, "bkt/k/xl.meta"), volumetest.Created(), volumetest.Created()))
}

func getVersions(t testing.TB, v *Volume, n int) {
	for i := 1; i <= n; i++ {
		resp, err := v.Transport().RoundTrip(httptest.NewRequest(http.MethodGet, "/bkt/k?versionId="+volumetest.ID(i), nil))
		noError(t, err)
		data, err := io.ReadAll(resp.Body)
		if noError(t, errors.Join(err, resp.Body.Close())); string(data) != volumetest.ID(i) {
			t.Fatalf("version %d: %q", i, data)
		}
	}
}

func TestCostOfAVersionDoesNotDependOnTheOthers(t *testing.T) {
	allocations := func(n int) float64 {
		v := openWritten(t, manyVersions(t, n), "")
		return testing.AllocsPerRun(1, func() { getVersions(t, v, n) }) / float64(n)
	}
	if few, many := allocations(25), allocations(100); many > 1.2*few {
		t.Errorf("a request makes %.0f allocations with 25 versions, and %.0f with 100", few, many)
	}
}

func TestCachedKeyFollowsItsFile(t *testing.T) {
	w := manyVersions(t, 25)
	v := openWritten(t, w, "")
	getVersions(t, v, 25)
	w.Put("bkt", "k", volumetest.Object{VersionID: volumetest.ID(26), Data: []byte(volumetest.ID(26)), Inline: true})
	backdate(t, w)
	getVersions(t, v, 26)
	noError(t, os.Remove(filepath.Join(w.Dir, "bkt/k/xl.meta")))
	if _, err := v.Object("bkt", "k"); !errors.Is(err, ErrNotFound) {
		t.Errorf("after the deletion: %v", err)
	}
}

func TestFileIsCachedOnlyAfterItsClockHasMovedOn(t *testing.T) {
	dir, second := t.TempDir(), volumetest.Created()
	for modified, tooSoon := range map[time.Time]time.Duration{second: time.Second, second.Add(time.Millisecond): 10 * time.Millisecond} {
		noError(t, os.Chtimes(dir, modified, modified))
		info, err := os.Stat(dir)
		if noError(t, err); isSettled(info, modified.Add(tooSoon)) || !isSettled(info, modified.Add(3*tooSoon)) {
			t.Errorf("wrong for a file from %v", modified)
		}
	}
}

func TestOverwrittenVersionNeverHasTheNewData(t *testing.T) {
	for _, fsMode := range []bool{false, true} {
		w := bucketWriter(t, volumetest.Options{FS: fsMode})
		if w.Put("bkt", "k", volumetest.Object{Data: []byte("old"), Inline: true}); !fsMode {
			backdate(t, w)
		}
		v := openWritten(t, w, "")
		old := newestOf(t, v, "k")
		w.Put("bkt", "k", volumetest.Object{Data: []byte("new"), Inline: true})
		_, err := readRange(v, old, 0, 3)
		wantReason(t, err, "k", ReasonIO)
	}
}

func BenchmarkReadAllVersions(b *testing.B) {
	for _, n := range []int{100, 1000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			w := manyVersions(b, n)
			for b.Loop() {
				getVersions(b, openWritten(b, w, ""), n)
			}
		})
	}
}
