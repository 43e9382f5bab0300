package repair

import (
	"testing"
	"time"
)

func TestSkipGraceFreesOnlyUnreferencedEarlierGarbage(t *testing.T) {
	f := newFakeCluster()
	c := f.collector(time.Hour)
	f.discard(2)
	f.named[f.discard(1).Upload] = true
	c.SkipGrace()
	f.now++
	f.discard(4)
	if swept, err := c.Sweep(t.Context()); err != nil || swept.Parts != 2 || swept.Refused != 1 || f.left() != 5*3 {
		t.Errorf("Sweep = %+v, %v, and %d chunks are left", swept, err, f.left())
	}
}

func TestForecast(t *testing.T) {
	const minute = 60_000
	f := newFakeCluster()
	c := f.collector(10 * time.Minute)
	l := f.discard(0).Part.Layout
	part := 3 * l.Scheme.ChunkSize(l.Size)
	f.now = 20 * minute
	f.discard(2)
	f.now += minute
	for blocked, want := range map[bool]Forecast{
		false: {Bytes: 3 * part, Last: 9 * time.Minute},
		true:  {Bytes: 2 * part, First: 9 * time.Minute, Last: 9 * time.Minute},
	} {
		if got, err := c.Forecast(blocked); err != nil || got != want {
			t.Errorf("Forecast(%t) = %+v, %v, want %+v", blocked, got, err, want)
		}
	}
	for range 2 * sampleEntries {
		f.now += 7
		f.discard(0)
	}
	f.now += 3 * minute
	if got, err := c.Forecast(false); err != nil || got.Last != 7*time.Minute {
		t.Errorf("for a long queue, Forecast = %+v, %v, want the last in 7 minutes", got, err)
	}
}
