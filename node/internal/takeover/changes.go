package takeover

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/migrate"
	"github.com/partstore/partstore/node/object"
)

// contents sums up the versions and delete markers of a bucket.
type contents struct {
	digest   string
	versions int64
}

// scan reads the metadata of every object in a bucket of the volume. visit is optional.
func (t *Takeover) scan(ctx context.Context, bucket string, visit func(miniovolume.Object) error) (c contents, err error) {
	sum := sha256.New()
	for o, err := range t.volume.Walk(bucket, "", "") {
		if err == nil && visit != nil {
			err = visit(o)
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return c, fmt.Errorf("read bucket %q of the MinIO volume: %w", bucket, err)
		}
		fmt.Fprintf(sum, "%q\n", o.Key)
		for _, v := range o.Versions {
			fmt.Fprintf(sum, "%q %t %d %d %q %q %q %q %d %q\n", v.ID, v.DeleteMarker, v.ModTime.UnixNano(), v.Size, v.ETag,
				v.Headers, v.Tags, v.RetentionMode, v.RetainUntil.Unix(), v.LegalHold)
		}
		c.versions += int64(max(1, len(o.Versions)))
	}
	c.digest = fmt.Sprintf("%x", sum.Sum(nil))
	return c, nil
}

func digestSettings(b miniovolume.Bucket) string {
	all := [][]byte{b.Policy, b.Quota, b.Versioning, b.ObjectLock, b.Lifecycle, b.Encryption, b.Tagging, b.Notification, b.Replication}
	return fmt.Sprintf("%.16x", sha256.Sum256(fmt.Appendf(nil, "%q", all)))
}

// findChanges compares the volume with the digests in the state, and records what differs.
func (t *Takeover) findChanges(ctx context.Context) error {
	t.log.Warn("MinIO has run on the volume since Partstore started on it; looking for changes")
	s, seen := t.snapshot(), activity(t.cfg.Dir)
	buckets, err := t.volume.Buckets()
	if err != nil {
		return err
	}
	var changes []string
	present := map[string]bool{}
	for _, b := range buckets {
		present[b.Name] = true
		known, ok := s.Buckets[b.Name]
		if !ok {
			changes = append(changes, fmt.Sprintf("bucket %q was created", b.Name))
			continue
		}
		if digestSettings(b) != known.Settings {
			changes = append(changes, fmt.Sprintf("the settings of bucket %q changed", b.Name))
		}
		if known.Contents == "" {
			changes = append(changes, fmt.Sprintf("objects in bucket %q may have changed", b.Name))
		} else if c, err := t.scan(ctx, b.Name, nil); err != nil {
			return err
		} else if c.digest != known.Contents {
			changes = append(changes, fmt.Sprintf("objects in bucket %q changed", b.Name))
		}
	}
	for _, name := range sortedKeys(s.Buckets) {
		if !present[name] && s.Buckets[name].Settings != deletedInVolume {
			changes = append(changes, fmt.Sprintf("bucket %q was deleted", name))
		}
	}
	if _, files, err := t.readIdentities(); err != nil {
		return err
	} else if files.digest() != s.Identities {
		changes = append(changes, "users, groups, policies or access keys changed")
	}
	if len(changes) == 0 {
		t.log.Info("MinIO has changed no objects, buckets or users")
	}
	return t.update(func(s *state) { s.Activity, s.Changes = seen, changes[:min(len(changes), maxNamed)] })
}

// deletedInVolume is the value of bucketState.Settings for a bucket that MinIO has deleted.
const deletedInVolume = "deleted"

// resync takes over the objects, buckets and identities that MinIO has added, and warns about its other changes.
func (t *Takeover) resync(ctx context.Context) error {
	if err := refuseRunningMinIO(t.cfg.Dir); err != nil {
		return err
	}
	if err := t.catchUpAccess(ctx); err != nil {
		return err
	}
	known := t.snapshot().Buckets
	for _, name := range sortedKeys(known) {
		b, err := t.resyncBucket(ctx, name, known[name])
		if err == nil && b != known[name] {
			err = t.updateBuckets(map[string]bucketState{name: b})
		}
		if err != nil {
			return fmt.Errorf("bucket %q: %w", name, err)
		}
	}
	if err := t.startNewBuckets(ctx); err != nil {
		return err
	}
	clear(t.compared)
	return t.update(func(s *state) { s.Changes = nil })
}

func (t *Takeover) resyncBucket(ctx context.Context, name string, b bucketState) (bucketState, error) {
	there, err := t.volume.Bucket(name)
	switch {
	case errors.Is(err, miniovolume.ErrNoBucket) && b.Settings == deletedInVolume:
		return b, nil
	case errors.Is(err, miniovolume.ErrNoBucket):
		b.Settings, b.Contents = deletedInVolume, deletedInVolume
		return b, t.warn("MinIO has deleted bucket %q; its copy here is kept", name)
	case err == nil && digestSettings(there) != b.Settings:
		b.Settings = digestSettings(there)
		err = t.warn("MinIO has changed the settings of bucket %q; make the same change here", name)
	}
	if err != nil {
		return b, err
	}
	var older int64
	c, err := t.scan(ctx, name, func(o miniovolume.Object) error {
		for _, v := range o.Versions {
			if v.ModTime.Before(b.Accounted) {
				older++
			}
		}
		return nil
	})
	if err != nil || c.digest == b.Contents {
		return b, err
	}
	// A new version can have an old time if it was replicated into MinIO, or in FS mode if its file was moved.
	if older > b.Versions || t.volume.Format() == miniovolume.FormatFS {
		b.Accounted = time.Time{}
	}
	if err := t.catchUp(ctx, name, b.Accounted); err != nil {
		return b, err
	}
	b.Contents, b.Versions, b.Complete = c.digest, c.versions, false
	return b, t.warn("MinIO has changed objects in bucket %q. New and overwritten ones are copied; changed tags and locks are not, "+
		"and what MinIO has deleted is kept here", name)
}

// catchUp indexes the versions that a bucket lacks, except those from before accounted, which clients have deleted.
func (t *Takeover) catchUp(ctx context.Context, bucket string, accounted time.Time) error {
	row, err := t.registry.Migration(ctx, bucket)
	switch {
	case errors.Is(err, metadata.ErrBucketNotFound), errors.Is(err, metadata.ErrNoMigration), err == nil && row.Target != admin.TakeoverTarget:
		return t.warn("bucket %q was deleted here, so MinIO's changes in it are not copied. To copy all of it again, run: "+
			"partctl migrate start --from %s --bucket %[1]s", bucket, admin.TakeoverTarget)
	case err != nil, row.State == metadata.MigrationIndexing: // the index ends with its own comparison
		return err
	case row.State == metadata.MigrationFinished:
		if err := t.removeOverwritten(ctx, bucket, accounted); err != nil {
			return err
		}
		if row, err = t.registry.ReopenMigration(ctx, row, 1); err != nil {
			return err
		}
	}
	_, err = t.cfg.Manager.Migrator.Compare(ctx, row, migrate.Options{CatchUp: true, Undelete: !accounted.IsZero(), AccountedBefore: accounted})
	return err
}

// removeOverwritten deletes, in a bucket without versioning, the copies of objects that MinIO has overwritten since.
// A reopened migration cannot tell them from clients' objects, and would not replace them.
func (t *Takeover) removeOverwritten(ctx context.Context, bucket string, accounted time.Time) error {
	if here, err := t.registry.Bucket(ctx, bucket); err != nil || here.Versioning != metadata.Unversioned || accounted.IsZero() {
		return err
	}
	errClients, started := errors.New("a client wrote the object"), t.snapshot().Started
	_, err := t.scan(ctx, bucket, func(o miniovolume.Object) error {
		if len(o.Versions) != 1 {
			return nil
		}
		v := o.Versions[0]
		if v.ID != miniovolume.NullVersion || v.DeleteMarker || !v.ModTime.After(accounted) || !t.isReadable(v) {
			return nil
		}
		err := t.cfg.Manager.Objects.DeleteIf(ctx, bucket, o.Key, func(here metadata.Object) error {
			if !here.Modified.Before(started) {
				return errClients
			}
			return nil
		})
		if errors.Is(err, errClients) || object.IsAbsent(err) {
			return nil
		}
		return err
	})
	return err
}
