package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestWhenAStartingNodeAdmitsClients(t *testing.T) {
	type step struct {
		stage   startStage
		seconds int
	}
	for name, tc := range map[string]struct {
		steps   []step
		unready bool
		want    []string // with the second of each event
	}{
		"a long start":       {steps: []step{{startWorking, 3600}, {startWaiting, 9}, {startWorking, 600}}, want: []string{"end 4209"}},
		"no quorum":          {steps: []step{{startWorking, 20}, {startWaiting, 60}, {startWorking, 1}}, want: []string{"admit 30", "end 81"}},
		"a late quorum":      {steps: []step{{startWaiting, 60}, {startWorking, 60}}, want: []string{"admit 10", "refuse 62", "end 120"}},
		"a quorum that ends": {steps: []step{{startWorking, 5}, {startWaiting, 20}}, want: []string{"admit 15", "end 25"}},
		"never ready":        {steps: []step{{startWorking, 5}}, unready: true, want: []string{"end 15"}},
		"quarantined":        {steps: []step{{startWorking, 5}, {startHalted, 60}}, unready: true, want: []string{"end 5"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var got []string
				began := time.Now()
				second := func() int { return int(time.Since(began) / time.Second) }
				note := func(event string) { got = append(got, fmt.Sprint(event, " ", second())) }
				d := clientDelay{
					log: slog.New(slog.DiscardHandler), refuse: func() { note("refuse") }, admit: func() error { note("admit"); return nil },
					stage: func() startStage {
						left := second()
						for _, s := range tc.steps {
							if left -= s.seconds; left < 0 {
								return s.stage
							}
						}
						return startDone
					},
					ready: func(context.Context) error {
						if tc.unready {
							return errors.New("the clock is wrong")
						}
						return nil
					},
				}
				err := d.run(t.Context())
				if note("end"); err != nil || !slices.Equal(got, tc.want) {
					t.Errorf("got %q and %v, want %q", got, err, tc.want)
				}
			})
		})
	}
}
