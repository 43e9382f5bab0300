package manage

import (
	"context"

	"github.com/partstore/partstore/node/admin"
)

// AddToStatus fills in the state of the index, access keys, buckets, feeds and migrations.
func (o *Operator) AddToStatus(s *admin.Status) {
	s.IndexBuild = o.indexBuild()
	s.ClockJump = o.clockJump()
	s.ExpiringKeys = o.expiringKeys()
	s.MissingGrants = o.missingGrants()
	s.Restores = o.runningRestores()
	feeds, _ := o.FeedStatus(context.Background()) // other findings report an unusable registry
	s.Feeds = feeds.Health()
	s.Migrations = o.openMigrations()
	s.Takeover = o.openTakeover()
	s.UnexpiredVersions = o.unexpiredVersions()
	s.InactiveSettings = o.inactiveSettings()
}

// expiringKeys names no key if the registry or the clock is unusable, which other findings report.
func (o *Operator) expiringKeys() admin.ExpiringKeys {
	keys, _ := o.IAM.ExpiringKeys()
	e := admin.ExpiringKeys{Count: len(keys)}
	for _, k := range keys[:min(len(keys), admin.NamedExpiringKeys)] {
		e.First = append(e.First, admin.ExpiringKey{ID: k.ID, Expires: k.Expires})
	}
	return e
}

// inactiveSettings names no setting if the registry is unusable, which other findings report.
func (o *Operator) inactiveSettings() (all admin.InactiveSettings) {
	settings, _ := o.Registry.InactiveSettings()
	all.Count = len(settings)
	for _, s := range settings[:min(len(settings), admin.NamedInactiveSettings)] {
		all.First = append(all.First, admin.InactiveSetting{Bucket: s.Bucket, Setting: string(s.Setting)})
	}
	return all
}

// unexpiredVersions names no bucket if the registry is unusable, which other findings report.
func (o *Operator) unexpiredVersions() (u admin.UnexpiredVersions) {
	buckets, _ := o.Registry.LocalNoncurrentBuckets()
	for _, b := range buckets {
		if lacks, err := o.Lifecycle.LacksVersionRule(b); err != nil || !lacks {
			continue
		}
		if u.Count++; len(u.First) < admin.NamedUnexpiredBuckets {
			u.First = append(u.First, admin.UnexpiredBucket{Bucket: b.Name, NoncurrentObjects: b.Usage.NoncurrentObjects, DeleteMarkers: b.Usage.DeleteMarkers})
		}
	}
	return u
}
