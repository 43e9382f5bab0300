package erasure

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/testrand"
)

func TestOnlyFailedAndHungChunksTakeAWriteToItsFloor(t *testing.T) {
	s := mustParse(t, "4+2")
	pause := func(d time.Duration) func(context.Context) error {
		return func(context.Context) error { time.Sleep(d); return nil }
	}
	for _, tc := range []struct {
		name      string
		onWrite   func(context.Context, int, int) error
		durable   uint32 // 0 if the write fails
		retryable bool
	}{
		{"two fail", faults(5, broken, 0, 1), 0b111100, false},
		{"two hang", faults(5, frozen, 0, 1), 0b111100, false},
		{"two are slow", faults(11, pause(2*time.Second), 0, 1), 0b111111, false},
		{"three spin up", faults(11, pause(12010*time.Millisecond), 0, 1, 2), 0b111111, false},
		{"three fail", faults(5, broken, 0, 1, 2), 0, false},
		{"two fail at the start", faults(-1, broken, 0, 1), 0, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e, m := newEngine(t, Config{Stall: time.Hour}), newMemory()
				m.onWrite = tc.onWrite
				body := randomBytes(testrand.New(t), 12*s.StripeSize())
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				enc := e.NewEncoder(bytes.NewReader(body))
				p, err := enc.Write(ctx, Sink{Scheme: s, Floor: 4, Create: m.create, GiveUp: func(_ int, since time.Time) bool {
					return time.Since(since) > 3*time.Second
				}})
				if tc.durable == 0 {
					if !errors.Is(err, ErrWriteQuorum) || enc.Retryable() != tc.retryable {
						t.Errorf("Write = %v, retryable %t", err, enc.Retryable())
					}
					return
				}
				if err != nil {
					t.Fatal(err)
				}
				if durable, err := p.Commit(); err != nil || durable != tc.durable {
					t.Errorf("Commit = %b, %v; want %b", durable, err, tc.durable)
				}
				if err := load(t, e, m, s, body, 0, int64(len(body))); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
