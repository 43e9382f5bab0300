package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// A sector is a small file that is overwritten in place. It has 512 bytes, because a disk writes that many bytes
// atomically. The last four bytes are the CRC-32C of the payload before them. The file never grows, so it can be
// written when the disk is full.
const (
	SectorSize    = 512
	SectorPayload = SectorSize - 4
)

// Sector is an open sector file. The field `what` describes the file's contents in error messages.
type Sector struct {
	f    vfs.File
	what string
}

// CreateSector durably creates a sector file. It writes a temporary file and renames it, so that a crash leaves
// either a complete file or none.
func CreateSector(fs vfs.FS, path string, payload []byte) error {
	f, err := fs.Create(path+NewSuffix, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(encodeSector(payload))
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := fs.Rename(path+NewSuffix, path); err != nil {
		return err
	}
	return SyncDir(fs, filepath.Dir(path))
}

// OpenSector opens a sector file. It returns ErrDamaged if the file does not exist.
func OpenSector(fs vfs.FS, path, what string) (*Sector, error) {
	if _, err := fs.Stat(path); errors.Is(err, os.ErrNotExist) {
		return nil, Damaged(what, err)
	}
	f, err := fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	return &Sector{f, what}, nil
}

// Read returns the payload, padded with zeros to SectorPayload bytes. It returns ErrDamaged if the size or
// checksum of the file is wrong.
func (s *Sector) Read() ([]byte, error) {
	b := make([]byte, SectorSize+1)
	n, err := s.f.ReadAt(b, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("read %s: %w", s.what, err)
	}
	b, err = decodeSector(b[:n])
	if err != nil {
		return nil, Damaged(s.what, err)
	}
	return b, nil
}

// Write replaces the payload. If sync is true, it returns only when the new payload would survive a power loss.
func (s *Sector) Write(b []byte, sync bool) error {
	if _, err := s.f.WriteAt(encodeSector(b), 0); err != nil {
		return fmt.Errorf("write %s: %w", s.what, err)
	}
	if !sync {
		return nil
	}
	if err := s.f.SyncData(); err != nil {
		return fmt.Errorf("sync %s: %w", s.what, err)
	}
	return nil
}

// Close closes the file.
func (s *Sector) Close() error { return s.f.Close() }

func encodeSector(payload []byte) []byte {
	b := make([]byte, SectorSize)
	copy(b[:SectorPayload], payload)
	binary.LittleEndian.PutUint32(b[SectorPayload:], crc32.Checksum(b[:SectorPayload], codec.Castagnoli))
	return b
}

func decodeSector(b []byte) ([]byte, error) {
	if len(b) != SectorSize {
		return nil, fmt.Errorf("%w: sector of %d bytes", codec.ErrMalformed, len(b))
	}
	if crc32.Checksum(b[:SectorPayload], codec.Castagnoli) != binary.LittleEndian.Uint32(b[SectorPayload:]) {
		return nil, fmt.Errorf("%w: sector checksum", codec.ErrMalformed)
	}
	return b[:SectorPayload], nil
}

// CheckKind checks that b begins with the four bytes of `magic`, followed by one byte that equals `version`.
func CheckKind(b []byte, magic string, version byte) error {
	switch {
	case len(b) < 5 || string(b[:4]) != magic:
		return fmt.Errorf("%w: magic %q, want %q", codec.ErrMalformed, b[:min(4, len(b))], magic)
	case b[4] != version:
		return fmt.Errorf("%s version %d; this binary reads %d", magic, b[4], version)
	}
	return nil
}
