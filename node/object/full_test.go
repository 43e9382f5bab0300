package object

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/object/erasure"
)

// The view of a driveBench always shows writable drives, as a real one does after the drives have passed a trial.
func TestDrivesThatFillDuringAWriteAreReportedAsFull(t *testing.T) {
	b := newDriveBench(t)
	b.cfg.Recheck = func(context.Context) {}
	b.cfg.FullMessage = func() string { return "space is coming" }
	for _, d := range b.drives {
		d.KeepFree(1 << 62)
	}
	for _, size := range []int{100, 4 << 20} {
		_, err := b.storePayload(t.Context(), Payload{Body: bytes.NewReader(make([]byte, size)), Size: int64(size)}, label{number: 1})
		if refusal, ok := errors.AsType[*Refusal](err); !ok || !errors.Is(err, layout.ErrDrivesFull) || refusal.Message != "space is coming" {
			t.Errorf("a write of %d bytes = %v", size, err)
		}
	}
	if err := b.explainFull(t.Context(), 4<<20, fullDrives{b.drives[0].ID()}, erasure.ErrWriteQuorum); errors.Is(err, layout.ErrDrivesFull) {
		t.Errorf("with one full drive of six: %v", err)
	}
}

func TestALateTrialDoesNotHideThatADriveIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		late := func(context.Context, layout.DriveID) error { return context.DeadlineExceeded }
		a, id := NewAvoidance(late, func() {}, slog.New(slog.DiscardHandler)), layout.NewDriveID()
		a.Add(id, chunkstore.ErrFull)
		a.retry(t.Context(), trialTimeout)
		if why := a.Why(id); !errors.Is(why, chunkstore.ErrFull) {
			t.Errorf("the drive is avoided because of %v", why)
		}
	})
}
