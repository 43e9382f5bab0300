package feed

import (
	"fmt"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
)

func TestTheCursorStopsWhenTooManyKeysAreSetAside(t *testing.T) {
	w, now := newWindow(time.Second, metadata.ConsumerReplication), time.Now()
	var read uint64
	reject := func(n int) {
		for range n {
			w.add(change{FeedEntry: metadata.FeedEntry{Key: fmt.Sprint(read), Seq: read + 1}, hold: read})
			read++
			w.finish(w.start(w.dueLane(now), now), rejected, "refused", now)
		}
		w.setAsideStuck(now)
	}
	reject(maxRetries)
	if reject(5); w.aside != maxRetries || w.cursor(read) != maxRetries {
		t.Fatalf("%d keys are set aside, and the cursor may move to %d", w.aside, w.cursor(read))
	}
	now = now.Add(time.Second)
	for range 5 {
		w.finish(w.start(w.dueLane(now), now), delivered, "", now)
	}
	if w.setAsideStuck(now); w.cursor(read) != read {
		t.Errorf("with free rows, the cursor may move to %d, want %d", w.cursor(read), read)
	}
}
