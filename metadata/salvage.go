package metadata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/disk"
	"github.com/partstore/partstore/metadata/internal/journal"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// SalvageSources lists places outside the registry's directory that Salvage also searches. Salvage ignores those
// that do not exist or belong to another cluster.
type SalvageSources struct {
	BackupDirs []string // directories with files named *.backup
	Mirrors    []string
}

// Salvage opens a node's copy of the registry for recovery, without starting Raft. Unlike OpenSurvivor, it accepts
// a copy that is damaged, or whose files were copied while the node was running.
//
// It looks for intact rows (the state machine's key-value pairs) in the live database, the snapshots, the backups
// and the archive. The archive is a single file with a backup of the rows and the log entries after it (see
// archive.go). Salvage also takes log entries and snapshots from mirrors, which are copies on other local drives.
// It chooses the source of rows that reaches the highest log index once the surviving log entries are applied to
// it.
//
// Salvage modifies no files. If no source is intact, the error wraps ErrDamaged. See DESIGN.md, "Salvage".
func Salvage(ctx context.Context, cfg Config, sources SalvageSources) (_ *Survivor, err error) {
	cfg = cfg.withDefaults()
	v := &salvage{cfg: cfg}
	s := &Survivor{r: newRaft(cfg), salvage: v}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("registry in %s: %w", cfg.Dir, err), s.Close())
		}
	}()
	if err := v.search(sources); err != nil {
		return nil, err
	}
	slices.SortStableFunc(v.bases, func(a, b *base) int { return cmp.Or(cmp.Compare(b.reach, a.reach), cmp.Compare(b.index, a.index)) })
	for _, b := range v.bases {
		if b.reach == 0 {
			break
		}
		err := v.use(ctx, b, s)
		if err == nil {
			return s, nil
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err := v.note(b.name, err); err != nil {
			return nil, err
		}
	}
	if len(v.damage) == 0 && v.log.Last == 0 {
		return nil, fmt.Errorf("%w: the copy is empty", ErrInvalid)
	}
	return nil, fmt.Errorf("%w: no intact rows, snapshot or backup were found: %s", ErrDamaged, strings.Join(v.damage, "; "))
}

// salvage holds everything that Salvage has found.
type salvage struct {
	cfg     Config
	log     *journal.Remains
	archive *archiveFile // nil if there is no usable archive
	bases   []*base
	// the highest log index seen in the copy's rows, snapshots (even damaged ones) or archive; the node once had
	// that entry
	claim uint64
	// the highest log index that was applied to the copy's live database or to one of its snapshots, ignoring
	// unreadable ones
	flushed uint64
	damage  []string
}

// base is a set of rows from which the registry can be rebuilt.
type base struct {
	name        string
	index, term uint64                // the last entry that the rows include; term may be 0 until salvage.use has read the rows
	reach       uint64                // the last index after the rows have been brought forward with the log entries that were found
	write       func(io.Writer) error // writes the rows in the backup format
}

// note records err as damage in the named source, and returns nil. If err does not indicate damage, as with a
// permission error, note records nothing and returns err.
func (v *salvage) note(name string, err error) error {
	if disk.IsRefusal(err) {
		return err
	}
	if err != nil {
		text := strings.ReplaceAll(err.Error(), ErrDamaged.Error()+": ", "")
		v.damage = append(v.damage, strings.TrimPrefix(name+": ", ": ")+strings.Join(strings.Fields(text), " "))
	}
	return nil
}

func (v *salvage) search(sources SalvageSources) (err error) {
	fs, dir := v.cfg.fs, v.cfg.Dir
	if seen, err := journal.ReadSummary(fs, dir); err == nil && seen.Owner != v.cfg.owner() {
		return fmt.Errorf("%w: it belongs to server %s of cluster %s", ErrInvalid, seen.Owner.Server, seen.Owner.Cluster)
	}
	if v.log, err = journal.Salvage(fs, dir); err != nil {
		return err
	}
	for _, err := range v.log.Damage {
		_ = v.note("", err) // note cannot fail here, because v.log.Damage contains only errors that indicate damage
	}
	var errs []error
	snapshots, claim := snapshot.FindSnapshots(fs, v.cfg.snapshots().Dir)
	for _, path := range append(snapshot.FindRows(fs, filepath.Join(dir, rowsName)), snapshots...) {
		errs = append(errs, v.note(path, v.addRows(path)))
	}
	for _, b := range v.bases {
		v.flushed = max(v.flushed, b.index)
	}
	v.claim = max(claim, v.flushed)
	errs = append(errs, v.note("", v.addArchive()))
	for _, mirror := range sources.Mirrors {
		errs = append(errs, v.addMirror(mirror))
	}
	for _, dir := range sources.BackupDirs {
		errs = append(errs, v.addBackups(dir))
	}
	v.bases = append(v.bases, &base{name: "the log", write: func(w io.Writer) error {
		return verify.WriteBackup(w, nil, BackupInfo{Cluster: v.cfg.Cluster})
	}})
	for _, b := range v.bases {
		b.reach = b.index
		errs = append(errs, v.entries(b, func(l *raft.Log) error { b.reach = l.Index; return nil }))
	}
	return errors.Join(errs...)
}

func (v *salvage) addRows(path string) error {
	var m txn.Position
	err := snapshot.ReadRows(v.cfg.fs, path, func(rows pebble.Reader) (err error) {
		m, err = txn.ReadPosition(rows)
		return err
	})
	if err != nil || m.Index == 0 {
		return err
	}
	v.bases = append(v.bases, &base{name: path, index: m.Index, term: m.Term, write: func(w io.Writer) error {
		return snapshot.ReadRows(v.cfg.fs, path, func(rows pebble.Reader) error {
			return verify.WriteBackup(w, rows, BackupInfo{Cluster: v.cfg.Cluster, Index: m.Index, Created: time.Now()})
		})
	}})
	return nil
}

func (v *salvage) addArchive() error {
	path := filepath.Join(v.cfg.Dir, archiveName)
	f, err := v.cfg.fs.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	file, err := newArchiveFile(f)
	if err != nil {
		return err
	}
	info, err := verify.ReadBackupHeader(file.backup())
	if err != nil || info.Cluster != v.cfg.Cluster {
		return errors.Join(err, file.Close())
	}
	v.archive, v.claim = file, max(v.claim, info.Index)
	v.bases = append(v.bases, &base{name: path, index: info.Index, write: func(w io.Writer) error {
		_, err := io.Copy(w, file.backup())
		return err
	}})
	return file.after(info.Index, func(l *raft.Log) error { v.claim = max(v.claim, l.Index); return nil })
}

func (v *salvage) addMirror(dir string) error {
	if seen, err := journal.ReadSummary(v.cfg.fs, dir); err != nil || seen.Owner != v.cfg.owner() {
		return nil
	}
	log, err := journal.Salvage(v.cfg.fs, dir)
	if err != nil {
		return err
	}
	v.log.Merge(log)
	mirror := v.cfg
	mirror.Dir = dir
	paths, _ := snapshot.FindSnapshots(v.cfg.fs, mirror.snapshots().Dir)
	for _, path := range paths {
		if err := v.note(path, v.addRows(path)); err != nil {
			return err
		}
	}
	return nil
}

func (v *salvage) addBackups(dir string) error {
	names, err := v.cfg.fs.List(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, name := range names {
		if path := filepath.Join(dir, name); filepath.Ext(name) == ".backup" {
			err = errors.Join(err, v.addBackup(path))
		}
	}
	// an unreachable backup directory, such as a network mount, must not prevent a recovery from other sources
	if err != nil {
		v.damage = append(v.damage, fmt.Sprintf("backups in %s: %v", dir, err))
	}
	return nil
}

func (v *salvage) addBackup(path string) error {
	f, err := v.cfg.fs.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := verify.ReadBackupHeader(f)
	if err != nil || info.Cluster != v.cfg.Cluster {
		return err
	}
	name := fmt.Sprintf("%s, made %s", path, info.Created.Format(time.RFC3339))
	v.bases = append(v.bases, &base{name: name, index: info.Index, write: func(w io.Writer) error {
		f, err := v.cfg.fs.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = io.Copy(w, f)
		return err
	}})
	return nil
}

// entries calls visit for the entries that follow a base: first those in the archive, then those in the log.
func (v *salvage) entries(b *base, visit func(*raft.Log) error) error {
	index, term := b.index, b.term
	if v.archive != nil {
		err := v.archive.after(index, func(l *raft.Log) error {
			index, term = l.Index, l.Term
			return visit(l)
		})
		if err != nil {
			return err
		}
	}
	for _, l := range v.log.After(index, term) {
		if err := visit(&l); err != nil {
			return err
		}
	}
	return nil
}

// use verifies every row of a base. If they are intact, it sets up s to recover from that base and the entries
// after it.
func (v *salvage) use(ctx context.Context, b *base, s *Survivor) error {
	var at txn.Position
	var servers []byte
	report := BackupReport{BackupInfo: BackupInfo{Index: b.index}}
	err := piped(ctx, b.write, func(r io.Reader) (err error) {
		if _, err = verify.ReadBackupHeader(r); err == nil {
			at, servers, err = verify.VerifyRows(r, &report, func(int) {}, nil)
		}
		return err
	})
	if err != nil {
		return err
	}
	if len(report.Problems) > 0 {
		return errors.New(report.Problems[0])
	}
	b.term = at.Term
	s.rows, s.rest = b.write, func(visit func(*raft.Log) error) error { return v.entries(b, visit) }
	if err := s.fillReport(at, decodeServers(servers)); err != nil {
		return err
	}
	r := &s.report
	v.log.Term = max(v.log.Term, r.LastTerm)
	r.Source, r.Damage, r.Stored = b.name, v.damage, max(v.log.Last, v.claim, r.Last)
	r.DerivedProblems = report.DerivedProblems
	r.Complete = r.Last == r.Stored && v.endProven()
	// A clean stop flushes the rows, so if the rows are behind the log, the node was not stopped cleanly or its
	// directory was copied while it was running. A node may be unable to start from a directory that was copied in
	// that way. In a single-node cluster, such a copy therefore counts as damaged; otherwise AskOthers would
	// report that the node has a quorum and needs no recovery.
	s.damaged = len(v.damage) > 0 || !r.Complete || len(s.servers) == 1 && v.flushed < r.Last
	return nil
}

// endProven reports whether it is certain that the node stored no entry after those that were found. That requires
// the end of the log file to be intact. It also requires that the rows, snapshots and archive have no later entry
// than the log file. If they do, the log file is outdated, and its end is not the real end of the log. The
// exception is an empty log file: it is accepted although the rows are ahead of it, because a restored registry
// starts with rows and an empty log.
func (v *salvage) endProven() bool {
	if v.log.End == 0 {
		return v.log.EndKnown && v.claim > 0
	}
	return v.log.EndKnown && v.claim <= v.log.End
}

func (v *salvage) close() error {
	if v == nil || v.archive == nil {
		return nil
	}
	file := v.archive
	v.archive = nil
	return file.Close()
}

// Rebuild creates a new registry in dir, which must not exist, to replace the one that Salvage read. The new
// registry is the same Raft server of the same cluster, but may have forgotten its last vote. That is safe only if
// the copy has every entry that the node stored, and the node is the only voter, so that no other server depends
// on its vote. When Rebuild returns, the files in dir are durable, but the caller must still sync the parent
// directory of dir.
func (s *Survivor) Rebuild(ctx context.Context, dir string) (err error) {
	if s.salvage == nil || !s.report.Complete || !s.OnlyVoter() {
		return fmt.Errorf("%w: only a complete copy of the only voter can be rebuilt", ErrInvalid)
	}
	cfg := s.r.cfg
	cfg.Dir, cfg.Existing = dir, false
	if err := disk.MakeDir(cfg.fs, dir); err != nil {
		return err
	}
	var rows txn.Position
	err = piped(ctx, s.rows, func(r io.Reader) (err error) {
		var report BackupReport
		if report.BackupInfo, err = verify.ReadBackupHeader(r); err != nil {
			return err
		}
		return restoreRows(r, cfg.rows(cfg.fs, func(error) {}), &report, func(int) {}, func(state *snapshot.State) error {
			if err := s.applyRest(cfg, state); err != nil {
				return err
			}
			if rows, err = txn.ReadPosition(state.DB()); err != nil {
				return err
			}
			return makeSnapshot(cfg, state, rows, raft.Configuration{Servers: s.servers})
		})
	})
	if err != nil {
		return err
	}
	// The old log may end with entries that are not applied to the state machine, such as Raft's no-op at the
	// start of a term. Copy them to the new log. A mirror or another member may have them, so their indexes must
	// not be reused.
	return s.salvage.log.Replace(cfg.journal(), s.salvage.log.After(rows.Index, rows.Term))
}
