package object

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/metadata"
)

// describesAtOnce limits the concurrent requests that DescribeStubs sends to the source of a migration.
const describesAtOnce = 16

// ToListed completes a permission check for o, a version from a listing. r holds the permissions of one caller for
// one action in one bucket, and ToListed returns nil if they allow that action on o. Unlike Rights.To, it takes
// the tags and the ACL from o, and does not look the version up again.
//
// The version may be a stub: a placeholder for an object that a migration has not copied yet. If the decision
// depends on tags or an ACL that have not been fetched for that stub, ToListed returns metadata.ErrStub. The
// caller can then call DescribeStubs and list again.
func (r Permissions) ToListed(o *metadata.Object) error {
	return r.decide(o.Key, func() (rowFacts, error) {
		if o.Stub == metadata.StubListed {
			return rowFacts{}, metadata.ErrStub
		}
		return Target{Bucket: r.bucket, Key: o.Key, VersionID: r.need.Version}.facts(*o, nil)
	})
}

// DescribeStubs fetches the headers, tags and object lock settings of stubs from the source of their migration. It
// stores them in the registry, so that the next listing has them. It skips stubs that have been copied, replaced
// or deleted in the meantime.
func (s *Service) DescribeStubs(ctx context.Context, stubs []metadata.Object) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(describesAtOnce)
	for _, stub := range stubs {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			if _, err := s.describe(ctx, stub); !errors.Is(err, metadata.ErrStubGone) {
				return err
			}
			return nil
		})
	}
	return group.Wait()
}
