package verify

import (
	"slices"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
)

// Pending is the background work that does not continue automatically after a backup is restored,
// or that depends on another store. The lists of buckets are sorted.
type Pending struct {
	Notifications, Replications []string          // a restore pauses them all
	PausedMigrations            map[string]string // the target of each bucket
	HealingPaused, SchemePaused bool

	// Unmigrated are the buckets with versions whose data is only at the source of a migration.
	Unmigrated []string
}

func (k *rowCheck) pending() Pending {
	p := Pending{HealingPaused: k.repair.Paused, SchemePaused: k.schemePaused, PausedMigrations: map[string]string{}}
	for _, f := range k.feeds {
		for _, c := range f.consumers {
			if c.Kind == objects.ConsumerReplication {
				p.Replications = append(p.Replications, c.Bucket)
			} else {
				p.Notifications = append(p.Notifications, c.Bucket)
			}
		}
	}
	for _, j := range k.stubs.jobs {
		if j.State == objects.MigrationFinished {
			continue
		}
		if j.Paused {
			p.PausedMigrations[j.Bucket] = j.Target
		}
		if j.Left != (objects.Amount{}) || j.Indexed.IsZero() {
			p.Unmigrated = append(p.Unmigrated, j.Bucket)
		}
	}
	for _, buckets := range []*[]string{&p.Notifications, &p.Replications, &p.Unmigrated} {
		slices.Sort(*buckets)
		*buckets = slices.Compact(*buckets)
	}
	return p
}
