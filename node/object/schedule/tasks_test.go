package schedule

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestFirstPause(t *testing.T) {
	now := time.Now()
	ago := func(age, pause time.Duration) State {
		return State{Finished: now.Add(-age), Next: now.Add(pause - age)}
	}
	for name, tc := range map[string]struct {
		saved State
		want  time.Duration
	}{
		"never run":        {State{}, StartDelay},
		"not due":          {ago(20*time.Minute, time.Hour), 40 * time.Minute},
		"due":              {ago(22*time.Hour, time.Hour), StartDelay},
		"shorter interval": {ago(time.Hour, 100*time.Hour), time.Hour},
		"clock set back":   {ago(-100*time.Hour, time.Hour), StartDelay},
		"clock far ahead":  {ago(1000*24*time.Hour, time.Hour), StartDelay},
	} {
		task := New(func() time.Time { return now }, map[string]State{"scan": tc.saved}).Add("scan")
		if _, got := task.Resume(time.Hour, 2*time.Hour); got != tc.want {
			t.Errorf("%s: %s, want %s", name, got, tc.want)
		}
	}
}

func TestOnlyStuckTasksAndShutdownWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		saves := make(chan map[string]State, 1000)
		tasks := New(time.Now, nil)
		task := tasks.Add("scan")
		ctx, stop := context.WithCancel(t.Context())
		go tasks.Run(ctx, func(s map[string]State) error { saves <- s; return nil }, slog.New(slog.DiscardHandler))
		hourly := func(succeeds bool, wantSaves int) {
			t.Helper()
			for range 50 {
				if task.Begin(); succeeds {
					task.Finish(time.Hour)
				}
				time.Sleep(time.Hour)
			}
			if len(saves) != wantSaves || (tasks.Overdue() == nil) != succeeds {
				t.Fatalf("%d saves, want %d; overdue: %q", len(saves), wantSaves, tasks.Overdue())
			}
		}
		time.Sleep(time.Second) // out of step with Run
		hourly(true, 0)
		hourly(false, 1)
		crashed := New(time.Now, <-saves)
		if crashed.Add("scan"); !slices.Equal(crashed.Overdue(), []string{"scan"}) {
			t.Error("a crash hides the overdue task")
		}
		hourly(true, 1)
		<-saves
		stop()
		if s := (<-saves)["scan"]; time.Since(s.Finished) != time.Hour {
			t.Errorf("saved at shutdown: %+v", s)
		}
	})
}
