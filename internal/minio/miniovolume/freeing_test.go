package miniovolume

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
)

func markPartlyFreed(t *testing.T, w *volumetest.Writer) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(w.Dir, formatFile))
	noError(t, err)
	data, err = PartlyFreedFormat(data)
	noError(t, err)
	w.WriteFile(formatFile, data)
	return data
}

func TestPartlyFreedVolumeStaysReadable(t *testing.T) {
	for _, format := range []Format{FormatXL, FormatFS} {
		w := bucketWriter(t, volumetest.Options{FS: format == FormatFS})
		if IsPartlyFreed(w.Dir) {
			t.Errorf("%s: a new volume is partly freed", format)
		}
		data := markPartlyFreed(t, w)
		var outer struct{ Format string }
		noError(t, json.Unmarshal(data, &outer))
		if outer.Format != "partly-moved-to-partstore" || !IsPartlyFreed(w.Dir) || !bytes.Equal(markPartlyFreed(t, w), data) {
			t.Errorf("%s: %s", format, data)
		}
		if v := openWritten(t, w, ""); v.Format() != format || v.ID() != volumetest.DeploymentID {
			t.Errorf("%s: opened as %s, %s", format, v.Format(), v.ID())
		}
	}
	for _, bad := range []string{"", `{"version":"1","format":"moved-to-partstore"}`, `{"version":"1","format":"partly-moved-to-partstore"}`} {
		if _, err := PartlyFreedFormat([]byte(bad)); err == nil {
			t.Errorf("%q was accepted", bad)
		}
	}
}

func TestFilesAreThoseOfTheVersionsThatWereRead(t *testing.T) {
	for _, fsMode := range []bool{false, true} {
		w, data := bucketWriter(t, volumetest.Options{FS: fsMode}), []byte("data")
		w.Put("bkt", "k", volumetest.Object{Parts: [][]byte{data, data}})
		last := w.DataFile("bkt", "k")
		want := []string{last, w.MetadataFile("bkt", "k")}
		if !fsMode {
			w.Put("bkt", "k", volumetest.Object{VersionID: volumetest.ID(1), Data: data, Purged: true})
			want = []string{"bkt/k/xl.meta", path.Dir(last) + "/part.1", last, w.DataFile("bkt", "k")}
			w.Put("bkt", "k", volumetest.Object{VersionID: volumetest.ID(2), Data: data, Inline: true})
			w.Put("bkt", "k", volumetest.Object{VersionID: volumetest.ID(3), DeleteMarker: true})
			w.Put("bkt", "k/below", volumetest.Object{Data: data})
			w.WriteFile("bkt/k/"+volumetest.ID(9)+"/part.1", data)
			w.WriteFile(path.Dir(last)+"/part.3", data)
		}
		v := openWritten(t, w, "")
		o, err := v.Object("bkt", "k")
		noError(t, err)
		if got := v.Files("bkt", o); !slices.Equal(got, want) {
			t.Errorf("FS %t:\n got %q\nwant %q", fsMode, got, want)
		}
		w.Put("bkt", "k", volumetest.Object{VersionID: volumetest.ID(4), Data: data})
		if got := v.Files("bkt", o); got != nil {
			t.Errorf("FS %t: after a change: %q", fsMode, got)
		}
	}
}

func TestFolderThatFreeingEmptiedIsNoObject(t *testing.T) {
	w := bucketWriter(t, volumetest.Options{FS: true})
	w.Put("bkt", "emptied/k", volumetest.Object{})
	w.Put("bkt", "folder/", volumetest.Object{})
	noError(t, os.Chtimes(filepath.Join(w.Dir, "bkt/folder"), volumetest.Created(), volumetest.Created()))
	v := openWritten(t, w, "")
	markPartlyFreed(t, w)
	noError(t, os.Remove(filepath.Join(w.Dir, "bkt/emptied/k")))
	if got := walkedKeys(t, v, "", ""); !slices.Equal(got, []string{"folder/"}) {
		t.Errorf("keys %q", got)
	}
}

func TestKeyIsIntactOrAbsentWhileItIsFreed(t *testing.T) {
	for _, fsMode := range []bool{false, true} {
		w, written := bucketWriter(t, volumetest.Options{FS: fsMode}), volumetest.Object{Data: []byte("data")}
		markPartlyFreed(t, w)
		v := openWritten(t, w, "")
		for i := range 100 {
			key := fmt.Sprintf("%d/k", i)
			w.Put("bkt", key, written)
			o, err := v.Object("bkt", key)
			noError(t, err)
			done := make(chan error, 1)
			go func() {
				var err error
				for _, name := range append(v.Files("bkt", o), "bkt/"+path.Dir(key)) {
					err = errors.Join(err, os.RemoveAll(filepath.Join(w.Dir, name)))
				}
				done <- err
			}()
			for len(done) == 0 {
				for o, err := range v.Walk("bkt", "", "") {
					if err != nil || o.Unreadable != nil || o.Versions[0].ETag != written.ETag() {
						t.Errorf("FS %t: %+v, %v", fsMode, o, err)
					}
				}
			}
			noError(t, <-done)
		}
	}
}
