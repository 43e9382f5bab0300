package miniovolume

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
)

func walkedKeys(t *testing.T, v *Volume, prefix, from string) (keys []string) {
	t.Helper()
	for object, err := range v.Walk("bkt", prefix, from) {
		noError(t, err)
		keys = append(keys, object.Key)
	}
	return keys
}

func TestWalkIsInKeyOrderFromAnyKey(t *testing.T) {
	both := []string{".dot", "a b", "a-b/c", "a-b-c", "a.b", "a/b/c", "a/b-c", "a/d/", "a0", "e/", "e-", "x/xl.meta", "é/ü"}
	for _, fs := range []bool{false, true} {
		keys := slices.Clone(both)
		if !fs { // a key that is also a prefix
			keys = append(keys, "a", "a/", "a-b", "a-b/", "a/b", "a/b/", "a__XLDIR__/z")
		}
		slices.Sort(keys)
		w, points := bucketWriter(t, volumetest.Options{FS: fs}), []string{"", "\xff", "a//", "a/../", "a/\xff", "a-b/\xff"}
		for _, key := range keys {
			w.Put("bkt", key, volumetest.Object{Data: []byte("x")})
			points = append(points, key, key+"\x00", key[:len(key)-1])
		}
		v := openWritten(t, w, "")
		for _, prefix := range []string{"", "a", "a/", "a-", "a/b", "a/d/", "nothing/"} {
			for _, from := range points {
				want := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return key < from || !strings.HasPrefix(key, prefix) })
				if got := walkedKeys(t, v, prefix, from); !slices.Equal(got, want) {
					t.Fatalf("FS %t, prefix %q, from %q:\n got %q\nwant %q", fs, prefix, from, got, want)
				}
			}
		}
	}
}

func TestLargeFolderIsSortedOnceUntilItChanges(t *testing.T) {
	w := bucketWriter(t, volumetest.Options{FS: true})
	for i := range minCachedEntries {
		w.WriteFile(fmt.Sprintf("bkt/%04d", i), nil)
	}
	noError(t, os.Chtimes(filepath.Join(w.Dir, "bkt"), volumetest.Created(), volumetest.Created()))
	v := openWritten(t, w, "")
	first, err := v.list("bkt")
	noError(t, err)
	second, err := v.list("bkt")
	if noError(t, err); &first[0] != &second[0] {
		t.Error("the folder was read again")
	}
	w.WriteFile("bkt/new", nil)
	if got := walkedKeys(t, v, "", "1"); !slices.Equal(got, []string{"new"}) {
		t.Errorf("after a change: %q", got)
	}
}

func TestLinksAreNamedAndNotFollowed(t *testing.T) {
	for _, fs := range []bool{false, true} {
		w, outside := bucketWriter(t, volumetest.Options{FS: fs}), bucketWriter(t, volumetest.Options{FS: fs})
		outside.Put("bkt", "secret", volumetest.Object{Data: []byte("x")})
		w.Put("bkt", "z", volumetest.Object{})
		for name, target := range map[string]string{"bkt/loop": ".", "bkt/out": outside.Dir + "/bkt", "linked": outside.Dir + "/bkt"} {
			noError(t, os.Symlink(target, filepath.Join(w.Dir, name)))
		}
		v := openWritten(t, w, "")
		if got := walkedKeys(t, v, "", ""); !slices.Equal(got, []string{"loop", "out", "z"}) {
			t.Errorf("FS %t: keys %q", fs, got)
		}
		for _, key := range []string{"loop", "out", "out/secret"} {
			object, err := v.Object("bkt", key)
			noError(t, err)
			wantReason(t, object.Unreadable, key, ReasonUnsupported)
		}
		bucket, err := v.Bucket("linked")
		noError(t, err)
		wantReason(t, bucket.Unreadable, "", ReasonUnsupported)
	}
}

func TestKeysCannotLeaveTheirBucket(t *testing.T) {
	for _, fs := range []bool{false, true} {
		w := bucketWriter(t, volumetest.Options{FS: fs})
		w.Put("bkt", "a/b", volumetest.Object{})
		w.Put("bkt", "d/", volumetest.Object{})
		v := openWritten(t, w, "")
		for _, key := range []string{
			"", "/", "a", "a/", "/a/b", "a//b", "a/./b", "a/b/", "a/b\x00", "d//", "d__XLDIR__", "../bkt/a/b",
			"../.minio.sys/config/config.json", strings.Repeat("k", 300),
		} {
			if object, err := v.Object("bkt", key); !errors.Is(err, ErrNotFound) {
				t.Errorf("FS %t, key %q: %+v, %v", fs, key, object, err)
			}
		}
		for _, bucket := range []string{"", "..", SystemBucket, "bkt/a", "missing"} {
			if _, err := v.Object(bucket, "config/config.json"); !errors.Is(err, ErrNoBucket) {
				t.Errorf("FS %t, bucket %q: %v", fs, bucket, err)
			}
		}
	}
}

func TestFolderThatCannotBeWalkedIsNamed(t *testing.T) {
	w := bucketWriter(t, volumetest.Options{FS: true})
	deep := strings.Repeat(strings.Repeat("d", 249)+"/", 9)
	w.WriteFile("bkt/"+deep+"file", nil)
	w.WriteFile("bkt/z", nil)
	v := openWritten(t, w, "")
	if got := walkedKeys(t, v, "", ""); !slices.Equal(got, []string{deep, "z"}) {
		t.Errorf("keys %q", got)
	}
	if got := walkedKeys(t, v, "", deep+"\x00"); !slices.Equal(got, []string{"z"}) {
		t.Errorf("after the folder: %q", got)
	}
	var failed error
	for _, failed = range v.Walk("bkt", "", deep+"a") {
		break
	}
	wantReason(t, failed, deep, ReasonUnsupported)
}

func TestDataWithoutMetadataIsNamedButIsNoObject(t *testing.T) {
	w := bucketWriter(t, volumetest.Options{})
	for _, key := range []string{"a", "half", "half/below", "hidden"} {
		w.Put("bkt", key, volumetest.Object{Data: []byte("x"), Purged: key == "hidden"})
	}
	noError(t, os.Remove(filepath.Join(w.Dir, w.MetadataFile("bkt", "half"))))
	v := openWritten(t, w, "")
	if got := walkedKeys(t, v, "", ""); !slices.Equal(got, []string{"a", "half/below"}) {
		t.Errorf("keys %q", got)
	}
	if o, err := v.Object("bkt", "half"); !errors.Is(err, ErrNotFound) {
		t.Errorf("%+v, %v", o, err)
	}
	var log strings.Builder
	v.LogLeftovers(slog.New(slog.NewTextHandler(&log, nil)))
	view := &s3View{volume: v}
	for range 2 {
		page, err := view.list(t.Context(), listRequest{bucket: "bkt", limit: maxPageEntries})
		if noError(t, err); page.count() != 2 || strings.Count(log.String(), "bkt/half/") != 1 {
			t.Errorf("listed %+v, and logged %q", page.Entries, &log)
		}
	}
	var all []string
	for o, err := range v.WalkAll("bkt", "") {
		noError(t, err)
		all = append(all, o.Key+":"+o.Leftover)
	}
	if want := []string{"a:", "half:" + filepath.Dir(w.DataFile("bkt", "half")), "half/below:"}; !slices.Equal(all, want) {
		t.Errorf("got %q, want %q", all, want)
	}
}

func TestVolumeIsReadableWithoutTheFastWayToOpenFiles(t *testing.T) {
	w := bucketWriter(t, volumetest.Options{})
	w.Put("bkt", "a/b", volumetest.Object{Data: []byte("data")})
	v := openWritten(t, w, "")
	noError(t, v.top.Close())
	keys := walkedKeys(t, v, "", "")
	if got, err := readRange(v, newestOf(t, v, "a/b"), 0, 4); string(got) != "data" || !slices.Equal(keys, []string{"a/b"}) {
		t.Errorf("keys %q, data %q, %v", keys, got, err)
	}
}

func TestEstimateOfEvenFoldersIsExact(t *testing.T) {
	for _, fs := range []bool{false, true} {
		w := bucketWriter(t, volumetest.Options{FS: fs})
		for i := range 50 {
			w.Put("bkt", fmt.Sprintf("top/%d/%d", i/10, i%10), volumetest.Object{Inline: true})
		}
		v := openWritten(t, w, "")
		for after, want := range map[string]int64{"": 50, "top/1/2": 37, "top/4/9": 0} {
			if got := v.EstimateVersions(t.Context(), "bkt", after, 3); got != want {
				t.Errorf("FS %t, after %q: %d, want %d", fs, after, got, want)
			}
		}
	}
}
