// Package journal stores the Raft log, term and vote of one server.
//
// Stored data survives any crash and is verified when it is read. If the journal cannot guarantee
// that, it reports the reason once and refuses all further changes. It never loses data silently,
// because other servers rely on what this one has acknowledged.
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

// The files of a journal, in the registry's directory: the log's entries, what log and
// vote must at least have, and term and vote, with whose directory it is. They are made in
// this order, so a directory without a vote was never used, unless it lost it.
const (
	LogName     = "raft.db"
	WitnessName = "witness"
	VoteName    = "vote"
)

// Config says where a journal is, and whose. Every field is required.
type Config struct {
	Dir string

	// Owner is the server that the journal is of; that of another is not opened.
	Owner codec.Owner

	// Existing says that there is one: if it is gone, that is ErrLost.
	Existing bool

	// FS has the files, but for that of the log: bbolt maps it into memory and needs a
	// real one. OpenLog opens that.
	FS      vfs.FS
	OpenLog func(path string, create bool) (File, error)

	// Segments makes Format create the log as segments, not with OpenLog. It is for mirrors.
	Segments bool

	// Accept returns an error for an entry that must not be stored.
	Accept func(*raft.Log) error

	// Covered is the last entry that a snapshot stands for.
	Covered func() uint64

	// Fail hears, once or more often, why nothing is stored any more.
	Fail func(error)
}

// File is what keeps the log's entries.
type File interface {
	raft.LogStore
	io.Closer
}

// Journal is what one server must never forget.
type Journal struct {
	Log   *Log
	Votes *Votes

	log           File
	witness, vote *disk.Sector

	abandon chan struct{} // see Abandon
}

// Format makes sure that there is a journal: an empty one, durably, if there was
// none. It uses no function of the configuration but OpenLog.
func Format(cfg Config) error {
	_, err := cfg.FS.Stat(filepath.Join(cfg.Dir, VoteName))
	if err == nil || !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if _, err := cfg.FS.Stat(filepath.Join(cfg.Dir, LogName)); cfg.Existing && errors.Is(err, os.ErrNotExist) {
		// Of all files, and so no drive's doing.
		return fmt.Errorf("%w from %s", disk.ErrLost, cfg.Dir)
	}
	if err := cfg.FS.MkdirAll(cfg.Dir, 0o700); err != nil {
		return err
	}
	if err := checkUnused(cfg); err != nil {
		return err
	}
	if err := disk.CreateSector(cfg.FS, filepath.Join(cfg.Dir, WitnessName), sighting{}.encode()); err != nil {
		return err
	}
	if err := disk.CreateSector(cfg.FS, filepath.Join(cfg.Dir, VoteName), vote{owner: cfg.Owner}.encode()); err != nil {
		return err
	}
	return disk.SyncDir(cfg.FS, filepath.Dir(cfg.Dir))
}

// checkUnused makes an empty log if there is none, and makes sure that one
// that is there was never used.
func checkUnused(cfg Config) error {
	l, err := cfg.openFile(true)
	if err != nil {
		return err
	}
	if b, ok := l.(*boltLog); ok {
		// Earlier programs kept the vote in the log's file.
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

// Open opens what Format made, reads all of it and compares log and vote
// with each other. Whether log and snapshots fit is for others to see.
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
	v := j.Votes.now()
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
	if seen := w.saw(); v.term == bootstrapTerm && v.votedTerm == 0 && j.Log.Last() == 0 && seen == (sighting{vote: seen.vote}) {
		err = j.Votes.change(func(v *vote) { v.term = 0 })
	}
	return j, err
}

// bootstrapTerm is that of the first entry, which Raft stores right before it. Without the
// entry, a crash cut the beginning of a registry short, and Raft would refuse another.
// Nobody is elected in that term, so it can be forgotten.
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
