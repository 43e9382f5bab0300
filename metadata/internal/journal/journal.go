// Package journal stores the Raft log, term and vote of one server of the registry, the replicated metadata store.
//
// Stored data survives any crash and is verified when it is read. If the journal can no longer guarantee that, it
// reports the reason to Config.Fail and refuses further changes. It never loses data silently, because other
// servers rely on what this server has acknowledged.
package journal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// These are the names of a journal's files in the registry's directory. The log file holds the entries. The
// witness file records the last entry of the log and the last write to the vote file, so that Open notices if
// either file has lost recent writes (see witness.go). The vote file holds the term, the vote and Config.Owner.
//
// Format creates the files in this order, the vote file last. If the vote file is missing, then either Format has
// never finished, or the file was lost later.
const (
	LogName     = "raft.db"
	WitnessName = "witness"
	VoteName    = "vote"
)

// Config configures a journal. All fields except Existing and Segments are required.
type Config struct {
	Dir string

	// Owner identifies the server and its cluster. Open rejects a journal with a different owner.
	Owner codec.Owner

	// Existing is true if the caller knows that the journal was created before. If the journal's files are
	// missing, Format then returns an error instead of creating them.
	Existing bool

	// FS is the file system for all files except the bbolt log, which must be a real file because bbolt maps it
	// into memory. OpenLog opens the bbolt log.
	FS      vfs.FS
	OpenLog func(path string, create bool) (File, error)

	// Segments makes Format create the log as a directory of preallocated files (see segmentLog) instead of a
	// bbolt file. It is set for a mirror, which is a second copy of the journal on another drive.
	Segments bool

	// Accept is called for each entry before the entry is stored. It returns an error to reject the entry.
	Accept func(*raft.Log) error

	// Storing, unless nil, is called with accepted entries, in their envelopes, just before they are written. It must
	// not block or change them.
	Storing func([]*raft.Log)

	// Covered returns the index of the last entry that a snapshot covers.
	Covered func() uint64

	// Fail is called with the reason when the journal becomes unusable. It may be called more than once.
	Fail func(error)
}

// File is the underlying storage of the log's entries.
type File interface {
	raft.LogStore
	io.Closer
}

// Journal is the persistent Raft state of one server: its log, term and vote.
type Journal struct {
	Log   *Log
	Votes *Votes

	log           File
	witness, vote *disk.Sector

	abandon chan struct{} // receives a value from Abandon, if this journal is a mirror; see mirror.go
}

// Format durably creates an empty journal, unless the directory already has a journal. It calls none of the
// functions in cfg except OpenLog.
func Format(cfg Config) error {
	_, err := cfg.FS.Stat(filepath.Join(cfg.Dir, VoteName))
	if err == nil || !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if _, err := cfg.FS.Stat(filepath.Join(cfg.Dir, LogName)); cfg.Existing && errors.Is(err, os.ErrNotExist) {
		// Both the log and the vote file are missing. Return disk.ErrLost and not disk.ErrDamaged, which would
		// suggest a failing drive. Such a drive is unlikely to lose both files.
		return fmt.Errorf("%w from %s", disk.ErrLost, cfg.Dir)
	}
	if err := cfg.FS.MkdirAll(cfg.Dir, 0o700); err != nil {
		return err
	}
	if err := checkUnused(cfg); err != nil {
		return err
	}
	if err := disk.CreateSector(cfg.FS, filepath.Join(cfg.Dir, WitnessName), witnessState{}.encode()); err != nil {
		return err
	}
	if err := disk.CreateSector(cfg.FS, filepath.Join(cfg.Dir, VoteName), vote{owner: cfg.Owner}.encode()); err != nil {
		return err
	}
	return disk.SyncDir(cfg.FS, filepath.Dir(cfg.Dir))
}

// checkUnused is called if the vote file is missing. It returns an error if the journal has been used before,
// because a used journal must have had a vote file, and that file is now lost. As a side effect, checkUnused
// creates an empty log if there is no log.
func checkUnused(cfg Config) error {
	l, err := cfg.openFile(true)
	if err != nil {
		return err
	}
	if b, ok := l.(*boltLog); ok {
		// An earlier format stored the term and vote in the bbolt file.
		if term, _ := b.store.GetUint64([]byte(keyTerm)); term > 0 {
			return errors.Join(fmt.Errorf("directory %s holds a registry of an earlier format", cfg.Dir), l.Close())
		}
	}
	last, err := l.LastIndex()
	if err == nil && last > 0 || cfg.Existing {
		err = disk.Damagef("vote", "file %s is missing", filepath.Join(cfg.Dir, VoteName))
	}
	return errors.Join(err, l.Close())
}

// Open opens a journal that Format has created. It verifies all entries, and checks that the log, the witness and
// the vote are consistent with each other. The caller must check that the log is consistent with the snapshots.
func Open(cfg Config) (_ *Journal, err error) {
	j := &Journal{abandon: make(chan struct{}, 1)}
	defer func() {
		if err != nil {
			err = errors.Join(err, j.Close())
		}
	}()
	if j.log, err = cfg.openFile(false); err != nil {
		return nil, err
	}
	if j.witness, err = disk.OpenSector(cfg.FS, filepath.Join(cfg.Dir, WitnessName), "witness"); err != nil {
		return nil, err
	}
	if j.vote, err = disk.OpenSector(cfg.FS, filepath.Join(cfg.Dir, VoteName), "vote"); err != nil {
		return nil, err
	}
	w, err := openWitness(j.witness)
	if err != nil {
		return nil, err
	}
	if j.Votes, err = openVote(j.vote, w, cfg.Fail); err != nil {
		return nil, err
	}
	v := j.Votes.current()
	if v.owner != cfg.Owner {
		return nil, fmt.Errorf("the directory holds the registry of server %s in cluster %s, but this is server %s in cluster %s",
			v.owner.Server, v.owner.Cluster, cfg.Owner.Server, cfg.Owner.Cluster)
	}
	if j.Log, err = openLog(j.log, w, cfg); err != nil {
		return nil, err
	}
	if v.term < j.Log.term {
		return nil, disk.Damagef("vote", "of term %d; the log is of term %d", v.term, j.Log.term)
	}
	if seen := w.current(); v.term == bootstrapTerm && v.votedTerm == 0 && j.Log.Last() == 0 && seen == (witnessState{vote: seen.vote}) {
		err = j.Votes.change(func(v *vote) { v.term = 0 })
	}
	return j, err
}

// bootstrapTerm is the term that Raft stores when it bootstraps a cluster, just before it stores the first entry.
// A crash between the two writes leaves this term and an empty log, and Raft would then refuse to bootstrap again.
// Open resets the term to 0 in that case. Lowering the term is safe here because no election takes place in the
// bootstrap term, so no vote can be forgotten.
const bootstrapTerm = 1

// Close releases the files.
func (j *Journal) Close() error {
	var errs []error
	if j.log != nil {
		errs = append(errs, j.log.Close())
	}
	for _, s := range []*disk.Sector{j.witness, j.vote} {
		if s != nil {
			errs = append(errs, s.Close())
		}
	}
	return errors.Join(errs...)
}
