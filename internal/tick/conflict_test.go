package tick

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetryConflicts(t *testing.T) {
	conflict := errors.New("conflict")
	for name, tc := range map[string]struct {
		conflictsFor, timeout time.Duration
		then, want            error
		takes                 time.Duration
	}{
		"success":       {20 * time.Second, time.Hour, nil, nil, 20 * time.Second},
		"another error": {time.Second, time.Hour, io.EOF, io.EOF, time.Second},
		"deadline":      {time.Minute, time.Hour, nil, conflict, 30 * time.Second},
		"canceled":      {time.Minute, time.Second, nil, context.DeadlineExceeded, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), tc.timeout)
			defer cancel()
			began := time.Now()
			err := RetryConflicts(ctx, conflict, func() error {
				if time.Since(began) < tc.conflictsFor {
					return conflict
				}
				return tc.then
			})
			if took := time.Since(began); !errors.Is(err, tc.want) || took.Truncate(time.Second) != tc.takes {
				t.Errorf("%s: %v after %v, want %v after %v", name, err, took, tc.want, tc.takes)
			}
		})
	}
}
