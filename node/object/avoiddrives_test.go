package object

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
)

func TestADriveIsAvoidedUntilItPassesATrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var broken atomic.Bool
		var changes atomic.Int32
		broken.Store(true)
		a := NewAvoidance(func(ctx context.Context, _ layout.DriveID) error {
			if broken.Load() {
				<-ctx.Done()                 // a frozen peer
				time.Sleep(time.Millisecond) // a call takes a moment to end
				return ctx.Err()
			}
			return nil
		}, func() { changes.Add(1) }, slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- a.Run(ctx) }()

		id := layout.NewDriveID()
		a.Add(id, errors.New("write failed"))
		a.Add(id, errors.New("write failed"))
		if changes.Load() != 1 {
			t.Errorf("%d changes for one store avoided", changes.Load())
		}
		time.Sleep(10 * trialInterval)
		if !a.has(id) {
			t.Error("a store that fails its trial write is used again")
		}
		broken.Store(false)
		a.Recheck(t.Context()) // this may only wait for a round that began while the drive was broken
		a.Recheck(t.Context())
		if a.has(id) || changes.Load() != 2 {
			t.Errorf("avoided %t after a good trial write, %d changes", a.has(id), changes.Load())
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second) // for the trials to end
	})
}

func TestRecheckTestsADriveWhosePreviousTrialReturnsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const late = 300 * time.Millisecond
		recovery := time.Now().Add(trialInterval + trialTimeout + late/3)
		a := NewAvoidance(func(ctx context.Context, _ layout.DriveID) error {
			if time.Now().Before(recovery) {
				<-ctx.Done()
				time.Sleep(late)
			}
			return tick.Sleep(ctx, time.Millisecond)
		}, nil, slog.New(slog.DiscardHandler))
		go a.Run(t.Context())
		id := layout.NewDriveID()
		a.Add(id, errors.New("write failed"))
		time.Sleep(time.Until(recovery)) // the second round has begun, and the first round's trial has not returned
		a.Recheck(t.Context())
		if a.has(id) {
			t.Errorf("the recovered drive is still avoided: %v", a.Why(id))
		}
		time.Sleep(2 * slowTrialTimeout) // for the trials to end
	})
}

// stuck is a drive that never finishes a commit.
type stuck struct{ chunkstore.Store }

type stuckWriter struct {
	chunkstore.Writer
	ctx context.Context
}

func (s stuck) Create(ctx context.Context, id layout.ChunkID, label []byte) (chunkstore.Writer, error) {
	w, err := s.Store.Create(ctx, id, label)
	return stuckWriter{w, ctx}, err
}

func (w stuckWriter) Commit() error {
	<-w.ctx.Done()
	return w.ctx.Err()
}

func TestTrials(t *testing.T) {
	id := layout.NewAttemptID(1, 1, 1)
	memory := chunkstore.NewMemory()
	if err := errors.Join(TrialWrite(t.Context(), memory, id), TrialRead(t.Context(), memory, id)); err != nil {
		t.Error(err)
	}
	if left, err := memory.List(t.Context(), layout.ChunkID{}, 1); err != nil || len(left) != 0 {
		t.Errorf("a trial left %v, %v", left, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := TrialWrite(ctx, stuck{memory}, id); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("trial of a store that takes everything and keeps nothing = %v", err)
	}
	if err := TrialRead(ctx, memory, id); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("trial of a store that does not answer = %v", err)
	}
}

// A trial of a local drive that hangs ignores its context.
func TestAHungTrialDoesNotKeepASlowDriveAvoided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hung, slow := layout.NewDriveID(), layout.NewDriveID()
		var blocked atomic.Int32
		a := NewAvoidance(func(ctx context.Context, id layout.DriveID) error {
			if id == hung {
				blocked.Add(1)
				<-t.Context().Done()
			}
			return tick.Sleep(ctx, 4*time.Second)
		}, nil, slog.New(slog.DiscardHandler))
		go a.Run(t.Context())
		a.Add(hung, errors.New("write failed"))
		a.Add(slow, errors.New("write failed"))
		time.Sleep(time.Minute)
		if !a.has(hung) || a.has(slow) || blocked.Load() > 2 {
			t.Errorf("hung drive: %v, with %d blocked trials; slow drive: %v", a.Why(hung), blocked.Load(), a.Why(slow))
		}
	})
}
