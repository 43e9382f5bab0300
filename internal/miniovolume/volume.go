package miniovolume

import (
	"errors"
	"io"
	"iter"
	"os"
	"path/filepath"
)

type storedVersion struct{}

// Volume is an open MinIO volume. It is safe for concurrent use.
type Volume struct {
	dir    string
	keys   Keys
	format Format
	id     string
}

// IsVolume reports whether MinIO has formatted dir.
func IsVolume(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, SystemBucket, "format.json"))
	return err == nil
}

// Open opens the volume in dir.
func Open(dir string, keys Keys) (*Volume, error) { return &Volume{dir: dir, keys: keys}, nil }

// Close releases the volume's directory.
func (v *Volume) Close() error { return nil }

// Dir returns the directory of the volume.
func (v *Volume) Dir() string { return v.dir }

// Format returns the layout of the volume.
func (v *Volume) Format() Format { return v.format }

// ID returns MinIO's deployment ID.
func (v *Volume) ID() string { return v.id }

// Buckets returns all buckets in name order.
func (v *Volume) Buckets() ([]Bucket, error) { return nil, errors.ErrUnsupported }

// Bucket returns one bucket, or ErrNoBucket.
func (v *Volume) Bucket(name string) (Bucket, error) { return Bucket{}, errors.ErrUnsupported }

// Walk yields the objects whose keys start with prefix and are at least from, in byte order.
func (v *Volume) Walk(bucket, prefix, from string) iter.Seq2[Object, error] { return nil }

// Object returns the versions of a key, or ErrNoBucket or ErrNotFound.
func (v *Volume) Object(bucket, key string) (Object, error) { return Object{}, errors.ErrUnsupported }

// Read returns length bytes of a version, starting at offset.
func (v *Volume) Read(version Version, offset, length int64) (io.ReadCloser, error) {
	return nil, errors.ErrUnsupported
}

// ReadSystem returns one of MinIO's own objects as it is stored, or ErrNotFound.
func (v *Volume) ReadSystem(key string) ([]byte, error) { return nil, errors.ErrUnsupported }

// ListSystem yields the keys of MinIO's own objects that start with prefix, in byte order.
func (v *Volume) ListSystem(prefix string) iter.Seq2[string, error] { return nil }

// ReadConfig is ReadSystem, and decrypts the object if it is encrypted with the KMS key or the root credentials.
func (v *Volume) ReadConfig(key string) ([]byte, error) { return nil, errors.ErrUnsupported }
