package object

import (
	"context"
	"errors"
	"maps"

	"github.com/partstore/partstore/metadata"
)

// A request is authorized before it runs, and the object may be replaced in between. So the
// Judge records each permission that depended on the object's row, and every lookup evaluates
// these again on the row that it returns. A write that starts from such a row commits only if
// the row is unchanged (see copyFrom).

// Target names the object that a request is about.
type Target struct {
	Bucket, Key string
	VersionID   metadata.VersionID // "" for the current version
	Judge       *Judge             // that authorized the request; required for lookups
}

// checkVersion refuses a version ID that is malformed in every bucket. The registry checks the rest.
func (t Target) checkVersion() error {
	if t.VersionID != "" && !t.VersionID.Importable() {
		return metadata.ErrInvalidVersionID
	}
	return nil
}

// markerError turns a lookup that found a delete marker into a *MarkerError.
func (t Target) markerError(o metadata.Object, lookup error) error {
	if lookup == nil && o.DeleteMarker {
		return &MarkerError{VersionID: o.Version(), Modified: o.Modified, ByID: t.VersionID != ""}
	}
	return lookup
}

// Stat looks up an object. It returns ErrDenied if the request is not allowed for that row, and
// otherwise a *MarkerError if the row is a delete marker.
func (s *Service) Stat(ctx context.Context, t Target) (metadata.Object, error) {
	o, err := s.lookup(ctx, t)
	if err := t.authorize(o, err); err != nil {
		return metadata.Object{}, err
	}
	return o, nil
}

// StatParts is Stat for an object and its parts, as of one instant. A stub has no parts.
func (s *Service) StatParts(ctx context.Context, t Target) (metadata.Object, []metadata.Part, error) {
	var parts []metadata.Part
	o, err := s.described(ctx, func() (o metadata.Object, err error) {
		o, parts, err = s.versions().VersionParts(ctx, t.Bucket, t.Key, t.VersionID)
		return o, err
	})
	if err := t.authorize(o, err); err != nil {
		return metadata.Object{}, nil, err
	}
	return o, parts, nil
}

// rowFacts is what permissions can depend on in an object's row. A missing object has no tags and no ACL.
type rowFacts struct {
	bucket, key string
	version     metadata.VersionID // as the request named it
	tags        metadata.Tags
	publicRead  bool
	absent      bool
}

// facts turns the result of a lookup into facts. A missing version, an invalid ID and a delete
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

// rowGrant is a permission that was granted because of an object's row.
type rowGrant struct {
	rights Rights
	rowFacts
}

// rowGrants returns the permissions recorded so far, oldest first.
func (j *Judge) rowGrants() []rowGrant {
	if j.grants == nil {
		return nil
	}
	return *j.grants
}

// authorize checks the result of a lookup against the permissions that the request relies on.
func (t Target) authorize(o metadata.Object, lookup error) error {
	row, err := t.facts(o, lookup)
	if err != nil {
		return err
	}
	for _, g := range t.Judge.rowGrants() {
		if g.isOf(t.Bucket, t.Key) && (g.publicRead != row.publicRead || !maps.Equal(g.tags, row.tags)) {
			if err := g.rights.decide(t.Key, func() (rowFacts, error) { return row, nil }); err != nil {
				return err
			}
		}
	}
	t.Judge.served = &row
	return t.markerError(o, lookup)
}

// To decides about a key. If the decision depends on the object, lookups with this Judge
// repeat it for the row that they return.
func (r Rights) To(key string) error {
	var used rowFacts
	err := r.decide(key, func() (_ rowFacts, err error) {
		if used.bucket == "" { // all layers see the same row
			used, err = r.judge.facts(Target{Bucket: r.bucket, Key: key, VersionID: r.need.Version})
		}
		return used, err
	})
	if err == nil && used.bucket != "" {
		grants := append(r.judge.rowGrants(), rowGrant{r, used})
		r.judge.grants = &grants
	}
	return err
}

// facts are those of the row that the request already holds, or else of the stored one.
func (j *Judge) facts(t Target) (rowFacts, error) {
	if j.served != nil && j.served.isOf(t.Bucket, t.Key) && j.served.version == t.VersionID {
		return *j.served, nil
	}
	return t.facts(j.service.lookup(j.ctx, t))
}
