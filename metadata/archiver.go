package metadata

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/tick"
	osfs "github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata/internal/disk"
)

const (
	// The archive is rewritten when its records take more space than its backup, and also more than
	// minArchiveRecords bytes. The cost of a rewrite is then proportional to the records added since the last one,
	// so the amortized cost per entry is constant.
	minArchiveRecords = 4 << 20
	// maxArchivePending limits the entries held in memory during a rewrite, in bytes.
	maxArchivePending = 256 << 20
	// archivePause is the minimum time between two checks of whether the archive must be created, rewritten or
	// removed. After failures, the pause grows up to maxArchivePause.
	archivePause    = 100 * time.Millisecond
	maxArchivePause = time.Minute
)

// archiver maintains the archive while this node is the only voter. The archive is a single file from which the
// whole registry can be restored, even if a backup tool copied the file while the node was running. It holds a
// backup of the rows (the state machine's key-value pairs), followed by a record of every log entry applied since.
// archive.go describes the format. A failure of the archiver never stops the registry.
type archiver struct {
	check chan struct{} // signals that the file may need to be created, rewritten or removed
	space *space

	mu   sync.Mutex
	file *archiveFile // the file being appended to, or nil
	last uint64       // the index of the last record in file
	buf  []byte

	rewriting    bool
	pending      []record // the entries applied since the rewrite began
	pendingBytes int
}

func (r *Raft) archivePath() string { return filepath.Join(r.cfg.Dir, archiveName) }

// openArchive reopens the archive of the previous run for appending. It removes the archive if the file is
// damaged, or if it ends with an entry that this node's registry does not have (see hasEntry). keepArchive then
// writes a new one.
func (r *Raft) openArchive() {
	if !r.cfg.Archive {
		return
	}
	a := &archiver{check: make(chan struct{}, 1), space: r.space}
	r.fsm.archiver = a
	_ = r.cfg.fs.Remove(r.archivePath() + disk.NewSuffix) // a crash during a rewrite may have left a partial file
	var err error
	if a.file, a.last, err = r.continueArchive(); err != nil && !errors.Is(err, os.ErrNotExist) {
		r.log.Info("the registry archive will be rewritten", "reason", err)
		if !osfs.Inconclusive(err) { // otherwise it may be intact, and stays until the new one replaces it
			r.removeArchive()
		}
	}
}

func (r *Raft) continueArchive() (*archiveFile, uint64, error) {
	if _, err := r.cfg.fs.Stat(r.archivePath()); err != nil {
		return nil, 0, err
	}
	f, err := r.cfg.fs.OpenReadWrite(r.archivePath(), vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, 0, err
	}
	file, err := newArchiveFile(f)
	if err != nil {
		return nil, 0, err
	}
	last, err := file.lastRecord()
	if err == nil && !r.hasEntry(last.Index, last.Term) {
		err = fmt.Errorf("it ends at entry %d of term %d, which is not in the log", last.Index, last.Term)
	}
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}
	return file, last.Index, nil
}

// hasEntry reports whether the entry with the given index and term is the last one applied to the rows, or is in
// the Raft log.
func (r *Raft) hasEntry(index, term uint64) bool {
	if rows := r.fsm.machine.Position(); rows.Index == index {
		return rows.Term == term
	}
	var l raft.Log
	return r.journal.Log.Read(index, &l) == nil && l.Term == term
}

// add appends newly applied log entries to the archive. The parameter `before` is the index of the last entry that
// was applied before them. add does nothing on a nil archiver.
func (a *archiver) add(before uint64, logs []*raft.Log) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	records, members := make([]record, 0, len(logs)), false
	for _, l := range logs {
		if l.Index > before {
			records, before = append(records, record{before, *l}), l.Index
			members = members || l.Type == raft.LogConfiguration
		}
	}
	for _, r := range records {
		if a.rewriting && a.pendingBytes <= maxArchivePending {
			a.pending, a.pendingBytes = append(a.pending, r), a.pendingBytes+len(r.Data)
		}
	}
	if a.file != nil && a.write(records) != nil {
		a.closeFile()
	}
	if members || a.due() || a.space.now() != spaceEnough {
		tick.Wake(a.check)
	}
}

// write appends the records that the file does not have yet. The caller holds a.mu.
func (a *archiver) write(records []record) error {
	a.buf = a.buf[:0]
	for _, r := range records {
		if r.Index <= a.last {
			continue
		}
		if r.before != a.last {
			return fmt.Errorf("entry %d does not follow entry %d", r.Index, a.last)
		}
		a.buf, a.last = r.append(a.buf), r.Index
	}
	n, err := a.file.WriteAt(a.buf, a.file.size)
	a.file.size += int64(n)
	if cap(a.buf) > 1<<20 {
		a.buf = nil
	}
	return err
}

// due reports whether a new file is needed. The caller holds a.mu.
func (a *archiver) due() bool {
	return a.file == nil || a.file.recordBytes() > max(a.file.backupSize, minArchiveRecords)
}

// closeFile stops appending. The caller holds a.mu.
func (a *archiver) closeFile() {
	if a.file != nil {
		_ = a.file.Close() // a failed close loses nothing, because the Raft log has the same entries
		a.file = nil
	}
}

func (a *archiver) close() {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closeFile()
}

// keepArchive creates, rewrites and removes the archive until the registry closes.
func (r *Raft) keepArchive() {
	a := r.fsm.archiver
	if a == nil {
		return
	}
	for pause := archivePause; ; {
		select {
		case <-r.ctx.Done():
			return
		case <-a.check:
		}
		if err := r.maintainArchive(); err == nil {
			pause = archivePause
		} else if r.ctx.Err() == nil {
			pause = min(4*pause, maxArchivePause)
			r.log.Warn("cannot write the archive of the registry; a file copy of the running node may be incomplete", "err", err)
		}
		if tick.Sleep(r.ctx, pause) != nil {
			return
		}
	}
}

func (r *Raft) maintainArchive() error {
	a := r.fsm.archiver
	if !onlyVoter(r.servers(), r.self) || !r.Knows(Version7) {
		r.removeArchive()
		return nil
	}
	a.mu.Lock()
	due := a.due()
	a.mu.Unlock()
	err := errArchiveSpace
	if r.space.now() == spaceEnough {
		if !due {
			return nil
		}
		err = r.rewriteArchive()
	}
	if errors.Is(err, errArchiveSpace) || disk.IsFull(err) {
		r.removeArchive() // the drive is nearly full; free the archive's space for the Raft log and the rows
	}
	return err
}

var errArchiveSpace = errors.New("too little free space")

func (r *Raft) removeArchive() {
	r.fsm.archiver.close()
	if err := r.cfg.fs.Remove(r.archivePath()); err != nil && !errors.Is(err, os.ErrNotExist) {
		r.log.Warn("cannot remove the registry archive", "err", err)
	}
}

// rewriteArchive replaces the archive with a new file that begins with a backup of the current rows. Entries are
// still appended to the old file until the new one is complete and is renamed over it.
func (r *Raft) rewriteArchive() error {
	a, partial := r.fsm.archiver, r.archivePath()+disk.NewSuffix
	a.setRewriting(true) // set this before the backup starts, so that every entry is in the backup or in a.pending
	defer a.setRewriting(false)
	f, err := r.cfg.fs.Create(partial, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	file := &archiveFile{File: f}
	last, err := r.fillArchive(file)
	if err == nil {
		err = a.replace(file, last, func() error { return r.cfg.fs.Rename(partial, r.archivePath()) })
	}
	if err != nil {
		return errors.Join(err, f.Close(), r.cfg.fs.Remove(partial))
	}
	return nil
}

func (a *archiver) setRewriting(on bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rewriting, a.pending, a.pendingBytes = on, nil, 0
}

// fillArchive writes the header, the backup and the first record of a new archive. It returns the index of the
// last log entry that the backup includes.
func (r *Raft) fillArchive(file *archiveFile) (last uint64, err error) {
	usage, err := r.cfg.fs.GetDiskUsage(r.cfg.Dir)
	if err != nil {
		return 0, err
	}
	out := &limitedWriter{io.NewOffsetWriter(file, archiveHeaderSize), int64(usage.AvailBytes) - int64(r.space.limit(usage))}
	m, err := r.backUpRows(r.ctx, out)
	if err != nil {
		return 0, err
	}
	file.backupSize, _ = out.to.Seek(0, io.SeekCurrent) // cannot fail
	first := (&record{m.Index, raft.Log{Index: m.Index, Term: m.Term, Type: raft.LogNoop}}).append(nil)
	file.size = archiveHeaderSize + file.backupSize + int64(len(first))
	_, errRecord := out.Write(first)
	_, errHeader := file.WriteAt(archiveHeader(file.backupSize), 0)
	if err := errors.Join(errRecord, errHeader); err != nil {
		return 0, err
	}
	return m.Index, file.Sync()
}

// replace switches to a new archive file. The parameter `last` is the index of that file's last record. replace
// appends the pending records to the new file, and then calls publish, which must rename the new file into place.
// If either step fails, the archiver keeps using the old file.
func (a *archiver) replace(file *archiveFile, last uint64, publish func() error) error {
	a.mu.Lock()
	old, oldLast := a.file, a.last
	a.file, a.last = file, last
	err := a.write(a.pending)
	if a.pendingBytes > maxArchivePending {
		err = errors.New("too many writes arrived during the rewrite")
	}
	if err == nil {
		err = publish()
	}
	if err != nil {
		a.file, a.last = old, oldLast
	}
	a.mu.Unlock()
	if err == nil && old != nil {
		_ = old.Close() // closing the replaced file frees its space, which is slow, so do it without the lock
	}
	return err
}

// limitedWriter fails with errArchiveSpace when a write would exceed the number of bytes left.
type limitedWriter struct {
	to   *io.OffsetWriter
	left int64
}

func (w *limitedWriter) Write(p []byte) (int, error) {
	if w.left -= int64(len(p)); w.left < 0 {
		return 0, errArchiveSpace
	}
	return w.to.Write(p)
}
