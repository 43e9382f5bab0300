package snapshot

import (
	"context"
	"errors"
	"io"
	"path/filepath"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// Mirror copies the newest snapshot of source into s, unless s already has a snapshot that is at least as new. s
// is the snapshot store of a mirror, which is a second copy of the server's Raft state on another drive.
//
// A snapshot consists of the files of a Pebble database. Most of them are tables (SSTables), which never change.
// If an earlier snapshot in s has the same table, Mirror creates a hard link to it instead of copying it again.
func (s *Store) Mirror(ctx context.Context, source *Store) error {
	list, err := source.List()
	if err != nil || len(list) == 0 || list[0].Index <= s.Newest() {
		return err
	}
	_, opened, err := source.Open(list[0].ID)
	if err != nil {
		return err
	}
	r := opened.(*Reader)
	m := r.snapshot.manifest
	// rows identifies the database that shares files with the snapshot; the copy shares no files with any database
	m.rows = 0
	sink, err := s.create(m)
	if err == nil {
		if err = s.fetch(ctx, r, sink.rows()); err != nil {
			err = errors.Join(err, sink.Cancel())
		} else {
			sink.complete = true
			err = sink.Close()
		}
	}
	return errors.Join(err, r.Close())
}

// fetch durably creates the files of r's snapshot in dir.
func (s *Store) fetch(ctx context.Context, r *Reader, dir string) error {
	if err := s.cfg.FS.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	existing := s.tables()
	for _, f := range r.snapshot.manifest.files {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := s.fetchFile(r, f, existing[f], filepath.Join(dir, f.name)); err != nil {
			return err
		}
	}
	return disk.SyncDir(s.cfg.FS, dir)
}

// fetchFile creates the file f at the path `to`. If `existing` is not empty, it is the path of an identical file
// in s, and fetchFile creates a hard link to that file. If `existing` is empty, fetchFile copies the file from r.
func (s *Store) fetchFile(r *Reader, f fileSum, existing, to string) error {
	if existing != "" {
		return s.cfg.FS.Link(existing, to)
	}
	from, err := r.open(f)
	if err != nil {
		return err
	}
	return errors.Join(r.copyFile(from, s.cfg.FS, to), from.Close())
}

// tables returns the path of each Pebble table in the undamaged snapshots of s.
func (s *Store) tables() map[fileSum]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	existing := map[fileSum]string{}
	for _, o := range s.stored {
		for _, f := range o.manifest.tables() {
			if !o.damaged {
				existing[f] = filepath.Join(s.rows(o), f.name)
			}
		}
	}
	return existing
}

// Newest returns the log index of the newest undamaged snapshot, or 0 if there is none.
func (s *Store) Newest() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.stored {
		if !o.damaged {
			return o.index
		}
	}
	return 0
}

// Oldest returns the log index of the oldest undamaged snapshot, or 0 if there is none. Every undamaged snapshot
// covers the log up to that index.
func (s *Store) Oldest() (index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.stored { // s.stored is sorted newest first
		if !o.damaged {
			index = o.index
		}
	}
	return index
}

// Verify reads the newest snapshot from disk, if there is one, and verifies its checksums.
func (s *Store) Verify(ctx context.Context) error {
	list, err := s.List()
	if err != nil || len(list) == 0 {
		return err
	}
	b, err := readFile(s.cfg.FS, filepath.Join(s.cfg.Dir, list[0].ID, manifestName), manifestHeader+manifestMax)
	if err != nil {
		return err
	}
	if _, err := parseManifest(b); err != nil {
		return err
	}
	_, r, err := s.Open(list[0].ID)
	if err != nil {
		return err
	}
	for err == nil && ctx.Err() == nil {
		_, err = io.CopyN(io.Discard, r, snapshotFrame)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return errors.Join(err, ctx.Err(), r.Close())
}
