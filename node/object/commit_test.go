package object

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/commit"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// scriptedRegistry responds to every command that records a part with the result of a function.
type scriptedRegistry struct {
	contested
	respond func(layout.UploadID, metadata.Part) error
}

func (scriptedRegistry) NextPart(context.Context, metadata.Object) (layout.PartNumber, error) {
	return 7, nil
}

func (r scriptedRegistry) CommitPart(_ context.Context, ref metadata.UploadRef, p metadata.Part) error {
	return r.respond(ref.ID, p)
}

func (r scriptedRegistry) PutObject(_ context.Context, p metadata.PutObject) (metadata.Object, error) {
	return metadata.Object{}, r.respond(p.ID, p.Part)
}

func (r scriptedRegistry) AppendObject(_ context.Context, a metadata.AppendObject) (metadata.Object, error) {
	return metadata.Object{}, r.respond(a.ID, a.Part)
}

func (r scriptedRegistry) CommitContent(_ context.Context, c metadata.Content, _ func() error) error {
	return r.respond(c.ID, c.Part)
}

func refused(p metadata.Part, err error) error {
	return commit.WithOutcome(err, p.Layout.Attempt, commit.Refused)
}

func slotsMoved(p metadata.Part) error {
	return commit.WithOutcome(metadata.ErrSlotsMoved, p.Layout.Attempt, commit.PlaceAgain)
}

// If the registry refuses a part because its slots were reassigned to other drives during the write, the part is
// rewritten from its chunks, without help from the client. The chunks of the first attempt are deleted.
func TestAPartIsRewrittenWhenItsSlotsMoved(t *testing.T) {
	for _, key := range []*CustomerKey{nil, {1, 2, 3}} {
		b := newDriveBench(t)
		body := bytes.Repeat([]byte("partstore"), 100_000)
		first, err := b.storePayload(t.Context(), Payload{Body: bytes.NewReader(body), Size: int64(len(body)), Key: key}, label{number: 1})
		if err != nil {
			t.Fatal(err)
		}
		before := b.cfg.Holders.View()
		moved := *before
		moved.Groups = slices.Clone(before.Groups)
		slots := slices.Clone(before.Groups[0].Slots)
		slots[0], slots[1], slots[2] = slots[1], slots[2], slots[0]
		moved.Groups[0].Slots = slots
		b.cfg.Holders.View = func() *layout.View { return &moved }

		var recorded metadata.Part
		proposals, ids := 0, map[layout.UploadID]bool{}
		b.useRegistry(scriptedRegistry{respond: func(id layout.UploadID, p metadata.Part) error {
			ids[id] = true
			if proposals++; proposals < 3 {
				return slotsMoved(p)
			}
			recorded = p
			return nil
		}})
		_, err = b.commitPut(t.Context(), metadata.PutObject{}, first, key)
		renewed := len(ids) - 1
		if err != nil || proposals != 3 || renewed != 2 || recorded.Layout.Attempt == first.Layout.Attempt || recorded.ETag != first.ETag || recorded.Size != first.Size {
			t.Fatalf("after %d proposals, %d under another name: %+v, %v; was %+v", proposals, renewed, recorded, err, first.Part)
		}
		r, err := b.openPiece(t.Context(), piece{part: recorded, length: recorded.Size, key: key})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := readPayload(r); err != nil || !bytes.Equal(got, body) {
			t.Errorf("it reads as %d bytes, %v", len(got), err)
		}
		for i := range first.Layout.Slots {
			for _, d := range b.drives {
				if _, err := d.Open(t.Context(), first.Layout.Chunk(i), 0, 1); !errors.Is(err, chunkstore.ErrNotFound) {
					t.Errorf("chunk %d of the first attempt is there still: %v", i, err)
				}
			}
		}
	}
}

// If a part cannot be rewritten, the write fails with the registry's original error.
func TestAPartWhoseChunksAreGoneIsRefused(t *testing.T) {
	b := newDriveBench(t)
	first, err := b.storePayload(t.Context(), Payload{Body: bytes.NewReader(make([]byte, 100_000)), Size: 100_000}, label{number: 1})
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range b.drives {
		d.gone.Store(true)
	}
	proposals := 0
	b.useRegistry(scriptedRegistry{respond: func(_ layout.UploadID, p metadata.Part) error { proposals++; return slotsMoved(p) }})
	_, err = b.commitPart(t.Context(), metadata.UploadRef{}, first)
	if !errors.Is(err, metadata.ErrSlotsMoved) || proposals != 1 {
		t.Errorf("after %d proposals: %v", proposals, err)
	}
}

// grownCluster finds the first layouts outdated, and fails to confirm a part if unconfirmed is set.
type grownCluster struct {
	fixedCluster
	outdated    int
	unconfirmed error
}

func (g *grownCluster) Outdated(layout.Layout) bool {
	g.outdated--
	return g.outdated >= 0
}

func (g *grownCluster) Confirm(context.Context, layout.UploadID, metadata.Part) error {
	return g.unconfirmed
}

func TestOnlyTheOutcomeFreesChunks(t *testing.T) {
	ctx, b, refusal := t.Context(), newDriveBench(t), metadata.ErrUploadNotFound
	commands := map[string]func(stored) error{
		"part":   func(p stored) error { _, err := b.commitPart(ctx, metadata.UploadRef{}, p); return err },
		"put":    func(p stored) error { _, err := b.commitPut(ctx, metadata.PutObject{}, p, nil); return err },
		"append": func(p stored) error { _, err := b.commitAppend(ctx, metadata.AppendObject{}, p); return err },
		"content": func(p stored) error {
			return b.CommitStaged(ctx, ContentDraft{}, Staged{metadata.Content{Part: p.Part}, p.place}, nil)
		},
	}
	ofAnother := commit.WithOutcome(refusal, layout.AttemptID{9}, commit.Refused)
	for name, tc := range map[string]struct {
		cluster      grownCluster
		result, want error
		outcome      commit.Outcome
		proposals    int
		freed        bool // the chunks of the first attempt
	}{
		"committed":         {proposals: 1},
		"committed earlier": {result: refusal, outcome: commit.Committed, want: refusal, proposals: 1},
		"refused":           {result: refusal, outcome: commit.Refused, want: refusal, proposals: 1, freed: true},
		"always misplaced":  {result: refusal, outcome: commit.PlaceAgain, want: refusal, proposals: maxPlacements, freed: true},
		"no outcome":        {result: metadata.ErrSlotsMoved, want: metadata.ErrSlotsMoved, proposals: 1},
		"another attempt":   {result: ofAnother, want: refusal, proposals: 1},
		"unconfirmed":       {cluster: grownCluster{unconfirmed: ofAnother}, want: refusal, proposals: 1},
		"outdated":          {cluster: grownCluster{outdated: 1}, proposals: 1, freed: true},
		"always outdated":   {cluster: grownCluster{outdated: maxPlacements}, want: metadata.ErrUnavailable, freed: true},
	} {
		for command, run := range commands {
			part, err := b.storePayload(ctx, Payload{Body: bytes.NewReader(make([]byte, 1000)), Size: 1000}, label{})
			if err != nil {
				t.Fatal(err)
			}
			proposals := 0
			b.cfg.Redundancy = new(tc.cluster)
			b.useRegistry(scriptedRegistry{respond: func(_ layout.UploadID, p metadata.Part) error {
				if proposals++; tc.outcome == commit.Unknown {
					return tc.result
				}
				return fmt.Errorf("wrapped: %w", commit.WithOutcome(tc.result, p.Layout.Attempt, tc.outcome))
			}})
			if err := run(part); !errors.Is(err, tc.want) || proposals != tc.proposals {
				t.Errorf("%s, %s: %v after %d proposals, want %v after %d", command, name, err, proposals, tc.want, tc.proposals)
			}
			r, err := b.openPiece(ctx, piece{part: part.Part, length: part.Size})
			if err == nil {
				_, err = readPayload(r)
			}
			if freed := err != nil; freed != tc.freed {
				t.Errorf("%s, %s: reading the chunks: %v", command, name, err)
			}
		}
	}
}
