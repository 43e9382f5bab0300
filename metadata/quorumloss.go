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

// ErrQuorum reports that a majority of the voters is available, so the registry needs no recovery.
var ErrQuorum = errors.New("the registry still has a quorum")

// Survivor is one node's copy of a registry whose cluster has lost its quorum. It is opened without Raft, so it
// neither votes nor accepts commands. Recover creates the registry of a new cluster from it, and leaves the copy's
// contents unchanged.
//
// The copy consists of rows, which are the state machine's key-value pairs, and of the log entries that have not
// been applied to them yet.
type Survivor struct {
	r       *Raft
	servers []raft.Server // the latest configuration in the log, committed or not
	report  SurvivorReport

	rows    func(io.Writer) error                   // writes the state machine's rows in the backup format
	rest    func(visit func(*raft.Log) error) error // visits the log entries that the rows do not include
	salvage *salvage                                // nil unless the copy was opened by Salvage, which accepts damaged files
	damaged bool                                    // the node cannot start from this copy, and so cannot vote
}

// SurvivorReport describes the contents of a copy. The other voters may have acknowledged later entries, which the
// copy knows nothing about.
type SurvivorReport struct {
	Cluster    layout.ClusterID
	Node       layout.NodeID
	Generation Generation
	Committed  uint64              // the last log entry known to be committed
	Last       uint64              // the last log entry; the entries after Committed were not necessarily acknowledged to a client
	LastTerm   uint64              // the term of entry Last
	Time       layout.RegistryTime // the registry time (the clock that log entries carry) of the entry Committed
	Written    time.Time           // when the log was last changed, by the node's wall clock
	Members    []RaftMember

	// Only Salvage sets the following fields.
	Source string   // the database, snapshot, archive or backup that the rows come from
	Damage []string // what could not be read
	// the index of the last entry that the node is known to have stored; if Stored is higher than Last, the
	// entries after Last are lost
	Stored   uint64
	Complete bool // the copy provably has every entry that the node stored

	DerivedProblems []string // wrong counters and other derived values, which Recover recomputes; see BackupReport
}

// OpenSurvivor opens the registry in cfg.Dir, which no other process may be using. It detects damage as Open does.
// Of the methods of cfg.Peers, a Survivor calls only Term (see AskOthers).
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
	return s, s.fillReport(rows, servers)
}

// Close releases the directory.
func (s *Survivor) Close() error { return errors.Join(s.r.Close(), s.salvage.close()) }

// MarkDamaged records that the node cannot start from this copy, so AskOthers does not count
// its vote.
func (s *Survivor) MarkDamaged() { s.damaged = true }

// OnlyVoter reports whether this copy's server is the only voter.
func (s *Survivor) OnlyVoter() bool { return onlyVoter(s.servers, s.r.self) }

func onlyVoter(servers []raft.Server, self codec.Server) bool {
	return len(servers) > 0 && !slices.ContainsFunc(servers, func(s raft.Server) bool { return (s.Suffrage == raft.Voter) != (s.ID == self.ID()) })
}

// Report describes the contents of the copy.
func (s *Survivor) Report() SurvivorReport { return s.report }

// fillReport fills in s.report. The parameter `rows` is the position of the last log entry that was applied to the
// rows, and c is the Raft configuration at that entry. fillReport reads the later log entries to find the last
// entry and the latest configuration.
func (s *Survivor) fillReport(rows txn.Position, c raft.Configuration) error {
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

// replay calls visit for each log entry from index on.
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

// AskOthers contacts every other member in the copy's configuration, and returns the error for each member that
// did not respond. It also returns ErrQuorum if the voters that responded form a majority. This node counts
// towards that majority if it is a voter and its copy is not damaged. A member that has since discarded its copy
// and started with a new one (a new Generation) counts as not responding.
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

// Recover creates a registry in cfg.Dir from the copy, as RestoreBackup does from a backup. It applies every entry
// in the copy's log, including entries that are not known to be committed. Such an entry may have been
// acknowledged. If it was not, applying it is still correct, because a client that got no response must expect
// either outcome.
func (s *Survivor) Recover(cfg Config, progress func(rows int)) (report BackupReport, err error) {
	err = piped(s.r.ctx, s.rows, func(r io.Reader) (err error) {
		report, err = restore(r, cfg, progress, func(to *snapshot.State) error { return s.applyRest(cfg, to) })
		return err
	})
	return report, err
}

// piped connects the output of the function `write` to the input of the function `read`, and returns when both
// have finished.
func piped(ctx context.Context, write func(io.Writer) error, read func(io.Reader) error) error {
	r, w := io.Pipe()
	written := make(chan struct{})
	go func() { // cannot block forever, because closing r below makes its writes fail
		defer close(written)
		w.CloseWithError(write(&untilDone{ctx, context.Background(), w}))
	}()
	err := read(r)
	r.CloseWithError(err)
	<-written
	if ctx.Err() != nil {
		return context.Cause(ctx) // the cancellation cut the stream short, so err may wrongly say that the data is damaged
	}
	return err
}

// applyRest takes the log entries that the copy's rows do not include, and applies them to the given database.
func (s *Survivor) applyRest(cfg Config, to *snapshot.State) error {
	var failure error
	f, err := openFSM(s.r.ctx, to, cfg.Cluster, func(err error) { failure = err })
	if err != nil {
		return err
	}
	// do not compute the hashes by which members compare their copies (see digest.go), because there is no other
	// member
	f.digests.stop()
	return s.rest(func(l *raft.Log) error {
		if l.Type == raft.LogCommand || l.Type == raft.LogConfiguration {
			f.Apply(l)
		}
		return failure
	})
}
