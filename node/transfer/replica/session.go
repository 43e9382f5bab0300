package replica

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/url"
	"sync"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

var (
	// ErrDiverged means that the replica may have changes that this source does not know.
	ErrDiverged = errors.New("the replica may have changes that this bucket lacks, so replication has stopped; see \"partctl feed resume --help\"")
	// ErrChanged means that a replica is not in the state in which the session left it. Inspect it again.
	ErrChanged = errors.New("the state of the replica must be checked again")

	errOtherSource = errors.New("the destination is the replica of another source bucket; use a new replica")
)

// sourceRegistry is what a Sender needs of the registry for checkpoints.
type sourceRegistry interface {
	Knows(metadata.Version) bool
	ChangeNumber(ctx context.Context, bucket string) (uint64, error)
	ObjectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, error)
	SaveCheckpoint(ctx context.Context, id metadata.ConsumerID, to metadata.Checkpoint, keep layout.RequestID) error
	LastCheckpoint(ctx context.Context, id metadata.ConsumerID, link layout.RequestID) (metadata.Checkpoint, error)
	WriteReplica(ctx context.Context, w metadata.ReplicaWrite) error
	Bucket(ctx context.Context, name string) (metadata.Bucket, error)
	Setting(ctx context.Context, bucket string, s metadata.Setting) ([]byte, error)
}

// A Session is one process's work for one replica. It is safe for concurrent use.
type Session struct {
	sender *Sender

	reporting sync.Mutex // held while a checkpoint is stored and announced

	mu    sync.Mutex
	state sessionState
}

// sessionState is what a session knows about its replica. The zero value announces no checkpoints.
type sessionState struct {
	guarded bool
	copy    layout.RequestID
	writes  uint64 // the highest count that the replica has shown

	at      metadata.Checkpoint // of the replica, when it was last known
	own     metadata.Checkpoint // the last one that this session has stored
	covered uint64              // the changes up to this number are older than at; 0 unless at is the session's
}

// NewSession returns a session that must be attached before it can write to a guarded replica.
func (s *Sender) NewSession() *Session { return &Session{sender: s} }

func (s *Session) snapshot() (state sessionState) {
	if s != nil {
		s.update(func(current *sessionState) { state = *current })
	}
	return state
}

func (s *Session) update(change func(*sessionState)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.state)
}

// observe checks the status in a response against what was known before the request.
func (s *Session) observe(before sessionState, status Status) (err error) {
	if !before.guarded {
		return nil
	}
	s.update(func(now *sessionState) {
		switch p := status.Checkpoint; {
		case status.Copy != before.copy, status.Writes < before.writes, p != before.at && !now.own.Includes(p):
			err = ErrChanged
		case now.copy == status.Copy:
			now.writes = max(now.writes, status.Writes)
		}
	})
	return err
}

// Confirmed returns the copy that the session writes to, and how many writes that has confirmed.
func (s *Session) Confirmed() (id layout.RequestID, writes uint64) {
	state := s.snapshot()
	return state.copy, state.writes
}

// guards reports whether both sides take part in checkpoints.
func (s *Sender) guards(status Status) bool {
	return status.Guarded && s.Registry != nil && s.Registry.Knows(metadata.Version8)
}

// Continues returns ErrDiverged unless the history of a consumer's bucket includes the replica's checkpoint.
func (s *Sender) Continues(ctx context.Context, c metadata.Consumer, status Status) error {
	_, err := s.known(ctx, c, status)
	return err
}

// known is Continues, and also returns the source's last checkpoint within the replica's link.
func (s *Sender) known(ctx context.Context, c metadata.Consumer, status Status) (last metadata.Checkpoint, err error) {
	if status.Source != 0 && status.Source != c.Feed {
		return last, errOtherSource
	}
	if s.guards(status) {
		last, err = s.Registry.LastCheckpoint(ctx, c.ConsumerID, status.Checkpoint.Link)
	}
	if err == nil && !last.Includes(status.Checkpoint) {
		err = ErrDiverged
	}
	return last, err
}

// News is what a source tells its replica.
type News struct {
	Versioning metadata.VersioningState
	Complete   bool // every key has been delivered once
	Accept     bool // an operator has decided that this source's history replaces the replica's
}

// Attach inspects a replica, makes sure that the source may continue with it, and tells it the
// news. It returns the replica's status afterwards. If that has a new Copy, everything must be compared.
func (s *Session) Attach(ctx context.Context, dest *remote.Client, c metadata.Consumer, news News) (Status, error) {
	s.reporting.Lock()
	defer s.reporting.Unlock()
	before := s.snapshot()
	status, _, err := Inspect(ctx, dest) // under the lock, so that its checkpoint is not one that was just replaced
	switch {
	case err != nil:
		return status, err
	case !status.Replica:
		return status, ErrChanged
	}
	to := client{dest: dest, source: c.Feed}
	known, err := s.sender.known(ctx, c, status)
	accepted := false
	switch {
	case errors.Is(err, ErrDiverged) && news.Accept && s.sender.guards(status):
		known, accepted = status.Checkpoint, true
	case errors.Is(err, ErrDiverged) && !status.Refusing:
		_, _ = to.report(ctx, metadata.ReplicaReport{Known: known}) // the refusal then shows at the replica too
		return status, err
	case err != nil:
		return status, err
	case !s.sender.guards(status):
		s.update(func(state *sessionState) { *state = sessionState{} })
		return status, nil
	}
	r := metadata.ReplicaReport{Known: known, Versioning: news.Versioning, Defaults: s.sender.newDefaults(ctx, c, status)}
	r.NewCopy = accepted || status.Copy == layout.RequestID{} || status.Lacks(before.copy, before.writes) || status.Lacks(c.Receipt.Copy, c.Receipt.Writes)
	r.Complete = news.Complete && !r.NewCopy && status.Copy == c.Receipt.Copy
	switch {
	case r.NewCopy:
		status, _, err = s.announce(ctx, to, c, r)
	case status.WantsReport, status.Refusing, r.Complete && !status.Complete, !status.Follows(r.Versioning), r.Defaults.Known:
		status, err = to.report(ctx, r)
	}
	if err != nil {
		return status, err
	}
	s.update(func(state *sessionState) {
		if state.copy != status.Copy {
			state.writes = 0
		}
		if state.at != status.Checkpoint {
			state.covered = 0
		}
		state.guarded, state.copy, state.writes, state.at = true, status.Copy, max(state.writes, status.Writes), status.Checkpoint
	})
	return status, nil
}

// announce stores the session's next checkpoint, and then tells the replica. It returns the number of
// the last change that the checkpoint covers. The caller holds s.reporting.
func (s *Session) announce(ctx context.Context, to client, c metadata.Consumer, r metadata.ReplicaReport) (_ Status, covered uint64, err error) {
	if covered, err = s.sender.changeNumber(ctx, c); err != nil {
		return Status{}, 0, err
	}
	if r.To = s.snapshot().own; r.To.Number == 0 || r.NewCopy {
		r.To = metadata.Checkpoint{Link: layout.NewRequestID()}
	}
	r.To.Number++
	if err := s.sender.Registry.SaveCheckpoint(ctx, c.ConsumerID, r.To, r.Known.Link); err != nil {
		return Status{}, 0, err
	}
	s.update(func(state *sessionState) { state.own = r.To })
	status, err := to.report(ctx, r)
	return status, covered, err
}

// changeNumber returns the number of the source's last change. A deleted bucket has no more changes.
func (s *Sender) changeNumber(ctx context.Context, c metadata.Consumer) (uint64, error) {
	if !c.Deleted.IsZero() {
		return math.MaxUint64, nil
	}
	n, err := s.Registry.ChangeNumber(ctx, c.Bucket)
	return max(n, 1), err
}

// cover returns the link under which a change may be sent, once the replica has a checkpoint that is
// younger than that change. Concurrent calls share a checkpoint.
func (s *Session) cover(ctx context.Context, to client, c metadata.Consumer, change uint64) (layout.RequestID, error) {
	done := func(state sessionState) bool { return !state.guarded || state.covered >= max(change, 1) }
	if state := s.snapshot(); done(state) {
		return state.at.Link, nil
	}
	s.reporting.Lock()
	defer s.reporting.Unlock()
	state := s.snapshot()
	if done(state) {
		return state.at.Link, nil
	}
	known := state.at
	if known.Link == state.own.Link { // the response to the last report may have been lost
		known = state.own
	}
	status, covered, err := s.announce(ctx, to, c, metadata.ReplicaReport{Known: known})
	if err != nil {
		return layout.RequestID{}, fmt.Errorf("%w: %w", ErrChanged, err)
	}
	s.update(func(state *sessionState) { state.at, state.covered = status.Checkpoint, covered })
	return status.Checkpoint.Link, nil
}

// report sends a report, and returns the replica's status afterwards.
func (c client) report(ctx context.Context, r metadata.ReplicaReport) (Status, error) {
	f := fields{}
	f.checkpoint("known", r.Known)
	f.checkpoint("to", r.To)
	f.flag("new-copy", r.NewCopy)
	f.flag("complete", r.Complete)
	f.number(versioningField, uint64(r.Versioning))
	f.defaults(r.Defaults)
	header, err := c.post(ctx, opReport, remote.Request{Query: url.Values(f)})
	if err != nil {
		return Status{}, err
	}
	return parseStatus(header)
}
