package tunable_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/partstore/partstore/internal/test/testsetting"
	"github.com/partstore/partstore/internal/tunable"
)

func TestAChangeShortensOrExtendsASleep(t *testing.T) {
	for next, want := range map[time.Duration]time.Duration{time.Second: time.Minute, 2 * time.Hour: 2 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			s, began := testsetting.New(time.Hour), time.Now()
			time.AfterFunc(time.Minute, func() { s.Set(next) })
			err := s.Value().Sleep(t.Context(), func(d time.Duration) time.Duration { return d })
			if err != nil || time.Since(began) != want {
				t.Errorf("after a change to %s, slept for %s (%v), want %s", next, time.Since(began), err, want)
			}
		})
	}
}

func TestFollowRestartsWorkOnlyForAnotherValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := testsetting.New(time.Hour)
		time.AfterFunc(time.Second, func() { s.Set(2 * time.Hour) })
		time.AfterFunc(2*time.Second, func() { s.Set(8 * time.Second) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var got []time.Duration
		tunable.Fraction(s.Value(), 8, time.Minute).Follow(ctx, func(ctx context.Context, d time.Duration) {
			got = append(got, d)
			<-ctx.Done()
		})
		if !slices.Equal(got, []time.Duration{time.Minute, time.Second}) {
			t.Errorf("worked with %v", got)
		}
	})
}
