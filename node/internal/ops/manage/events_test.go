package manage

import (
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
)

func TestEventsWithoutAStoredTimeAreDatedByTheNextOne(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(1_700_000_000+seconds, 0) }
	events := []metadata.Event{{Time: 1000}, {Time: 5000, At: at(100)}, {Time: 6000, At: at(500)}, {Time: 7000}}
	got := eventTimes(events, 9000, at(900))
	if want := []time.Time{at(96), at(100), at(500), at(898)}; !slices.EqualFunc(got, want, time.Time.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}
