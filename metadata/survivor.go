package metadata

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"

	"github.com/hashicorp/raft"

	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/journal"
	"github.com/partstore/partstore/metadata/internal/snapshot"
)

// ErrQuorum reports that the voters of a registry are, or can be, a majority:
// it needs no recovery.
var ErrQuorum = errors.New("the registry still has a quorum")

// Survivor is a copy of a registry that has lost its quorum, taken up without
// one: nobody votes, nothing is proposed, and the copy stays what it is. A
// registry of another cluster is made of it by Recover.
type Survivor struct {
	r       *Raft
	servers []raft.Server // by the latest configuration in the log, committed or not
	report  SurvivorReport

	rows    func(io.Writer) error                   // writes the rows as a backup
	rest    func(visit func(*raft.Log) error) error // visits the entries that follow them
	salvage *salvage                                // nil unless Salvage opened it
	damaged bool                                    // the node cannot vote with this copy
}

// SurvivorReport is what a copy knows. What the voters acknowledged after its
// last entry is not in it.
type SurvivorReport struct {
	Cluster    layout.ClusterID
	Node       layout.NodeID
	Generation Generation
	Committed  uint64              // the last log entry known to be committed
	Last       uint64              // the last log entry there is; those in between may never have been acknowledged
	LastTerm   uint64              // its term
	Time       layout.RegistryTime // of entry Committed
	Written    time.Time           // when the log was last changed, by the node's clock
	Members    []RaftMember

	// Only Salvage sets the rest.
	Source   string   // where the rows come from
	Damage   []string // what could not be read
	Stored   uint64   // the last entry known to have been stored; those after Last are lost
	Complete bool     // the copy provably has every entry that the node stored

	DerivedProblems []string // of the rows, which Recover recomputes; see BackupReport
}

// OpenSurvivor takes up the registry in cfg.Dir, which no other process may
// use. It finds damage as Open does. Of cfg.Peers, Term is used.
func OpenSurvivor(cfg Config) (_ *Survivor, err error) {
	cfg = cfg.withDefaults()
	cfg.Existing = true
	s := &Survivor{r: newRaft(cfg)}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("open registry in %s: %w", cfg.Dir, snapshot.RowsError(err)), s.Close())
		}
	}()
	if err = s.r.openCopy(); err != nil {
		return nil, err
	}
	rows, db := s.r.fsm.machine.Position(), s.r.state.DB()
	s.rows = func(w io.Writer) error {
		return verify.WriteBackup(w, db, BackupInfo{Cluster: cfg.Cluster, Index: rows.Index, Created: time.Now()})
	}
	s.rest = func(visit func(*raft.Log) error) error {
		return s.replay(max(s.r.journal.Log.First(), rows.Index+1), visit)
	}
	servers, err := readServers(db)
	if err != nil {
		return nil, err
	}
	return s, s.look(rows, servers)
}

// Close releases the directory.
func (s *Survivor) Close() error { return errors.Join(s.r.Close(), s.salvage.close()) }

// MarkDamaged records that the node cannot start from this copy, so AskOthers does not count
// its vote.
func (s *Survivor) MarkDamaged() { s.damaged = true }

// OnlyVoter reports whether this copy's server has a vote, and no other has.
func (s *Survivor) OnlyVoter() bool { return onlyVoter(s.servers, s.r.self) }

func onlyVoter(servers []raft.Server, self codec.Server) bool {
	return len(servers) > 0 && !slices.ContainsFunc(servers, func(s raft.Server) bool { return (s.Suffrage == raft.Voter) != (s.ID == self.ID()) })
}

// Report says what the copy has.
func (s *Survivor) Report() SurvivorReport { return s.report }

// look fills in the report, given the rows' last entry and configuration.
func (s *Survivor) look(rows txn.Position, c raft.Configuration) error {
	cfg := s.r.cfg
	s.report = SurvivorReport{
		Cluster: cfg.Cluster, Node: s.r.self.Node, Generation: s.r.self.Generation,
		Committed: rows.Index, Last: rows.Index, LastTerm: rows.Term, Time: rows.Time,
	}
	if info, err := cfg.fs.Stat(filepath.Join(cfg.Dir, journal.WitnessName)); err == nil {
		s.report.Written = info.ModTime()
	}
	err := s.rest(func(l *raft.Log) error {
		s.report.Last, s.report.LastTerm = l.Index, l.Term
		if l.Type == raft.LogConfiguration {
			c = raft.DecodeConfiguration(l.Data)
		}
		return nil
	})
	s.servers = c.Servers
	for _, server := range c.Servers {
		s.report.Members = append(s.report.Members, RaftMember{Node: codec.NodeOf(server.ID), Voter: server.Suffrage == raft.Voter})
	}
	if err == nil && len(s.servers) == 0 {
		err = fmt.Errorf("%w: the copy is empty", ErrInvalid)
	}
	return err
}

// replay visits the entries of the log from index on.
func (s *Survivor) replay(index uint64, visit func(*raft.Log) error) error {
	for last := s.r.journal.Log.Last(); last > 0 && index <= last; index++ {
		var l raft.Log
		if err := s.r.journal.Log.Read(index, &l); err != nil {
			return err
		}
		if err := visit(&l); err != nil {
			return err
		}
	}
	return nil
}

// AskOthers asks the members the copy knows whether they are there. It returns
// why those that did not answer could not be asked, or ErrQuorum: the voters that
// answer would, with this one, be a majority. A generation that was given up does
// not answer for the one after.
func (s *Survivor) AskOthers(ctx context.Context) (silent map[layout.NodeID]error, err error) {
	errs := fanout.Map(s.servers, func(peer raft.Server) (err error) {
		if server := codec.ServerOf(peer.ID); server != s.r.self {
			_, err = s.r.exchange(ctx, server, request{kind: messageTerm}, s.r.cfg.Peers.Term)
		}
		return err
	})
	silent = map[layout.NodeID]error{}
	var voters, answering []string
	for i, peer := range s.servers {
		server := codec.ServerOf(peer.ID)
		if errs[i] != nil {
			silent[server.Node] = errs[i]
		}
		if peer.Suffrage != raft.Voter {
			continue
		}
		voters = append(voters, server.Node.String())
		if errs[i] == nil && (server != s.r.self || !s.damaged) {
			answering = append(answering, server.Node.String())
		}
	}
	if len(answering) > len(voters)/2 {
		slices.Sort(answering)
		err = fmt.Errorf("%w: start this node instead, because it forms a majority of the %d voters with %s", ErrQuorum, len(voters), strings.Join(answering, ", "))
	}
	return silent, err
}

// Recover makes a registry of the copy in cfg.Dir, as RestoreBackup makes one
// of a backup. It has every entry of the copy's log, also those of which is not
// known whether they were committed: one may have been acknowledged, and who
// was told nothing must expect either.
func (s *Survivor) Recover(cfg Config, progress func(rows int)) (report BackupReport, err error) {
	err = piped(s.r.ctx, s.rows, func(r io.Reader) (err error) {
		report, err = restore(r, cfg, progress, func(to *snapshot.State) error { return s.applyRest(cfg, to) })
		return err
	})
	return report, err
}

// piped has read take what write produces, and returns when both have ended.
func piped(ctx context.Context, write func(io.Writer) error, read func(io.Reader) error) error {
	r, w := io.Pipe()
	written := make(chan struct{})
	go func() { // ends with the pipe
		defer close(written)
		w.CloseWithError(write(&untilDone{ctx, context.Background(), w}))
	}()
	err := read(r)
	r.CloseWithError(err)
	<-written
	if ctx.Err() != nil {
		return context.Cause(ctx) // not damage, although the stream was cut off
	}
	return err
}

// applyRest applies the entries that the rows of the copy do not have.
func (s *Survivor) applyRest(cfg Config, to *snapshot.State) error {
	var failure error
	f, err := openFSM(s.r.ctx, to, cfg.Cluster, func(err error) { failure = err })
	if err != nil {
		return err
	}
	f.digests.stop() // nobody is here to compare them
	return s.rest(func(l *raft.Log) error {
		if l.Type == raft.LogCommand || l.Type == raft.LogConfiguration {
			f.Apply(l)
		}
		return failure
	})
}
