package takeover

import (
	"fmt"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/metadata"
)

func TestTimeUntilTheBucketsAreIndexed(t *testing.T) {
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("bkt", volumetest.Settings{})
	key := func(n int64) string { return fmt.Sprintf("%d/%d", n/10, n%10) }
	for n := range int64(40) {
		w.Put("bkt", key(n+1), volumetest.Object{Inline: true})
	}
	volume, err := miniovolume.Open(w.Dir, miniovolume.Keys{})
	if err != nil {
		t.Fatal(err)
	}
	defer volume.Close()
	var e indexTime
	for _, step := range []struct {
		name                  string
		second, indexed, want int64
		paused                bool
	}{
		{name: "the start"},
		{name: "no rate yet", second: 10},
		{name: "two a second", second: 12, indexed: 4, want: 18},
		{name: "between samples", second: 14, indexed: 16, want: 6},
		{name: "slower", second: 50, indexed: 20, want: 40},
		{name: "stalled", second: 200, indexed: 20},
		{name: "paused", second: 300, indexed: 21, paused: true},
		{name: "resumed", second: 304, indexed: 25, want: 15},
		{name: "the second listing", second: 320, indexed: 40},
	} {
		row := metadata.Migration{State: metadata.MigrationIndexing, Paused: step.paused}
		row.Bucket, row.Total.Versions, row.Last.Key = "bkt", step.indexed, key(step.indexed)
		e.observe(t.Context(), volume, map[string]metadata.Migration{"bkt": row}, time.Unix(step.second, 0))
		if got := e.secondsLeft(); got != step.want {
			t.Errorf("%s: %d seconds, want %d", step.name, got, step.want)
		}
	}
}
