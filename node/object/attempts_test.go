package object

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

// Two clusters that were restored from the same backup assign the same incarnations, and their nodes may start
// attempts at the same registry time. The attempt IDs must still differ.
func TestAttemptIDsOfTwoRestoredClustersDiffer(t *testing.T) {
	seen := map[layout.AttemptID]bool{}
	for range 2 {
		a := Attempts{Now: func() layout.RegistryTime { return 1000 }}
		if _, err := a.Next(); err == nil {
			t.Error("an attempt without an incarnation")
		}
		a.Begin(7)
		for range 1000 {
			id, err := a.Next()
			if err != nil || seen[id] || id.Incarnation() != 7 || id.Began() != 1000 {
				t.Fatalf("attempt %s, %v; seen before: %t", id, err, seen[id])
			}
			seen[id] = true
		}
	}
}
