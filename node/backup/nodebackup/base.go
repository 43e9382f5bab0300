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

	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

// Many backups share one registry file, their base, so the directory has it twice. A backup of a cluster also has its
// manifest and its delta twice.

// twinFile is a file that may have a copy.
type twinFile struct {
	path  string
	check func(io.Reader) error
}

func (f twinFile) copyPath() string { return f.path + copySuffix }

func (d *Dir) baseFile(m *Manifest) twinFile {
	return twinFile{d.numbered(m.Base, registrySuffix), metadata.CheckBackup}
}

func (d *Dir) deltaFile(ctx context.Context, m *Manifest) twinFile {
	return twinFile{d.numbered(m.Number, deltaSuffix), func(delta io.Reader) error {
		return d.withBase(ctx, m, func(base io.Reader) error { return metadata.CheckBackupDelta(base, delta) })
	}}
}

func (d *Dir) manifestFile(number int) twinFile {
	return twinFile{d.numbered(number, manifestSuffix), func(r io.Reader) error {
		text, err := io.ReadAll(io.LimitReader(r, largeManifest+1))
		switch {
		case err != nil:
		case len(text) > largeManifest:
			err = checkLargeManifest(io.MultiReader(bytes.NewReader(text), r))
		default:
			_, err = decodeManifest(text, number)
		}
		return err
	}}
}

// registryTwins returns the files of a backup's registry that should have a copy.
func (d *Dir) registryTwins(ctx context.Context, m *Manifest) []twinFile {
	if m.Base != m.Number {
		return []twinFile{d.baseFile(m), d.deltaFile(ctx, m)}
	}
	return []twinFile{d.baseFile(m)}
}

// twins returns all files of a backup that should have a copy.
func (d *Dir) twins(ctx context.Context, m *Manifest) []twinFile {
	return append(d.registryTwins(ctx, m), d.manifestFile(m.Number))
}

// isDamage reports whether err proves that a file is damaged or lost.
func isDamage(err error) bool {
	return !vfs.Inconclusive(err) && (errors.Is(err, ErrDamaged) || errors.Is(err, metadata.ErrDamaged) || errors.Is(err, fs.ErrNotExist))
}

// isUnusable reports whether a file is damaged, or its drive fails to read it. Either is a reason to use another copy.
func isUnusable(err error) bool { return isDamage(err) || errors.Is(err, syscall.EIO) }

// checkFile verifies the checksums of a file. It reads each file only once.
func (d *Dir) checkFile(ctx context.Context, path string, check func(io.Reader) error) error {
	err, known := d.checked[path]
	if !known {
		if err = d.withFile(ctx, path, check); errors.Is(err, metadata.ErrDamaged) {
			err = fmt.Errorf("%s: %w", path, err)
		}
		d.checked[path] = err
	}
	return err
}

// intactCopy returns the path of a file, or that of its copy if only that is intact.
func (d *Dir) intactCopy(ctx context.Context, f twinFile) (string, error) {
	err := d.checkFile(ctx, f.path, f.check)
	if isUnusable(err) {
		if err := d.checkFile(ctx, f.copyPath(), f.check); !isDamage(err) {
			return f.copyPath(), err
		}
	}
	return f.path, err
}

// DamagedCopies returns the damaged ones among the files that a backup has twice.
func (d *Dir) DamagedCopies(ctx context.Context, m *Manifest) (paths []string) {
	for _, f := range d.twins(ctx, m) {
		paths = append(paths, d.damagedTwins(ctx, f)...)
	}
	return paths
}

// damagedTwins does not count an absent copy, because release 0.4 wrote none.
func (d *Dir) damagedTwins(ctx context.Context, f twinFile) (paths []string) {
	for _, path := range []string{f.path, f.copyPath()} {
		if err := d.checkFile(ctx, path, f.check); isUnusable(err) && (path == f.path || !errors.Is(err, fs.ErrNotExist)) {
			paths = append(paths, path)
		}
	}
	return paths
}

// CheckRegistry verifies the checksums of a backup's registry. After an error, it cannot be restored.
func (d *Dir) CheckRegistry(ctx context.Context, m *Manifest) error {
	_, err := d.intactCopy(ctx, d.baseFile(m))
	if err == nil && m.Base != m.Number {
		_, err = d.intactCopy(ctx, d.deltaFile(ctx, m))
	}
	if err != nil {
		err = fmt.Errorf("the registry of backup %d: %w", m.Number, err)
	}
	return err
}

// duplicate writes the copy of a file that is missing or damaged, if any.
func (b *creation) duplicate(ctx context.Context, f twinFile) error {
	from, err := b.intactCopy(ctx, f)
	if err != nil {
		return err
	}
	to := f.copyPath()
	if to == from {
		to = f.path
	}
	if b.checkFile(ctx, to, f.check) == nil && bytes.Equal(startOf(from), startOf(to)) {
		return nil
	}
	damaged := b.damagedTwins(ctx, f)
	err = writeFile(to, func(w io.Writer) error {
		return b.withFile(ctx, from, func(r io.Reader) error {
			_, err := io.Copy(b.to.Limit(w), r)
			return err
		})
	})
	if err != nil {
		return err
	}
	delete(b.checked, to)
	if err := b.checkFile(ctx, to, f.check); err != nil {
		return err
	}
	if len(damaged) > 0 {
		b.warn("%s was damaged, and was repaired from its copy; check that drive", to)
	}
	return nil
}

// repairCopies gives each file of the backups its copy again.
func (b *creation) repairCopies(ctx context.Context, backups []*Manifest) {
	seen := map[string]bool{}
	for _, m := range backups {
		for _, f := range b.twins(ctx, m) {
			if seen[f.path] {
				continue
			}
			seen[f.path] = true
			if err := b.duplicate(ctx, f); err != nil {
				b.warn("%s has no second copy: %v", f.path, err)
			}
		}
	}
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
