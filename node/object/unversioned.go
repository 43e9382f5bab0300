package object

import (
	"context"
	"errors"

	"github.com/partstore/partstore/metadata"
)

// unversioned implements Versions with the registry commands and queries that predate versioning. It treats every
// object as having the single version "null". It is used while the cluster version is below 7.
type unversioned struct {
	Registry
}

// onlyNull refuses every version ID other than "" and "null".
func onlyNull(id metadata.VersionID) error {
	if id != "" && id != metadata.NullVersion {
		return metadata.ErrInvalidVersionID
	}
	return nil
}

func (u unversioned) ObjectVersion(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, error) {
	if err := onlyNull(id); err != nil {
		return metadata.Object{}, err
	}
	return u.Object(ctx, bucket, key)
}

func (u unversioned) VersionParts(ctx context.Context, bucket, key string, id metadata.VersionID) (metadata.Object, []metadata.Part, error) {
	if err := onlyNull(id); err != nil {
		return metadata.Object{}, nil, err
	}
	return u.ObjectParts(ctx, bucket, key)
}

func (u unversioned) VersionPartList(ctx context.Context, bucket, key string, id metadata.VersionID) (
	metadata.Object, metadata.PartList, error,
) {
	o, parts, err := u.VersionParts(ctx, bucket, key, id)
	return o, metadata.PartListOf(parts), err
}

func (u unversioned) ObjectVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error) {
	objects, err := u.Registry.Objects(ctx, bucket, q.ListQuery)
	page := metadata.VersionPage{CommonPrefixes: objects.CommonPrefixes, NextKey: objects.Next}
	for _, o := range objects.Objects {
		page.Versions = append(page.Versions, metadata.ListedVersion{Object: o, Latest: true})
	}
	return page, err
}

func (u unversioned) DeleteCurrent(ctx context.Context, bucket, key string, seen *metadata.Object) (metadata.Deleted, error) {
	if seen != nil {
		return metadata.Deleted{}, u.ExpireObject(ctx, *seen)
	}
	return metadata.Deleted{}, u.Registry.DeleteObject(ctx, bucket, key)
}

func (u unversioned) DeleteVersions(ctx context.Context, bucket string, list []metadata.VersionDelete, _ bool) ([]metadata.DeleteOutcome, error) {
	outcomes := make([]metadata.DeleteOutcome, len(list))
	deletes := newDeleters()
	for i, d := range list {
		deletes.start(func() {
			err := onlyNull(d.ID)
			if err == nil {
				_, err = u.DeleteCurrent(ctx, bucket, d.Key, d.Seen)
			}
			if errors.Is(err, metadata.ErrObjectNotFound) {
				err = metadata.ErrObjectChanged
			}
			outcomes[i] = metadata.DeleteOutcome{Deleted: metadata.Deleted{VersionID: d.ID}, Found: err == nil, Err: err}
		})
	}
	deletes.Wait()
	return outcomes, nil
}

// ChangeVersion changes the tags or the ACL of an object. It uses the registry's command for moving an object,
// with the same key as source and destination, and with the new tags or ACL.
func (u unversioned) ChangeVersion(ctx context.Context, c metadata.VersionChange) error {
	if c.Retention != nil || c.Hold != 0 {
		return metadata.ErrLockNotEnabled
	}
	o := c.Seen
	same := metadata.CopyObject{Source: o, Bucket: o.Bucket, Key: o.Key, Headers: o.Headers, Modified: o.Modified, Move: true, Optional: o.Optional}
	if c.Tags != nil {
		same.Tags = *c.Tags
	}
	if c.PublicRead != nil {
		same.PublicRead = *c.PublicRead
	}
	_, err := u.CopyObject(ctx, same)
	return err
}

func (unversioned) ConfigureBucket(context.Context, metadata.BucketChange) error {
	return metadata.ErrNotYet
}
