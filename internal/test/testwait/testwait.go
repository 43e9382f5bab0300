// Package testwait has the polling loop that all tests use to wait for a condition.
package testwait

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/tick"
)

// Timeout ends a wait that would never succeed. It is far longer than a busy machine needs.
const Timeout = 3 * time.Minute

// The pause between checks grows, so that short waits end promptly and long ones cost little CPU.
const (
	firstPause     = time.Millisecond
	longestPause   = 100 * time.Millisecond
	slowCheckPause = 500 * time.Millisecond // the longest pause after an expensive check, such as running a program
)

// Poll calls check until it returns nil. After the timeout, it returns the last error.
func Poll(timeout time.Duration, check func() error) error {
	start := time.Now()
	for {
		began := time.Now()
		err := check()
		if err == nil {
			return nil
		}
		waited := time.Since(start)
		if waited >= timeout {
			return fmt.Errorf("timed out after %s: %w", timeout, err)
		}
		pause := max(firstPause, min(waited/10, longestPause), min(2*time.Since(began), slowCheckPause))
		time.Sleep(min(pause, timeout-waited))
	}
}

// For waits until check returns nil, and fails the test with its last error after Timeout.
func For(t testing.TB, what string, check func() error) {
	t.Helper()
	if err := Poll(Timeout, check); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// Until is like For, for a condition that has no details to report.
func Until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	For(t, what, True(ok))
}

// True turns a condition into a check.
func True(ok func() bool) func() error {
	return func() error {
		if !ok() {
			return errors.New("the condition is false")
		}
		return nil
	}
}

// At tests a promise of the form "a request sent after the deadline succeeds". Until then it repeats
// check like a busy client, so that caches and connections stay in use, and ignores the results. It
// returns the result of one check that starts at the deadline, however long that takes.
func At(ctx context.Context, deadline time.Time, check func(context.Context) error) error {
	early, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for tick.Sleep(early, longestPause) == nil {
		_ = check(early)
	}
	return check(ctx)
}
