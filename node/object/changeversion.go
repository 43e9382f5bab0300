package object

import (
	"context"
	"maps"

	"github.com/partstore/partstore/metadata"
)

// PutTags replaces the tags of the object version that t identifies, and returns the version as it was before the
// change.
func (s *Service) PutTags(ctx context.Context, t Target, tags metadata.Tags) (metadata.Object, error) {
	return s.changeVersion(ctx, t, metadata.VersionChange{Tags: &tags})
}

// PutACL sets or clears the ACL public-read of the object version that t identifies, and returns the version as it
// was before the change.
func (s *Service) PutACL(ctx context.Context, t Target, publicRead bool) (metadata.Object, error) {
	return s.changeVersion(ctx, t, metadata.VersionChange{PublicRead: &publicRead})
}

// changeVersion modifies an object version in place, keeping its ID and modification time.
//
// Permissions can depend on a version's tags and ACL, so the change must apply to the same state that was
// authorized. Service.Stat looks up the version, and repeats those of the request's earlier permission checks that
// depend on the version's tags or ACL. The registry then applies the change only if the version still equals the
// result of Stat. If the version has changed in between, both steps are repeated.
func (s *Service) changeVersion(ctx context.Context, t Target, c metadata.VersionChange) (metadata.Object, error) {
	find := func(ctx context.Context) (metadata.Object, error) { return s.Stat(ctx, t) }
	return findAndCommit(ctx, find, func(o metadata.Object) (metadata.Object, error) {
		if c.Tags != nil && maps.Equal(*c.Tags, o.Tags) || c.PublicRead != nil && *c.PublicRead == o.PublicRead {
			return o, nil
		}
		c.Seen, c.ByID = o, t.VersionID != ""
		return o, s.versionWriter().ChangeVersion(ctx, c)
	})
}
