package manage

import (
	"context"
	"maps"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

// AddToStatus fills in the state of the index, access keys, buckets, feeds and migrations.
func (o *Operator) AddToStatus(s *admin.Status) {
	s.IndexBuild = o.indexBuild()
	s.ClockJump = o.clockJump()
	s.ExpiringKeys = o.expiringKeys()
	s.MissingGrants = o.missingGrants()
	s.Restores = o.runningRestores()
	feeds, _ := o.FeedStatus(context.Background()) // other findings report an unusable registry
	s.Feeds = health.OfFeeds(feeds)
	s.Migrations = o.openMigrations()
	s.Takeover = o.openTakeover()
	s.UnexpiredVersions = o.unexpiredVersions()
	s.InactiveSettings = o.inactiveSettings()
	s.OpenUploads = o.bucketsAtUploadLimit()
}

// bucketsAtUploadLimit names no bucket if the registry is unusable, which other findings report.
func (o *Operator) bucketsAtUploadLimit() (u admin.OpenUploads) {
	const named = 3
	limit := o.Objects.Limits().OpenUploads
	usages, _ := o.Registry.LocalUsages()
	maps.DeleteFunc(usages, func(_ string, usage metadata.Usage) bool { return usage.Uploads < int64(limit) })
	if limit == 0 || len(usages) == 0 {
		return u
	}
	u.Limit, u.Count = limit, len(usages)
	for _, name := range slices.Sorted(maps.Keys(usages))[:min(u.Count, named)] {
		u.First = append(u.First, admin.BucketUploads{Bucket: name, Uploads: usages[name].Uploads})
	}
	return u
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
