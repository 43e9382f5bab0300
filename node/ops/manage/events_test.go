package manage

import (
	"slices"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
)

func TestStoredEventsLoseTheWebhookPath(t *testing.T) {
	const volume = `add target name="old" type="s3" url="file:///srv/minio" (no token, from 127.0.0.1)`
	for stored, want := range map[string]string{
		`add target type="webhook" url="https://app:1/T0/TOKEN" users="b"`: `add target type="webhook" url="https://app:1" users="b"`,
		`update target type="webhook" url="http://[::1]/\"TOKEN`:           `update target type="webhook" url="http://[::1]`,
		volume: volume,
	} {
		if got := shownReason(metadata.Event{Kind: metadata.EventSettings, Reason: stored}); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestEventsWithoutAStoredTimeAreDatedByTheNextOne(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(1_700_000_000+seconds, 0) }
	events := []metadata.Event{{Time: 1000}, {Time: 5000, At: at(100)}, {Time: 6000, At: at(500)}, {Time: 7000}}
	got := eventTimes(events, 9000, at(900))
	if want := []time.Time{at(96), at(100), at(500), at(898)}; !slices.EqualFunc(got, want, time.Time.Equal) {
		t.Errorf("got %v, want %v", got, want)
	}
}
