package object

import (
	"cmp"
	"context"
	"math"

	"github.com/partstore/partstore/metadata"
)

// Buckets returns a page of the buckets that a user sees, and their total number. It ignores
// the Owner of the query.
func (j *Judge) Buckets(ctx context.Context, who Subject, q metadata.BucketQuery) ([]metadata.Bucket, int, error) {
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
	q.Named = func(name string) bool {
		if j.Err() != nil || named != nil && !named(name) {
			return false
		}
		j.ForKeys(1)
		return sees(&j.Effort, name, allOwned || owned[name])
	}
	page, total, err := j.registry.Buckets(ctx, q)
	return page, total, cmp.Or(err, j.Err())
}
