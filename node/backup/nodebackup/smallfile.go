package nodebackup

import (
	"fmt"
	"io"
	"os"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/vfs"
)

// Limits of the files that are read into memory. A larger file is damaged.
const (
	maxManifestBytes = 256 << 20
	maxRecordBytes   = 8 << 20
	maxPinBytes      = 4 << 10
)

func errTooLarge(limit int64) error {
	return fmt.Errorf("%w: it is larger than %s", ErrDamaged, units.FormatBytes(limit))
}

func readAtMost(r io.Reader, limit int64) ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(r, limit+1))
	if int64(len(b)) > limit {
		return nil, errTooLarge(limit)
	}
	return b, err
}

func readSmallFile(path string, limit int64) ([]byte, error) {
	switch info, err := os.Stat(path); {
	case err != nil:
		return nil, err
	case info.Size() > limit:
		return nil, fmt.Errorf("%s: %w", path, errTooLarge(limit))
	case info.Mode()&(os.ModeNamedPipe|os.ModeDevice) != 0: // a read might never end
		return nil, fmt.Errorf("%s: %w: it is not a regular file", path, ErrDamaged)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAtMost(f, limit)
}

// giveToOwner lets the account that makes the backups read a file that root has added.
func (d *Dir) giveToOwner(path string) {
	if info, err := os.Stat(d.file(chunksName)); err == nil && os.Geteuid() == 0 {
		uid, gid := vfs.Owner(info)
		_ = os.Lchown(path, uid, gid) // nothing is lost if that account cannot read it
	}
}
