package takeover

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/miniovolume"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/manage"
)

const (
	// measureTime limits how long the first start adds up the sizes of the objects.
	measureTime = 3 * time.Second
	// spaceReserve is needed besides the copies, for the registry's log and the drive's reserve.
	spaceReserve = 256 << 20
	// spacePerVersion is an estimate of the metadata and padding of one version.
	spacePerVersion = 1 << 10
)

// Check returns an error if a node must not start on the volume. It writes nothing. drives are the directories in
// which the node stores chunks, and environ is the environment that MinIO had.
func Check(cfg Config, drives, environ []string) (warnings []string, err error) {
	s, err := loadState(cfg.DataDir)
	if err != nil || s.Phase != "" || isRetired(cfg.Dir) && !datadir.LacksIdentity(cfg.DataDir) {
		return nil, err
	}
	if isRetired(cfg.Dir) {
		return nil, fmt.Errorf("the objects of %s were moved to %s, which holds no node now; restore it from a backup, or empty %[1]s to start over", cfg.Dir, cfg.DataDir)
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
	free, err := freeSpace(drives)
	if err != nil {
		return nil, err
	}
	warnings, err = checkSpace(v, buckets, free, time.Now().Add(measureTime))
	return append(review.Warnings, warnings...), err
}

// freeSpace adds up the free space of the file systems that hold dirs.
func freeSpace(dirs []string) (free int64, err error) {
	counted := map[any]bool{}
	for _, dir := range dirs {
		device, err := vfs.Device(dir)
		if err != nil {
			return 0, err
		}
		space, err := vfs.OS{}.Space(dir)
		if err != nil {
			return 0, err
		}
		if !counted[device] {
			counted[device], free = true, free+space.Free
		}
	}
	return free, nil
}

// checkSpace returns an error if the copy needs more than free bytes, and a warning if it cannot tell by the deadline.
func checkSpace(v *miniovolume.Volume, buckets []miniovolume.Bucket, free int64, deadline time.Time) (warnings []string, err error) {
	need := int64(spaceReserve)
	for _, b := range buckets {
		for o, err := range v.Walk(b.Name, "", "") {
			if err != nil {
				return nil, err
			}
			for _, version := range o.Versions {
				need += version.Size + spacePerVersion
			}
			if !time.Now().After(deadline) {
				continue
			}
			if need > free {
				return nil, errNoSpace(need, free)
			}
			return []string{fmt.Sprintf("the MinIO volume is too large to measure at the start. The copy needs as much space as the objects have uncompressed, "+
				"and %d MiB are free; the log reports a shortage once the buckets are indexed", free>>20)}, nil
		}
	}
	if need > free {
		return nil, errNoSpace(need, free)
	}
	return nil, nil
}

func errNoSpace(need, free int64) error {
	return fmt.Errorf("the copy needs at least %d MiB of free space, but only %d MiB are free; "+
		"enlarge the volume, or migrate to another one (docs/guides/migrate-from-minio.md)", need>>20, free>>20)
}
