package restart

import (
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
)

func TestATurnExpires(t *testing.T) {
	end := time.Unix(1_800_000_000, 0)
	for after, want := range map[time.Duration]bool{-time.Minute: true, time.Second: false, 500 * time.Hour: false} {
		if got := hasTurn(metadata.Member{MaintenanceUntil: end, Restarts: true}, end.Add(after)); got != want {
			t.Errorf("%s after its end: %t", after, got)
		}
	}
}
