package layout

import (
	"testing"
	"time"
)

func TestUploadIDsSortByTimeAndDoNotDependOnIt(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for i := range 1000 {
		at := now.Add(time.Duration(i) * time.Second)
		if a, b := NewUploadIDAt(at).String(), NewUploadIDAt(at.Add(time.Second)).String(); a >= b {
			t.Fatalf("%s was created before %s", a, b)
		}
	}
	seen := map[UploadID]bool{}
	for _, stuck := range []time.Time{now, {}, time.Unix(-1, 0), time.Unix(1<<40, 0)} {
		for range 1000 {
			id := NewUploadIDAt(stuck)
			if seen[id] || id.String()[:4] != "0000" {
				t.Fatalf("ID %s at %s is repeated or of another shard", id, stuck)
			}
			seen[id] = true
		}
	}
}
