package takeover

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/kms"
	"github.com/partstore/partstore/node/object"
)

// parallelReads limits the versions that are verified at the same time.
const parallelReads = 4

// verification is one comparison of the whole volume with its copy.
type verification struct {
	*Takeover
	list *bufio.Writer // receives a line for each object: BUCKET/KEY, quoted

	findingsMu sync.Mutex
	uncopied   []string // the first maxNamed findings
	count      int
}

func (v *verification) found(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	v.findingsMu.Lock()
	defer v.findingsMu.Unlock()
	if v.count++; v.count <= maxNamed {
		v.uncopied = append(v.uncopied, text)
		v.log.Warn("the MinIO volume has something that is not copied", "what", text)
	}
}

// verify reads every version of the volume and its copy, and writes the names of all objects to datadir.TakeoverList.
func (t *Takeover) verify(ctx context.Context) (*verification, error) {
	buckets, err := t.volume.Buckets()
	if err != nil {
		return nil, err
	}
	rows, err := t.migrations()
	if err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(t.cfg.DataDir, datadir.TakeoverList), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, err
	}
	v := &verification{Takeover: t, list: bufio.NewWriter(f)}
	for _, b := range buckets {
		if err = v.bucket(ctx, b.Name, rows); err != nil {
			break
		}
	}
	return v, errors.Join(err, v.list.Flush(), f.Sync(), f.Close())
}

// bucket verifies one bucket. If its migration was complete and the volume has not changed since, a version that
// is no longer here was deleted or overwritten by a client or a lifecycle rule.
func (v *verification) bucket(ctx context.Context, name string, rows map[string]metadata.Migration) error {
	known, started := v.snapshot().Buckets[name]
	complete := known.Complete
	row, exists := rows[name]
	if exists {
		complete = isClean(row)
	}
	deleted := started && !exists && !complete // one finding then stands for all its objects
	group, reading := errgroup.WithContext(ctx)
	group.SetLimit(parallelReads)
	c, err := v.scan(reading, name, func(o miniovolume.Object) error {
		if _, err := fmt.Fprintf(v.list, "%q\n", name+"/"+o.Key); err != nil || deleted {
			return err
		}
		if o.Unreadable != nil {
			group.Go(func() error { return v.unreadableKey(reading, o, name) })
		}
		for _, version := range o.Versions {
			group.Go(func() error { return v.version(reading, version, complete) })
		}
		return nil
	})
	if failed := group.Wait(); failed != nil || err != nil {
		return errors.Join(failed, err)
	}
	if _, err := fmt.Fprintf(v.list, "%q\n", name+"/"); err != nil { // the folder of an empty bucket must go too
		return err
	}
	switch {
	case c.versions == 0:
	case deleted:
		v.found("%s", deletedFinding(name))
	case c.digest != known.Contents:
		v.found("bucket %q has changed in the volume since it was copied; run: partctl migrate resync", name)
	}
	return nil
}

// unreadableKey reports a key whose versions are unknown, unless a client has replaced the object here.
func (v *verification) unreadableKey(ctx context.Context, o miniovolume.Object, bucket string) error {
	here, err := v.registry.ObjectVersion(ctx, bucket, o.Key, metadata.NullVersion)
	if err != nil && !isAbsent(err) {
		return err
	}
	if err != nil || here.Seq != 0 || here.Modified.Before(v.snapshot().Started) {
		v.found("%q cannot be read: %v", bucket+"/"+o.Key, o.Unreadable.Err)
	}
	return nil
}

func isAbsent(err error) bool {
	return object.IsAbsent(err) || errors.Is(err, metadata.ErrBucketNotFound) || errors.Is(err, metadata.ErrInvalidVersionID)
}

func (v *verification) version(ctx context.Context, there miniovolume.Version, complete bool) error {
	name := fmt.Sprintf("%q (version %s)", there.Bucket+"/"+there.Key, there.ID)
	var problem string
	for range 2 { // a client may delete the version, or the node move its data, during the first read
		here, parts, err := v.registry.VersionParts(ctx, there.Bucket, there.Key, metadata.VersionID(there.ID))
		if err != nil && !isAbsent(err) {
			return err
		}
		// S3 listings have times in milliseconds. An equal ETag is enough too, so that a wrong time skips no comparison.
		isCopy := err == nil && here.DeleteMarker == there.DeleteMarker && (here.Modified.UnixMilli() == there.ModTime.UnixMilli() || here.ETag == there.ETag)
		switch {
		case there.DeleteMarker && (isCopy || complete || isAbsent(err)), !isCopy && complete:
			return nil
		case !isCopy && err == nil && there.ID == miniovolume.NullVersion && here.Modified.After(there.ModTime): // a client's overwrite
			return nil
		case !isCopy, here.Stub != metadata.NoStub:
			problem = "it is not here, and its migration has not ended as finished"
		default:
			problem = v.compareData(ctx, there, here, parts)
		}
		if problem == "" || ctx.Err() != nil {
			v.countVerified(there.Size)
			return ctx.Err()
		}
	}
	v.found("%s: %s", name, problem)
	return nil
}

// compareData returns why the data of a version and of its copy are not known to be equal, or "".
func (t *Takeover) compareData(ctx context.Context, there miniovolume.Version, here metadata.Object, parts []metadata.Part) string {
	if here.Size != there.Size {
		return fmt.Sprintf("it has %d bytes, but its copy has %d", there.Size, here.Size)
	}
	if here.Size == 0 {
		return ""
	}
	reader, err := t.cfg.Manager.Objects.OpenParts(here, parts)
	var ours []byte
	if err == nil {
		ours, err = digestOf(reader.Range(kms.WithUser(ctx, metadata.RootUser), 0, here.Size))
	}
	if err != nil {
		return fmt.Sprintf("its copy cannot be read: %v", err)
	}
	theirs, err := digestOf(t.volume.Read(there, 0, there.Size))
	switch {
	case err != nil:
		return fmt.Sprintf("its copy is readable, but MinIO's file is not: %v", err)
	case !bytes.Equal(ours, theirs):
		return "its copy has different data"
	}
	return ""
}

func digestOf(r io.ReadCloser, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer r.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, r)
	return sum.Sum(nil), err
}

// isReadable reads the whole data of a version.
func (t *Takeover) isReadable(v miniovolume.Version) bool {
	_, err := digestOf(t.volume.Read(v, 0, v.Size))
	return err == nil
}

func (t *Takeover) countVerified(size int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.verified.Versions++
	t.verified.Bytes += size
}
