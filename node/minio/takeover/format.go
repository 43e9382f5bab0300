package takeover

import (
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
)

// retiredFormat replaces MinIO's format.json. MinIO does not know the format, and refuses to start with its name.
const retiredFormat = `{"version":"1","format":"moved-to-partstore","note":"The objects are now in ../` + datadir.VolumeDataDir + `, which only Partstore can read."}` + "\n"

func retire(dir string) error { return writeFormat(dir, retiredFormat) }

// writeFormat replaces MinIO's format.json. It writes the new file outside MinIO's system folder, because after a crash
// a temporary file in that folder would look like a run of MinIO.
func writeFormat(dir, text string) error {
	const staged = ".partstore-format.json"
	if err := datadir.SaveNote(dir, staged, text); err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(dir, staged), systemPath(dir, "format.json")); err != nil {
		return err
	}
	return vfs.OS{}.SyncDir(systemPath(dir))
}

func readRetired(dir string) (bool, error) {
	text, err := os.ReadFile(systemPath(dir, "format.json"))
	return string(text) == retiredFormat, err
}

// isRetired is readRetired for a caller that goes on to open the volume, which fails if it is retired or unreadable.
func isRetired(dir string) bool {
	retired, _ := readRetired(dir)
	return retired
}

// freeingHasBegun reports whether the volume is partly freed or retired. It checks in the order in which that happens.
func freeingHasBegun(dir string) (bool, error) {
	if partlyFreed, err := miniovolume.ReadPartlyFreed(dir); err != nil || partlyFreed {
		return partlyFreed, err
	}
	return readRetired(dir)
}

// markPartlyFreed makes MinIO and release 0.5 refuse the volume, which stays readable for this release.
func markPartlyFreed(dir string, minioFormat []byte) error {
	text, err := miniovolume.PartlyFreedFormat(minioFormat)
	if err != nil {
		return err
	}
	return writeFormat(dir, string(text))
}

// reopenRetired makes a volume readable again that release 0.5 retired before it deleted the objects.
func reopenRetired(dir string, fsMode bool) error {
	if fsMode {
		return markPartlyFreed(dir, []byte(`{"version":"1","format":"fs","fs":{"version":"2"}}`))
	}
	return markPartlyFreed(dir, []byte(`{"version":"1","format":"xl-single","xl":{"version":"3","sets":[[""]]}}`))
}
