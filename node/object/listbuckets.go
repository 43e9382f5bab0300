package object

import (
	"cmp"
	"context"
	"math"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// Buckets returns a page of the buckets that the caller `who` may see in a listing, and their total number. It
// ignores q.Owner. A caller without identity policies sees only buckets that it owns. Identity policies can make
// the buckets of other users visible too.
func (j *Judge) Buckets(ctx context.Context, who policy.Subject, q metadata.BucketQuery) ([]metadata.Bucket, int, error) {
	q.Owner = who.User
	if who.Identity == nil {
		return j.registry.Buckets(ctx, q)
	}
	owned := map[string]bool{}
	if len(who.Identity.Policies) > 0 {
		own, _, err := j.registry.Buckets(ctx, metadata.BucketQuery{Owner: who.User, Named: q.Named, Limit: math.MaxInt})
		if err != nil {
			return nil, 0, err
		}
		for _, b := range own {
			owned[b.Name] = true
		}
		q.Owner = ""
	}
	named, allOwned, sees := q.Named, q.Owner != "", who.Visible()
	// If the caller has a policy that is evaluated by MinIO's rules, and can see no bucket at all, deny the
	// request as MinIO does. The exception is a caller with a permission that covers all buckets, who gets an
	// empty listing. To detect such a permission, test the empty bucket name, which no narrower permission
	// matches.
	refused := who.Identity.FollowsMinIO() && !sees(&j.Effort, "", allOwned)
	q.Named = func(name string) bool {
		wanted := named == nil || named(name)
		if j.Err() != nil || !wanted && !refused {
			return false
		}
		j.ForKeys(1)
		seen := sees(&j.Effort, name, allOwned || owned[name])
		refused = refused && !seen
		return wanted && seen
	}
	page, total, err := j.registry.Buckets(ctx, q)
	if err = cmp.Or(err, j.Err()); err == nil && refused {
		err = j.conclude(layerDecision{layer: LayerDefault})
	}
	return page, total, err
}
