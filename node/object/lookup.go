package object

import (
	"context"
	"errors"
	"maps"

	"github.com/partstore/partstore/metadata"
)

// This file looks up objects for authorized requests. A row is the registry's metadata for one object version. A
// permission can depend on the row, for example on its tags.
//
// A request is authorized before it runs, and the object may be replaced in between. The Judge, which authorizes
// one request, therefore records each permission that depended on a row. Stat and StatParts evaluate these
// permissions again for the row that they return. If the request then changes or copies the object, the registry
// applies that command only if the row is still the same.

// Target identifies the object or version that a request operates on. It is unrelated to the targets of
// notifications and replication.
type Target struct {
	Bucket, Key string
	VersionID   metadata.VersionID // "" for the current version
	Judge       *Judge             // the Judge that authorized the request; required for lookups
}

// checkVersion refuses a malformed version ID. Whether a well-formed ID is valid in the target's bucket is checked
// by the registry.
func (t Target) checkVersion() error {
	if t.VersionID != "" && !t.VersionID.Importable() {
		return metadata.ErrInvalidVersionID
	}
	return nil
}

// markerError takes the two results of a lookup: the object o and the error `lookup`. It returns a *MarkerError if
// the lookup succeeded and o is a delete marker. Otherwise it returns the lookup's error unchanged.
func (t Target) markerError(o metadata.Object, lookup error) error {
	if lookup == nil && o.DeleteMarker {
		return &MarkerError{VersionID: o.Version(), Modified: o.Modified, ByID: t.VersionID != ""}
	}
	return lookup
}

// Stat looks up an object. It returns ErrDenied if the request is not allowed for the row that it finds. If the
// request is allowed and the row is a delete marker, it returns a *MarkerError.
func (s *Service) Stat(ctx context.Context, t Target) (metadata.Object, error) {
	o, err := s.lookup(ctx, t)
	if err := t.authorize(o, err); err != nil {
		return metadata.Object{}, err
	}
	return o, nil
}

// StatParts is like Stat, but also returns the object's part records from the same consistent read. An object that
// a migration has not copied yet has no parts.
func (s *Service) StatParts(ctx context.Context, t Target) (metadata.Object, []metadata.Part, error) {
	var parts []metadata.Part
	o, err := s.described(ctx, func() (o metadata.Object, err error) {
		o, parts, err = s.cfg.Registry.VersionParts(ctx, t.Bucket, t.Key, t.VersionID)
		return o, err
	})
	if err := t.authorize(o, err); err != nil {
		return metadata.Object{}, nil, err
	}
	return o, parts, nil
}

// rowFacts holds the properties of an object's row that permissions can depend on. A missing object has no tags
// and no ACL.
type rowFacts struct {
	bucket, key string
	version     metadata.VersionID // the version ID in the request; "" for the current version
	tags        metadata.Tags
	publicRead  bool
	absent      bool
}

// facts converts the result and the error of a lookup into rowFacts. A missing version, an invalid ID and a delete
// marker all count as absent, so that a denied caller cannot tell them apart.
func (t Target) facts(o metadata.Object, lookup error) (rowFacts, error) {
	f := rowFacts{bucket: t.Bucket, key: t.Key, version: t.VersionID}
	if f.absent = o.DeleteMarker || IsAbsent(lookup) || errors.Is(lookup, metadata.ErrInvalidVersionID); f.absent {
		return f, nil
	}
	f.tags, f.publicRead = o.Tags, o.PublicRead
	return f, lookup
}

func (f rowFacts) isOf(bucket, key string) bool { return f.bucket == bucket && f.key == key }

// rowGrant is a permission that was granted based on an object's row, together with the facts of that row.
type rowGrant struct {
	permissions Permissions
	rowFacts
}

// rowGrants returns the permissions recorded so far, oldest first.
func (j *Judge) rowGrants() []rowGrant {
	if j.grants == nil {
		return nil
	}
	return *j.grants
}

// authorize checks that the request is still allowed for the row that a lookup returned. o and `lookup` are the
// object and the error from that lookup.
//
// For each permission that the Judge has recorded for the target, authorize compares the tags and the ACL of o
// with those that the permission was granted for. If they differ, it evaluates the permission again, and returns
// ErrDenied if the permission no longer holds. If all permissions hold, it returns the result of markerError.
func (t Target) authorize(o metadata.Object, lookup error) error {
	row, err := t.facts(o, lookup)
	if err != nil {
		return err
	}
	for _, g := range t.Judge.rowGrants() {
		if g.isOf(t.Bucket, t.Key) && (g.publicRead != row.publicRead || !maps.Equal(g.tags, row.tags)) {
			if err := g.permissions.decide(t.Key, func() (rowFacts, error) { return row, nil }); err != nil {
				return err
			}
		}
	}
	t.Judge.served = &row
	return t.markerError(o, lookup)
}

// To completes a permission check. r holds the permissions of one caller for one action in one bucket, and To
// returns nil if they allow that action on the object with the given key. If the permission depends on the
// object's row, To records the permission in the Judge. Later lookups with the same Judge check it again for the
// row that they return.
func (r Permissions) To(key string) error {
	var used rowFacts
	err := r.decide(key, func() (_ rowFacts, err error) {
		if used.bucket == "" { // look up the row only once, so that all policies see the same one
			used, err = r.authorizer.facts(Target{Bucket: r.bucket, Key: key, VersionID: r.need.Version})
		}
		return used, err
	})
	if err == nil && used.bucket != "" {
		grants := append(r.authorizer.rowGrants(), rowGrant{r, used})
		r.authorizer.grants = &grants
	}
	return err
}

// facts returns the facts of the target's row. It reuses the request's last lookup if that was for the same
// target, and otherwise reads the registry.
func (j *Judge) facts(t Target) (rowFacts, error) {
	if j.served != nil && j.served.isOf(t.Bucket, t.Key) && j.served.version == t.VersionID {
		return *j.served, nil
	}
	return t.facts(j.service.lookup(j.ctx, t))
}
