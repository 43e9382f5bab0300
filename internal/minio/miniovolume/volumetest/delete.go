package volumetest

import (
	"os"
	"path/filepath"
	"slices"
)

// Delete permanently removes one version from an xl-single volume. The ID of the null version is empty.
func (w *Writer) Delete(bucket, key, versionID string) {
	w.t.Helper()
	name := bucket + "/" + key
	versions := w.versions[name]
	i := slices.IndexFunc(versions, func(v *version) bool { return v.VersionID == versionID })
	if i < 0 || w.options.FS {
		w.t.Fatalf("no xl.meta has version %q of %q", versionID, name)
	}
	folder := filepath.Join(w.Dir, folderOf(bucket, key))
	w.check(os.RemoveAll(filepath.Join(folder, versions[i].dataDir)))
	w.versions[name] = slices.Delete(versions, i, i+1)
	if len(w.versions[name]) > 0 {
		w.writeXL(bucket, key, w.versions[name])
		return
	}
	w.check(os.Remove(filepath.Join(w.Dir, w.MetadataFile(bucket, key))))
	_ = os.Remove(folder) // it stays if it holds other objects
}
