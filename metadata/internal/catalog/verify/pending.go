package verify

import (
	"slices"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
)

// Pending lists the background work in a registry backup that would need an operator's attention after a restore.
// Such work either does not resume automatically, or depends on another object store. The lists of buckets are
// sorted.
type Pending struct {
	// Notifications lists the buckets that send event notifications, and Replications those that are replicated. A
	// restore pauses both kinds of work.
	Notifications, Replications []string
	PausedMigrations            map[string]string // maps each bucket whose migration is paused to the name of the store that it copies from
	HealingPaused, SchemePaused bool

	// Unmigrated lists the buckets that are being migrated from another object store, and that still need data
	// from that store.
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
