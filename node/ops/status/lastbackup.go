package status

import (
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// lastBackup returns nil if this node cannot know whether there is a backup.
func (cl *Cluster) lastBackup() *admin.LastBackup {
	b, err := cl.open.Registry.LastBackup()
	runs, runsErr := cl.open.Registry.BackupRuns()
	if err != nil || runsErr != nil || !cl.open.Registry.Knows(metadata.Version10) {
		return nil
	}
	last := &admin.LastBackup{ExposedDir: b.Exposed}
	if !b.Instant.IsZero() {
		last.Number, last.Dir, last.AsOf, last.AgeSeconds = int(b.Number), b.Directory, b.Instant, cl.cfg.Now().Sub(b.Instant).Seconds()
	}
	if c := runs.Copy; c.Number > 0 {
		last.OffSite = &admin.OffSiteCopy{Number: int(c.Number), AsOf: c.Instant, AgeSeconds: cl.cfg.Now().Sub(c.Instant).Seconds()}
	} else if runs.OffSite {
		last.OffSite = &admin.OffSiteCopy{}
	}
	if len(runs.Damage.Numbers) > 0 {
		last.Damaged, last.DamagedDir = runs.Damage.Numbers, runs.Damage.Directory
	}
	return last
}

func (m *metrics) addLastBackup(cl *Cluster) {
	const help = "Unix time of the instant that the last complete backup by partctl backup create has; 0 if none is recorded."
	m.gauge("partstore_last_complete_backup_timestamp_seconds", help, func() float64 {
		if b := cl.lastBackup(); b != nil && b.Number > 0 {
			return float64(b.AsOf.Unix())
		}
		return 0
	})
	const copyHelp = "Unix time of the instant that the last complete backup with a successful --then command has; 0 if none is recorded."
	m.gauge("partstore_last_off_site_backup_timestamp_seconds", copyHelp, func() float64 {
		if b := cl.lastBackup(); b != nil && b.OffSite != nil && b.OffSite.Number > 0 {
			return float64(b.OffSite.AsOf.Unix())
		}
		return 0
	})
}
