package takeover

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/partstore/partstore/internal/minio/miniovolume"
)

// deletedInVolume is the value of bucketState.Settings for a bucket that MinIO has deleted.
const deletedInVolume = "deleted"

func digestSettings(b miniovolume.Bucket) string {
	all := [][]byte{b.Policy, b.Quota, b.Versioning, b.ObjectLock, b.Lifecycle, b.Encryption, b.Tagging, b.Notification, b.Replication}
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%q", all)))
}

// settingsDigests returns the value of bucketState.Settings for each bucket of the volume or the state.
func (t *Takeover) settingsDigests() (map[string]string, error) {
	digests := map[string]string{}
	for name := range t.snapshot().Buckets {
		digests[name] = deletedInVolume
	}
	buckets, err := t.volume.Buckets()
	for _, b := range buckets {
		digests[b.Name] = digestSettings(b)
	}
	return digests, err
}

// findChanges records what a MinIO has changed while the node was running. It takes nothing over, because that MinIO
// may still be running in another container.
func (t *Takeover) findChanges(ctx context.Context) error {
	t.log.Warn("MinIO has run on the volume since Partstore started on it; looking for changes")
	s, seen := t.snapshot(), activity(t.cfg.Dir)
	digests, err := t.settingsDigests()
	if err != nil {
		return err
	}
	var changes []string
	for _, name := range sortedKeys(digests) {
		known, ok := s.Buckets[name]
		switch {
		case !ok:
			changes = appendNamed(changes, fmt.Sprintf("bucket %q was created", name))
			continue
		case digests[name] == known.Settings:
		case digests[name] == deletedInVolume:
			changes = appendNamed(changes, fmt.Sprintf("bucket %q was deleted", name))
			continue
		default:
			changes = appendNamed(changes, fmt.Sprintf("the settings of bucket %q changed", name))
		}
		if changed, err := t.objectsChanged(ctx, name); err != nil {
			return err
		} else if changed {
			changes = appendNamed(changes, fmt.Sprintf("objects in bucket %q may have changed", name))
		}
	}
	if _, files, err := t.readIdentities(); err != nil {
		return err
	} else if files.digest() != s.Identities {
		changes = appendNamed(changes, "users, groups, policies or access keys changed")
	}
	if len(changes) == 0 {
		t.log.Info("MinIO has changed no objects, buckets or users")
	}
	return t.update(func(s *state) { s.Activity, s.Changes = seen, changes })
}

func (t *Takeover) objectsChanged(ctx context.Context, bucket string) (changed bool, err error) {
	inventory, err := t.openInventory(bucket)
	if err != nil {
		return false, err
	}
	defer inventory.close()
	partlyFreed, err := miniovolume.ReadPartlyFreed(t.cfg.Dir)
	if err != nil {
		return false, err
	}
	err = t.join(ctx, bucket, inventory, func(it *item) error {
		freed := partlyFreed && len(it.versions) == 0
		changed = changed || !freed && !it.isUnchanged()
		return nil
	})
	return changed, err
}

// catchUp takes over what MinIO has changed in buckets, permissions and objects.
func (t *Takeover) catchUp(ctx context.Context, o surveyOptions) error {
	seen := activity(t.cfg.Dir)
	digests, err := t.settingsDigests()
	if err != nil {
		return err
	}
	t.cfg.RaiseVersion(ctx)
	if err := t.startNewBuckets(ctx); err != nil {
		return err
	}
	if err := t.catchUpIdentities(ctx); err != nil {
		return fmt.Errorf("take over MinIO's users: %w", err)
	}
	if err := t.surveyAll(ctx, o); err != nil {
		return err
	}
	if err := t.catchUpSettings(ctx); err != nil { // it needs to know what MinIO has deleted
		return err
	}
	for name, b := range t.snapshot().Buckets {
		if digests[name] == deletedInVolume && b.Settings != deletedInVolume {
			if err := t.warn("MinIO has deleted bucket %q; its copy here is kept", name); err != nil {
				return err
			}
		}
	}
	return t.update(func(s *state) {
		s.Activity, s.Changes = seen, nil
		for name, b := range s.Buckets {
			b.Settings = digests[name]
			s.Buckets[name] = b
		}
	})
}
