package miniovolume

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
)

const (
	formatFile    = SystemBucket + "/format.json"
	maxFormatSize = 1 << 20
)

// Volume is an open MinIO volume. It is safe for concurrent use.
type Volume struct {
	dir    string
	root   *os.Root
	top    *os.File // the same folder, for openWithoutLinks
	keys   Keys
	kms    *staticKey // nil without a key
	format Format
	id     string

	leftoverLog *slog.Logger // optional

	listings fileCache[[]string]
	objects  fileCache[Object]
}

// IsVolume reports whether MinIO has formatted dir.
func IsVolume(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, filepath.FromSlash(formatFile)))
	return err == nil
}

// Open opens the volume in dir. It returns ErrNotVolume, ErrSeveralDrives, or ErrKey if it finds that
// the volume needs a KMS key other than the one in keys. The root credentials are not checked, because
// only ReadConfig needs them.
func Open(dir string, keys Keys) (*Volume, error) {
	v := &Volume{dir: dir, keys: keys}
	if err := v.open(); err != nil {
		_ = v.Close()
		return nil, fmt.Errorf("open %q: %w", dir, err)
	}
	return v, nil
}

func (v *Volume) open() (err error) {
	var data []byte
	if err = v.openDir(); err == nil {
		data, err = v.readFile(formatFile, maxFormatSize)
	}
	if isAbsent(err) {
		return fmt.Errorf("%w: it has no %s", ErrNotVolume, formatFile)
	} else if err != nil {
		return nameFailure(SystemBucket, "format.json", "", err)
	}
	if v.format, v.id, err = parseFormat(data); err != nil {
		return err
	}
	if v.kms, err = parseStaticKey(v.keys.KMSSecretKey); err != nil {
		return err
	}
	return v.checkKey()
}

func (v *Volume) openDir() (err error) {
	if v.root, err = os.OpenRoot(v.dir); err == nil {
		v.top, err = v.root.Open(".")
	}
	return err
}

// parseFormat returns the layout and the deployment ID in format.json.
func parseFormat(data []byte) (Format, string, error) {
	var f struct {
		Version, Format, ID string
		FS                  struct{ Version string }
		XL                  struct {
			Version string
			Sets    [][]string
		}
	}
	data, _ = minioFormat(data)
	if err := json.Unmarshal(data, &f); err != nil {
		return "", "", fmt.Errorf("%s is damaged: %w", formatFile, err)
	}
	drives := 0
	for _, set := range f.XL.Sets {
		drives += len(set)
	}
	switch {
	case f.Format == "xl" || drives > 1:
		return "", "", fmt.Errorf("%w: only a single-drive volume can be read; start MinIO, and copy its data with `partctl migrate`", ErrSeveralDrives)
	case f.Version == "1" && f.Format == string(FormatXL) && f.XL.Version == "3" && drives == 1:
		return FormatXL, f.ID, nil
	case f.Version == "1" && f.Format == string(FormatFS) && (f.FS.Version == "1" || f.FS.Version == "2"):
		return FormatFS, f.ID, nil
	}
	return "", "", fmt.Errorf("%s has the unknown format %.40q, version %.10q/%.10q: %w", formatFile, f.Format, f.Version, f.XL.Version+f.FS.Version, errors.ErrUnsupported)
}

// Close releases the volume's directory.
func (v *Volume) Close() error {
	if v.root == nil {
		return nil
	}
	_ = v.top.Close() // it fails only if it is not open
	return v.root.Close()
}

// Dir returns the directory of the volume.
func (v *Volume) Dir() string { return v.dir }

// Format returns the layout of the volume.
func (v *Volume) Format() Format { return v.format }

// ID returns MinIO's deployment ID.
func (v *Volume) ID() string { return v.id }
