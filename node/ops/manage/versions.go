package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
)

// versionsPerPage is how many versions and delete markers one read of the registry returns.
const versionsPerPage = 1000

// ListVersionsEndpoint serves admin.ListVersions.
func (o *Operator) ListVersionsEndpoint() admin.Binding {
	return admin.ListVersions.Handle(func(ctx context.Context, q admin.VersionsQuery) (list admin.VersionList, _ error) {
		if q.Key != "" && q.Prefix != "" {
			return list, fmt.Errorf("%w: give either key or prefix", admin.ErrInvalid)
		}
		page, err := o.versions(ctx, q)
		list.Versions, list.NextKey, list.NextVersion = describeAll(page.Versions, describeVersion), page.NextKey, string(page.NextVersion)
		return list, o.explainRestore(ctx, q.Bucket, err)
	})
}

func (o *Operator) versions(ctx context.Context, q admin.VersionsQuery) (metadata.VersionPage, error) {
	page, err := o.Registry.ObjectVersions(ctx, q.Bucket, metadata.VersionQuery{
		ListQuery:     metadata.ListQuery{Prefix: cmp.Or(q.Key, q.Prefix), Marker: q.AfterKey, Limit: versionsPerPage},
		VersionMarker: metadata.VersionID(q.AfterVersion),
	})
	if i := slices.IndexFunc(page.Versions, func(v metadata.ListedVersion) bool { return q.Key != "" && v.Key != q.Key }); i >= 0 {
		page = metadata.VersionPage{Versions: page.Versions[:i]}
	}
	return page, err
}

func describeVersion(v metadata.ListedVersion) admin.ObjectVersion {
	return admin.ObjectVersion{Key: v.Key, VersionID: string(v.Version()), Modified: v.Modified, Size: v.Size, Current: v.Latest, DeleteMarker: v.DeleteMarker}
}

// UndeleteEndpoint serves admin.Undelete.
func (o *Operator) UndeleteEndpoint() admin.Binding {
	return admin.Undelete.Handle(func(ctx context.Context, r admin.UndeleteRequest) (admin.UndeletePage, error) {
		page, err := o.undelete(ctx, r)
		if r.DryRun || err == nil && len(page.Objects) == 0 {
			admin.AuditDryRun(ctx)
		}
		admin.AuditDetail(ctx, "bucket", r.Bucket)
		admin.AuditDetail(ctx, "key", r.Key)
		admin.AuditDetail(ctx, "prefix", *cmp.Or(r.Prefix, new("")))
		failed := func(u admin.Undeleted) bool { return u.Problem != "" }
		admin.AuditDetail(ctx, "undeleted", strconv.Itoa(len(slices.DeleteFunc(slices.Clone(page.Objects), failed))))
		return page, o.explainUndelete(ctx, r.Bucket, err)
	})
}

func (o *Operator) explainUndelete(ctx context.Context, bucket string, err error) error {
	switch {
	case errors.Is(err, metadata.ErrReplicaBucket):
		return fmt.Errorf("%w: %q is a replica; undelete in its source, or run \"partctl bucket promote %[2]s\" first", admin.ErrRefused, bucket)
	case errors.Is(err, metadata.ErrFeedFull):
		return fmt.Errorf("%w: %q refuses changes until its backlog of notifications shrinks; see \"partctl feed status\"", admin.ErrRefused, bucket)
	}
	return o.explainRestore(ctx, bucket, err)
}

// keyHistory is the newest versions of a key: the delete markers, and the version that they hide.
type keyHistory struct {
	key     string
	markers []metadata.Object       // newest first
	version *metadata.ListedVersion // nil if there are only markers
}

// histories reads one page of keys. next is "" after the last one.
func (o *Operator) histories(ctx context.Context, q admin.VersionsQuery) (keys []keyHistory, next string, _ error) {
	for started := false; ; started = true {
		page, err := o.versions(ctx, q)
		if err != nil {
			return nil, "", err
		}
		for i, v := range page.Versions {
			if len(keys) == 0 || keys[len(keys)-1].key != v.Key {
				if started { // this read was only for the rest of a key
					return keys, keys[len(keys)-1].key, nil
				}
				keys = append(keys, keyHistory{key: v.Key})
			}
			if h := &keys[len(keys)-1]; h.version == nil && v.DeleteMarker {
				h.markers = append(h.markers, v.Object)
			} else if h.version == nil {
				h.version = &page.Versions[i]
			}
		}
		if page.NextKey == "" || keys[len(keys)-1].version != nil {
			return keys, page.NextKey, nil
		}
		q.AfterKey, q.AfterVersion = page.NextKey, string(page.NextVersion)
	}
}

func (o *Operator) undelete(ctx context.Context, r admin.UndeleteRequest) (page admin.UndeletePage, err error) {
	if (r.Key == "") == (r.Prefix == nil) || r.Key != "" && (r.After != "" || !r.Since.IsZero()) {
		return page, fmt.Errorf("%w: give either key or prefix; since and after need a prefix", admin.ErrInvalid)
	}
	b, err := o.Registry.Bucket(ctx, r.Bucket)
	if err = cmp.Or(err, b.Closed(), b.ReadOnly()); err != nil {
		return page, err
	}
	if b.Versioning == metadata.Unversioned {
		return page, fmt.Errorf("%w: versioning was never enabled on %q, so its deletes are permanent. To be able to undo future deletes, run \"partctl bucket set %[2]s --versioning enabled\"",
			admin.ErrRefused, b.Name)
	}
	keys, next, err := o.histories(ctx, admin.VersionsQuery{Bucket: r.Bucket, Key: r.Key, Prefix: *cmp.Or(r.Prefix, new("")), AfterKey: r.After})
	if err == nil && r.Key != "" {
		next, err = "", checkUndelete(r.Key, keys)
	}
	if page.Next = next; err != nil {
		return page, err
	}
	var deletes []metadata.VersionDelete
	for _, h := range keys {
		if len(h.markers) == 0 {
			continue
		}
		switch deleted := h.markers[len(h.markers)-1].Modified; {
		case deleted.Before(r.Since):
			page.Earlier++
		case h.version == nil:
			page.NoVersion++
		default:
			page.Objects = append(page.Objects, admin.Undeleted{ObjectVersion: describeVersion(*h.version), Deleted: deleted})
			// The current marker goes last. Seen keeps a null version that has replaced a null marker.
			for i, m := range slices.Backward(h.markers) {
				deletes = append(deletes, metadata.VersionDelete{Key: h.key, ID: m.Version(), Seen: &h.markers[i]})
			}
		}
	}
	if r.DryRun || len(deletes) == 0 {
		return page, nil
	}
	if _, err := o.Registry.DeleteVersions(ctx, r.Bucket, deletes, false); err != nil {
		return page, err
	}
	return page, o.confirmUndeleted(ctx, r.Bucket, page.Objects)
}

// checkUndelete says why a single key cannot be undeleted.
func checkUndelete(key string, found []keyHistory) error {
	switch {
	case len(found) == 0:
		return fmt.Errorf("%w: %.200q has no versions. Check its spelling, or use --prefix for a folder. An object that was deleted before versioning was enabled, or by its version ID, cannot be undeleted",
			metadata.ErrObjectNotFound, key)
	case len(found[0].markers) == 0:
		return fmt.Errorf("%w: %.200q is not deleted; its current version is from %s. \"partctl object versions\" lists the older ones",
			admin.ErrRefused, key, found[0].version.Modified.UTC().Format(time.RFC3339))
	case found[0].version == nil:
		return fmt.Errorf("%w: %.200q has only delete markers. It never existed, or its versions were deleted permanently: by ID, by a lifecycle rule, or while versioning was suspended",
			metadata.ErrVersionNotFound, key)
	}
	return nil
}

// confirmUndeleted checks that each version is current now. A client may have been faster.
func (o *Operator) confirmUndeleted(ctx context.Context, bucket string, objects []admin.Undeleted) error {
	keys := make([]string, len(objects))
	for i, u := range objects {
		keys[i] = u.Key
	}
	return o.Registry.EachCurrent(ctx, bucket, keys, func(i int, current metadata.Object, err error) error {
		switch u := &objects[i]; {
		case err != nil && !object.IsAbsent(err):
			return err
		case err != nil || current.DeleteMarker:
			u.Problem = "it was deleted again at the same time"
		case string(current.Version()) != u.VersionID || !current.Modified.Equal(u.Modified):
			u.Problem = "it was changed at the same time, and another version is current"
		default:
			u.Current = true
		}
		return nil
	})
}
