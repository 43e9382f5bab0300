package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/object/schedule"
)

func TestLifecycleRunsByTheCalendar(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks := schedule.New(time.Now, nil)
		task, leads := tasks.Add("lifecycle"), true
		run := func(uptime time.Duration, fault error, wantMinutes ...int) {
			t.Helper()
			var minutes []int
			start := time.Now()
			w := &object.Lifecycle{
				Registry: &agedRegistry{listed: func() {}}, Settings: settingsParser{}, Leads: func() bool { return leads },
				Now: time.Now, Schedule: task, Logger: slog.New(slog.DiscardHandler),
				Agree: func(context.Context) (time.Time, error) {
					minutes = append(minutes, int(time.Since(start).Minutes()))
					return time.Now(), fault
				},
			}
			ctx, cancel := context.WithTimeout(t.Context(), uptime)
			defer cancel()
			if w.Run(ctx); !slices.Equal(minutes, wantMinutes) {
				t.Errorf("scans began after %v minutes, want %v", minutes, wantMinutes)
			}
		}
		run(30*time.Minute, nil, 1)
		run(2*time.Hour, nil, 31, 91)
		time.Sleep(day)
		run(10*time.Minute, errors.New("other nodes are offline"), 1, 2, 4, 8)
		if time.Sleep(2 * day); len(tasks.Overdue()) != 1 {
			t.Error("the failing scan is not overdue")
		}
		leads = false
		if run(time.Hour, nil); len(tasks.Overdue()) != 0 {
			t.Error("the scan is overdue on a follower")
		}
	})
}
