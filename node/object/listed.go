package object

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/metadata"
)

// describesAtOnce limits the requests that one listing has open at the source of a migration.
const describesAtOnce = 16

// ToListed decides about a version from a listing, without looking it up again. It returns
// metadata.ErrStub if the decision depends on a stub that has not been described.
func (r Rights) ToListed(o *metadata.Object) error {
	return r.decide(o.Key, func() (rowFacts, error) {
		if o.Stub == metadata.StubListed {
			return rowFacts{}, metadata.ErrStub
		}
		return Target{Bucket: r.bucket, Key: o.Key, VersionID: r.need.Version}.facts(*o, nil)
	})
}

// DescribeStubs fetches the headers, tags and locks of stubs from their source, so that the next
// listing has them. It skips stubs that have been copied, replaced or deleted in the meantime.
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
