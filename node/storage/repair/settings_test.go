package repair

import (
	"errors"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testsetting"
	"github.com/partstore/partstore/metadata"
)

func TestGarbageIsNotFreedByAStaleGrace(t *testing.T) {
	f, grace := newFakeCluster(), testsetting.New(time.Second)
	c := f.collector(0)
	c.cfg.LiveGrace = grace.Value()
	f.discard(1)
	f.now = 5000
	for _, failure := range []error{metadata.ErrUnavailable, nil} {
		grace.SetUnnoticed(time.Hour, failure)
		if _, err := c.Sweep(t.Context()); !errors.Is(err, failure) || f.left() != 3 {
			t.Fatalf("%d chunks left, error %v, want 3 and %v", f.left(), err, failure)
		}
	}
	grace.Set(time.Second)
	if sweepOf(t, c); f.left() != 0 {
		t.Errorf("%d chunks left after the grace period was shortened", f.left())
	}
}
