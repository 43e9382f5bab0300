package miniovolume

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
)

func TestExtractGivesMinIOOnlyTheUnreadableKeys(t *testing.T) {
	for _, fsMode := range []bool{false, true} {
		w := volumetest.New(t, volumetest.Options{FS: fsMode})
		w.Bucket("photos", volumetest.Settings{Tagging: "<Tagging/>"})
		w.Bucket("other", volumetest.Settings{})
		w.Put("photos", "a/secret", volumetest.Object{Data: []byte("secret"), SSEC: true})
		w.Put("photos", "damaged", volumetest.Object{Data: []byte("damaged")})
		w.Put("photos", "plain", volumetest.Object{Data: []byte("plain")})
		w.DamageMetadata("photos", "damaged")
		markPartlyFreed(t, w)
		v, err := Open(w.Dir, Keys{})
		noError(t, err)
		defer v.Close()

		dir := filepath.Join(t.TempDir(), "new")
		if keys, err := v.Extract(t.Context(), dir, false); err != nil || keys != 2 {
			t.Fatalf("extracted %d keys: %v", keys, err)
		}
		if !IsPartlyFreed(w.Dir) || IsPartlyFreed(dir) {
			t.Error("MinIO must start only on the new volume")
		}
		for key, want := range map[string]bool{"a/secret": true, "damaged": true, "plain": false} {
			for _, name := range []string{w.DataFile("photos", key), w.MetadataFile("photos", key)} {
				original, err := os.ReadFile(filepath.Join(w.Dir, name))
				noError(t, err)
				if got, _ := os.ReadFile(filepath.Join(dir, name)); bytes.Equal(got, original) != want {
					t.Errorf("%s: copied is %t", name, !want)
				}
			}
		}
		extracted, err := Open(dir, Keys{})
		noError(t, err)
		defer extracted.Close()
		if buckets, err := extracted.Buckets(); err != nil || len(buckets) != 1 || buckets[0].Tagging == nil {
			t.Errorf("want one bucket with its settings: %+v, %v", buckets, err)
		}
		_, err = extracted.ReadConfig("config/config.json")
		noError(t, err)
		if keys, err := v.Extract(t.Context(), t.TempDir(), true); err != nil || keys != 3 {
			t.Errorf("extracted %d of all keys: %v", keys, err)
		}
		for _, refused := range []string{dir, w.Dir, filepath.Join(w.Dir, "new", "volume")} {
			if _, err := v.Extract(t.Context(), refused, false); err == nil {
				t.Errorf("%s is accepted", refused)
			}
		}
	}
}
