package status

import (
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// lastBackup returns nil if this node cannot know whether there is a backup.
func (cl *Cluster) lastBackup() *admin.LastBackup {
	b, err := cl.open.Registry.LastBackup()
	switch {
	case err != nil || !cl.open.Registry.Knows(metadata.Version10):
		return nil
	case b.Instant.IsZero():
		return &admin.LastBackup{ExposedDir: b.Exposed}
	}
	return &admin.LastBackup{
		Number: int(b.Number), Dir: b.Directory, AsOf: b.Instant, AgeSeconds: cl.cfg.Now().Sub(b.Instant).Seconds(), ExposedDir: b.Exposed,
	}
}

func (m *metrics) addLastBackup(cl *Cluster) {
	const help = "Unix time of the instant that the last complete backup by partctl backup create has; 0 if none is recorded."
	m.gauge("partstore_last_complete_backup_timestamp_seconds", help, func() float64 {
		if b := cl.lastBackup(); b != nil && b.Number > 0 {
			return float64(b.AsOf.Unix())
		}
		return 0
	})
}
