package nodebackup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/partstore/partstore/metadata"
)

// Many backups share one registry file, their base, so the directory has it twice.

// isDamage tells a file that is damaged or lost from one that this process cannot read now.
func isDamage(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, metadata.ErrDamaged) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EIO)
}

// checkFile verifies the checksums of a registry file. It reads each file only once.
func (d *Dir) checkFile(ctx context.Context, path string) error {
	err, known := d.checked[path]
	if !known {
		if err = withFile(ctx, path, metadata.CheckBackup); errors.Is(err, metadata.ErrDamaged) {
			err = fmt.Errorf("%s: %w", path, err)
		}
		d.checked[path] = err
	}
	return err
}

// baseFile returns an intact copy of a base.
func (d *Dir) baseFile(ctx context.Context, base int) (string, error) {
	path, second := d.numbered(base, registrySuffix), d.numbered(base, copySuffix)
	err := d.checkFile(ctx, path)
	if isDamage(err) && d.checkFile(ctx, second) == nil {
		return second, nil
	}
	return path, err
}

// DamagedCopies returns the damaged copies of a backup's base. Release 0.4 wrote no second copy,
// so its absence is not damage.
func (d *Dir) DamagedCopies(ctx context.Context, m *Manifest) (paths []string) {
	for _, suffix := range []string{registrySuffix, copySuffix} {
		path := d.numbered(m.Base, suffix)
		if err := d.checkFile(ctx, path); isDamage(err) && (suffix == registrySuffix || !errors.Is(err, fs.ErrNotExist)) {
			paths = append(paths, path)
		}
	}
	return paths
}

// CheckRegistry verifies the checksums of a backup's registry. After an error, it cannot be restored.
func (d *Dir) CheckRegistry(ctx context.Context, m *Manifest) error {
	err := d.withBase(ctx, m, func(base io.Reader) error {
		if m.Base == m.Number {
			return nil
		}
		return withFile(ctx, d.numbered(m.Number, deltaSuffix), func(delta io.Reader) error { return metadata.CheckBackupDelta(base, delta) })
	})
	if err != nil {
		err = fmt.Errorf("the registry of backup %d: %w", m.Number, err)
	}
	return err
}

// duplicateBase writes the copy of a backup's base that is missing or damaged, if any.
func (b *creation) duplicateBase(ctx context.Context, m *Manifest) error {
	from, err := b.baseFile(ctx, m.Base)
	if err != nil {
		return err
	}
	to := b.numbered(m.Base, copySuffix)
	if to == from {
		to = b.numbered(m.Base, registrySuffix)
	}
	if b.checkFile(ctx, to) == nil && bytes.Equal(startOf(from), startOf(to)) {
		return nil
	}
	damaged := b.DamagedCopies(ctx, m)
	err = writeFile(to, func(w io.Writer) error {
		return withFile(ctx, from, func(r io.Reader) error {
			_, err := io.Copy(b.to.Limit(w), r)
			return err
		})
	})
	if err != nil {
		return err
	}
	delete(b.checked, to)
	if err := b.checkFile(ctx, to); err != nil {
		return err
	}
	if len(damaged) > 0 {
		b.warn("%s was damaged, and was repaired from its copy; check that drive", to)
	}
	return nil
}

// startOf returns the bytes that identify a registry file. An older partctl can leave the copy of an
// interrupted backup beside a new one with the same number.
func startOf(path string) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	b, _ := io.ReadAll(io.LimitReader(f, 4096))
	return b
}
