package takeover

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/notify"
)

// A migration copies neither quotas nor notification rules, so this file does.

// quotaOf returns the hard quota of a bucket in bytes, or 0.
func quotaOf(b miniovolume.Bucket) int64 {
	var q struct {
		Size  int64  `json:"size"`
		Quota int64  `json:"quota"` // older releases of MinIO have only this size
		Type  string `json:"quotatype"`
	}
	if json.Unmarshal(b.Quota, &q) != nil || q.Type == "fifo" {
		return 0
	}
	return max(0, cmp.Or(q.Size, q.Quota))
}

// notificationRules returns none for a document that it cannot read. MinIO accepts only rules for queues.
func notificationRules(b miniovolume.Bucket) (rules []notify.Rule) {
	var document struct {
		Queues []struct {
			ID      string          `xml:"Id"`
			Events  []string        `xml:"Event"`
			Filters []notify.Filter `xml:"Filter>S3Key>FilterRule"`
			Queue   string
		} `xml:"QueueConfiguration"`
	}
	if xml.Unmarshal(b.Notification, &document) != nil {
		return nil
	}
	for _, q := range document.Queues {
		rules = append(rules, notify.Rule{ID: q.ID, Kind: notify.Queue, Destination: q.Queue, Events: q.Events, Filters: q.Filters})
	}
	return rules
}

// isCopiedLater reports whether CopySettings handles a setting that the migration names as not copied.
func isCopiedLater(b miniovolume.Bucket, setting string) bool {
	return strings.HasPrefix(setting, "quota") && quotaOf(b) > 0 || strings.HasPrefix(setting, "notification") && len(notificationRules(b)) > 0
}

// CopySettings copies the quotas and notification rules that are missing or changed. Call it once the configured
// webhooks exist, and not while Run is running. Run repeats it for the buckets that were still being indexed.
func (t *Takeover) CopySettings(ctx context.Context) (err error) {
	s := t.snapshot()
	changed, records := map[string]bucketState{}, map[string]settingsRecord{}
	for name, b := range s.Buckets {
		record := s.SettingRecords[name]
		if !b.Pending && len(record.Due) == 0 || s.Phase != "" {
			continue
		}
		done, failed := t.copySettings(ctx, name, b.Pending, record.Due)
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("copy the settings of bucket %q: %w", name, failed))
		} else if done {
			b.Pending, record.Due = false, nil
			changed[name], records[name] = b, record
		}
	}
	if len(changed) == 0 {
		return err
	}
	saveErr := t.update(func(s *state) { // it records only the buckets that succeeded
		maps.Copy(s.Buckets, changed)
		s.putSettingRecords(records)
	})
	return errors.Join(err, saveErr)
}

// copySettings replaces the settings that are due. The first time, it also copies those that MinIO has.
func (t *Takeover) copySettings(ctx context.Context, name string, first bool, due []metadata.Setting) (done bool, err error) {
	row, err := t.registry.Migration(ctx, name)
	there, errThere := t.volume.Bucket(name)
	if errors.Is(err, metadata.ErrNoMigration) || errors.Is(err, metadata.ErrBucketNotFound) || errors.Is(errThere, miniovolume.ErrNoBucket) {
		return true, nil
	}
	if err = errors.Join(err, errThere); err != nil {
		return false, err
	}
	if there.Unreadable != nil && miniovolume.IsIOError(there.Unreadable) {
		return false, there.Unreadable
	}
	rules, quota := notificationRules(there), quotaOf(there)
	copyRules := first && len(rules) > 0 || slices.Contains(due, metadata.SettingNotification)
	copyQuota := first && quota > 0 || slices.Contains(due, settingQuota)
	here, err := t.registry.Bucket(ctx, name)
	if err == nil && copyRules {
		if err = t.cfg.Notifications.Configure(ctx, here, rules); err != nil && !errors.Is(err, metadata.ErrUnavailable) && !errors.Is(err, metadata.ErrBucketIndexing) && ctx.Err() == nil {
			err = t.warn("bucket %q: its notification rules are not copied: %v", name, err)
		}
	}
	if errors.Is(err, metadata.ErrBucketIndexing) || err == nil && row.Indexed.IsZero() && quota > 0 { // a quota could stop the index
		return false, nil
	}
	if err == nil && copyQuota {
		_, err = t.cfg.Manager.SetQuota(ctx, admin.QuotaChange{QuotaSubject: admin.QuotaSubject{Bucket: name}, Bytes: &quota})
	}
	return err == nil, err
}
