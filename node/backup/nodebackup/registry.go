package nodebackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

// pipe runs write and read together, so that read gets what write produces.
func pipe(write func(io.Writer) error, read func(io.Reader) error) error {
	r, w := io.Pipe()
	written := make(chan error, 1)
	go func() {
		err := write(w)
		w.CloseWithError(err)
		written <- err
	}()
	err := read(r)
	r.CloseWithError(nil)
	if cause := <-written; cause != nil && !errors.Is(cause, io.ErrClosedPipe) {
		return cause // the reader only saw a stream that ends early
	}
	return err
}

// withFile passes an open file to use. Reads fail once ctx has ended.
func (d *Dir) withFile(ctx context.Context, path string, use func(io.Reader) error) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	defer context.AfterFunc(ctx, func() { _ = f.Close() })()
	file := &fileReader{file: f, watch: d.watch}
	if err := use(file); err != nil && ctx.Err() == nil {
		return cmp.Or(file.failure, err)
	}
	return context.Cause(ctx)
}

// fileReader remembers a failed read, which a decoder may report as damage.
type fileReader struct {
	file    *os.File
	watch   *watchdog
	failure error
}

func (r *fileReader) Read(p []byte) (int, error) {
	n, err := r.file.Read(p)
	r.watch.advance()
	if vfs.Inconclusive(err) {
		r.failure = err
	}
	return n, err
}

func (d *Dir) withBase(ctx context.Context, m *Manifest, use func(io.Reader) error) error {
	return d.withIntactCopy(ctx, d.baseFile(m), use)
}

func (d *Dir) withIntactCopy(ctx context.Context, f twinFile, use func(io.Reader) error) error {
	path, err := d.intactCopy(ctx, f)
	if err != nil {
		return err
	}
	return d.withFile(ctx, path, use)
}

// readRegistry passes the registry of a backup to read, as "partctl registry backup" wrote it.
func (d *Dir) readRegistry(ctx context.Context, m *Manifest, read func(io.Reader) error) error {
	if d.registryReads.Add(1); m.download != nil {
		return pipe(m.download, read)
	}
	err := d.withBase(ctx, m, func(base io.Reader) error {
		if m.Base == m.Number {
			return read(base)
		}
		return d.withIntactCopy(ctx, d.deltaFile(ctx, m), func(delta io.Reader) error {
			return pipe(func(w io.Writer) error { return metadata.ApplyBackupDelta(w, base, delta) }, read)
		})
	})
	if errors.Is(err, metadata.ErrDamaged) {
		err = fmt.Errorf("the registry of backup %d: %w", m.Number, err)
	}
	return err
}

func (d *Dir) scan(ctx context.Context, m *Manifest, v metadata.BackupVisitor) error {
	return d.readRegistry(ctx, m, func(r io.Reader) error { return metadata.ScanBackup(r, v) })
}

// VerifyRegistry checks every row of a backup's registry. It refuses a later cluster version.
func (d *Dir) VerifyRegistry(ctx context.Context, m *Manifest, progress Progress) (report metadata.BackupReport, _ error) {
	if m.OfLaterVersion() {
		return report, m.errLaterVersion()
	}
	progress(Status{Stage: "Verifying metadata"})
	err := d.readRegistry(ctx, m, func(r io.Reader) (err error) {
		report, err = metadata.VerifyBackup(r, func(int) {})
		return err
	})
	if err != nil {
		return report, err
	}
	return report, m.checkFindings(report.Cluster, report.Index, report.Problems)
}

// summarize is like VerifyRegistry, but relies on the node's check of the rows if the registry has an inventory.
func (d *Dir) summarize(ctx context.Context, m *Manifest, progress Progress) (s backupinventory.Summary, _ error) {
	if err := m.checkInventory(); err != nil {
		return s, err
	}
	progress(Status{Stage: "Verifying metadata"})
	err := d.readRegistry(ctx, m, func(r io.Reader) (err error) {
		s, err = metadata.SummarizeBackup(r)
		return err
	})
	if err != nil {
		return s, err
	}
	return s, m.checkFindings(s.Cluster, s.Index, s.Problems)
}

func (m *Manifest) checkFindings(cluster layout.ClusterID, index uint64, problems []string) error {
	switch {
	case len(problems) > 0:
		return fmt.Errorf("%w: the registry of backup %d is inconsistent: %s", metadata.ErrDamaged, m.Number, problems[0])
	case cluster != m.identity.Cluster || m.Index != 0 && index != m.Index:
		return fmt.Errorf("%w: the registry file of backup %d belongs to another backup", metadata.ErrDamaged, m.Number)
	}
	return nil
}

// chooseBase returns the registry file against which the backup after last saves only the changes,
// or 0. A delta has all changes since its base, so a new base is written once they have added up.
func (d *Dir) chooseBase(ctx context.Context, last *Manifest) (int, error) {
	if last == nil {
		return 0, nil
	}
	path, err := d.intactCopy(ctx, d.baseFile(last))
	if err != nil {
		return 0, err
	}
	if fileSize(d.numbered(last.Number, deltaSuffix)) > fileSize(path)/4 {
		return 0, nil
	}
	return last.Base, nil
}

// encodeRegistry writes the contents of a new backup's registry file.
func (d *Dir) encodeRegistry(ctx context.Context, m *Manifest, w io.Writer) error {
	if m.Base == m.Number {
		return m.download(w)
	}
	return d.withBase(ctx, m, func(base io.Reader) error {
		return pipe(m.download, func(r io.Reader) error { return metadata.WriteBackupDelta(w, base, r) })
	})
}

// saveRegistry writes the registry file of a new backup, and returns its size.
func (d *Dir) saveRegistry(ctx context.Context, m *Manifest) (int64, error) {
	path := d.numbered(m.Number, registrySuffix)
	if m.Base != m.Number {
		path = d.numbered(m.Number, deltaSuffix)
	}
	for _, suffix := range []string{registrySuffix, deltaSuffix} { // of an interrupted run
		if err := os.Remove(d.numbered(m.Number, suffix+copySuffix)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return 0, err
		}
	}
	err := writeFile(path, func(w io.Writer) error { return d.encodeRegistry(ctx, m, d.to.Limit(w)) })
	return fileSize(path), err
}

// fileSize is 0 for a file that does not exist.
func fileSize(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}
