package object

import (
	"context"

	"github.com/partstore/partstore/internal/inuse"
	"github.com/partstore/partstore/metadata"
)

// claimVersion authorizes and returns the version that a lookup finds, with a claim that keeps its data from being
// freed. The caller must release the claim, unless there is an error.
func (s *Service) claimVersion(ctx context.Context, t Target, lookup func() (metadata.Object, error)) (
	metadata.Object, *inuse.Claim, error,
) {
	var claim *inuse.Claim
	o, err := s.described(ctx, func() (metadata.Object, error) {
		claim.Release()
		claim = s.cfg.InUse.Expect()
		o, err := lookup()
		claim.Found(o.ID)
		return o, err
	})
	if err := t.authorize(o, err); err != nil {
		claim.Release()
		return metadata.Object{}, nil, err
	}
	return o, claim, nil
}

// keepClaim leaves the claim of its lookup with a Reader, until a range is opened or ctx ends.
func (o *Reader) keepClaim(ctx context.Context, claim *inuse.Claim) {
	stop := context.AfterFunc(ctx, claim.Release)
	o.endLookup = func() {
		stop()
		claim.Release()
	}
}

// claimRange returns the claim of a range, which replaces that of the lookup.
func (o *Reader) claimRange() *inuse.Claim {
	claim := o.service.cfg.InUse.Claim(o.info.ID)
	if o.endLookup != nil {
		o.endLookup()
	}
	return claim
}
