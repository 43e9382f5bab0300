package takeover

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/manage"
)

const (
	// measureTime limits how long the first start counts the versions of a volume that has less than ampleSpace free.
	// In that time, it could not count enough to fill more.
	measureTime = 3 * time.Second
	ampleSpace  = 1 << 30
	// spaceReserve is needed besides the index, for the registry's log.
	spaceReserve = 8 << 20
	// spacePerVersion is an estimate of the metadata of one version.
	spacePerVersion = 512
)

// Check returns an error if a node must not start on the volume. It writes nothing. environ is the environment that
// MinIO had.
func Check(cfg Config, environ []string) (warnings []string, err error) {
	s, err := loadState(cfg.DataDir)
	if err != nil || s.Phase != "" || isRetired(cfg.Dir) && !datadir.LacksIdentity(cfg.DataDir) {
		return nil, err
	}
	if isRetired(cfg.Dir) {
		return nil, fmt.Errorf("the objects of %s were moved to %s, which holds no node now; restore it from a backup, or empty %[1]s to start over", cfg.Dir, cfg.DataDir)
	}
	partlyFreed, err := miniovolume.ReadPartlyFreed(cfg.Dir)
	if ignoreMissing(err) != nil { // Open explains a missing file
		return nil, err
	}
	if partlyFreed && datadir.LacksIdentity(cfg.DataDir) {
		return nil, fmt.Errorf("some objects of %s were moved to %s, which holds no node now; restore it from a backup", cfg.Dir, cfg.DataDir)
	}
	if err := refuseRunningMinIO(cfg.Dir); err != nil {
		return nil, err
	}
	v, err := miniovolume.Open(cfg.Dir, cfg.Keys)
	if err != nil {
		return nil, err
	}
	defer func() { _ = v.Close() }() // it is only read
	if s.Identities != "" {
		return nil, nil
	}
	review, err := v.ReviewConfig(environ)
	if err == nil && len(review.Refusals) > 0 {
		err = errors.New(strings.Join(review.Refusals, "\n"))
	}
	if err == nil {
		_, err = v.ExportIdentities()
	}
	if err != nil {
		return nil, err
	}
	buckets, err := v.Buckets()
	for _, b := range buckets {
		err = errors.Join(err, manage.CheckBucketName(b.Name))
		if b.Unreadable != nil { // without its versioning and object lock settings, the copy would lose versions and locks
			err = errors.Join(err, fmt.Errorf("cannot read the settings of bucket %q: %w; repair them, or move the bucket's folder out of the volume", b.Name, b.Unreadable))
		}
	}
	if err != nil {
		return nil, err
	}
	space, err := vfs.OS{}.Space(cfg.Dir)
	if err == nil && space.Free < ampleSpace {
		err = checkIndexSpace(v, buckets, space.Free-registryReserve(space.Capacity), time.Now().Add(measureTime))
	}
	return review.Warnings, err
}

// checkIndexSpace returns an error if the versions that it counts by the deadline need an index of more than free bytes.
func checkIndexSpace(v *miniovolume.Volume, buckets []miniovolume.Bucket, free int64, deadline time.Time) error {
	need := int64(spaceReserve)
	for _, b := range buckets {
		for o, err := range v.Walk(b.Name, "", "") {
			if err != nil {
				return err
			}
			need += int64(len(o.Versions)) * spacePerVersion
			if time.Now().After(deadline) {
				break
			}
		}
	}
	if need > free {
		return fmt.Errorf("the index of its objects needs at least %d MiB more free space; "+
			"enlarge the volume, or migrate to another one (docs/guides/migrate-from-minio.md)", (need-free)>>20+1)
	}
	return nil
}

// registryReserve returns the free space below which the registry accepts no new records.
func registryReserve(capacity int64) int64 { return min(capacity/20, 256<<20) }
