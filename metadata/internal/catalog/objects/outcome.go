package objects

import (
	"context"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/commit"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// ProposedPart describes a command that records a new attempt, by the rows that prove its outcome. See "The outcome of
// a commit" in ../DESIGN.md.
type ProposedPart struct {
	PartRef                      // the record that the command writes
	ResultKey   []byte           // the row in which the command stores a refusal
	NeedsUpload bool             // the command succeeds only while the upload is open
	Replaces    layout.AttemptID // if not zero, the command succeeds only while the record references this attempt
}

// WithOutcome returns err, the result of the command. If that is a refusal, it attaches the commit.Outcome.
//
// The refusal alone proves nothing, because it answers only one copy of a command that may have been sent several times.
func (p ProposedPart) WithOutcome(ctx context.Context, db *txn.Client, err error) error {
	if !txn.IsRefusal(err) {
		return err
	}
	moved := errors.Is(err, txn.ErrSlotsMoved)
	if moved && !db.Replica.Knows(txn.Version4) { // these versions do not store this refusal, but repeat it for every copy
		return commit.WithOutcome(err, p.Attempt, commit.PlaceAgain)
	}
	outcome, unread := txn.Query(ctx, db, p.outcome)
	if unread != nil {
		return err
	}
	if moved && outcome == commit.Refused {
		outcome = commit.PlaceAgain
	}
	return commit.WithOutcome(err, p.Attempt, outcome)
}

// outcome returns what a snapshot from after the refusal proves.
func (p ProposedPart) outcome(rows pebble.Reader) (commit.Outcome, error) {
	var record Part
	if _, err := txn.GetRow(rows, PartKey(p.Upload, p.Number), record.Code); err != nil {
		return commit.Unknown, err
	}
	replaced, err := txn.GetRow(rows, AttemptKey(p.Attempt), func(*codec.Coder) {})
	if err != nil {
		return commit.Unknown, err
	}
	if replaced || record.Layout.Attempt == p.Attempt {
		return commit.Committed, nil
	}
	// The rows about a fenced attempt may have expired, or a restore may have lost them.
	if fence, err := topology.ReadFence(rows); err != nil || !fence.MayEverCommit(p.Attempt) {
		return commit.Unknown, err
	}
	if final, err := p.refusesEveryCopy(rows, record); err != nil || !final {
		return commit.Unknown, err
	}
	return commit.Refused, nil
}

// refusesEveryCopy reports whether a delayed copy of the command must fail. record is the part's present record, or zero.
func (p ProposedPart) refusesEveryCopy(rows pebble.Reader, record Part) (bool, error) {
	var stored txn.Result
	if found, err := txn.GetRow(rows, p.ResultKey, stored.Encode); found || err != nil {
		return stored.Code != txn.CodeOK, err
	}
	if p.NeedsUpload {
		open, err := txn.GetRow(rows, UploadKey(p.Upload), new(UploadRow).Code)
		return !open, err // upload IDs are never reused
	}
	return p.Replaces != layout.AttemptID{} && p.Replaces != record.Layout.Attempt, nil
}

// ProposeReplacement proposes a command that switches the record old to a new attempt.
func ProposeReplacement(ctx context.Context, db *txn.Client, cmd txn.Command, old PartRef, attempt layout.AttemptID) error {
	record := PartRef{old.Upload, old.Number, attempt}
	proposed := ProposedPart{PartRef: record, ResultKey: txn.AttemptRefusalKey(attempt), Replaces: old.Attempt}
	return proposed.WithOutcome(ctx, db, db.Do(ctx, cmd))
}

// ProposeAdoption proposes a command that adopts c, which may be nil, and that stores its result under the request ID.
func ProposeAdoption(ctx context.Context, db *txn.Client, cmd txn.Command, request layout.RequestID, c *Content) error {
	err := db.Do(ctx, cmd)
	if c == nil || c.Parts > 0 { // the command records no attempt
		return err
	}
	proposed := ProposedPart{PartRef: PartRef{c.ID, c.Part.Number, c.Part.Layout.Attempt}, ResultKey: txn.RequestKey(request)}
	return proposed.WithOutcome(ctx, db, err)
}
