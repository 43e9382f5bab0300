package manage

import (
	"context"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/kmsgrants"
)

// How many missing grants a status and a list name.
const (
	namedGrants  = 3
	listedGrants = 1000
)

// ListMissingGrantsEndpoint serves admin.ListMissingGrants.
func (o *Operator) ListMissingGrantsEndpoint() admin.Binding {
	return admin.ListMissingGrants.Handle(func(ctx context.Context, q admin.MissingGrantQuery) (admin.MissingGrants, error) {
		if err := o.Registry.CatchUp(ctx); err != nil {
			return admin.MissingGrants{}, err
		}
		state, err := kmsgrants.Load(o.Registry)
		if err != nil {
			return admin.MissingGrants{}, err
		}
		missing := slices.DeleteFunc(o.checkGrants(ctx, state), func(g admin.MissingGrant) bool {
			return q.Bucket != "" && g.Bucket != q.Bucket || q.KMSKey != "" && g.KMSKey != q.KMSKey
		})
		return firstGrants(missing, listedGrants), nil
	})
}

// missingGrants names none if the registry is unusable, which other findings report.
func (o *Operator) missingGrants() admin.MissingGrants {
	state, err := kmsgrants.Load(o.Registry)
	if err != nil {
		return admin.MissingGrants{}
	}
	return firstGrants(o.checkGrants(context.Background(), state), namedGrants)
}

// missingGrantsOf returns the grants that a new access key lacks. The key exists, so a failed check is no error.
func (o *Operator) missingGrantsOf(ctx context.Context, k metadata.AccessKey) []admin.MissingGrant {
	state, err := kmsgrants.LoadForKey(o.Registry, k)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(o.checkGrants(ctx, state), func(g admin.MissingGrant) bool { return g.User != k.User })
}

func (o *Operator) checkGrants(ctx context.Context, state *kmsgrants.State) []admin.MissingGrant {
	return kmsgrants.Checker{Settings: o.Objects.NewJudge(ctx).Settings, DefaultKey: o.KMS.DefaultKey(), Now: o.Now()}.Missing(state)
}

func firstGrants(all []admin.MissingGrant, limit int) admin.MissingGrants {
	return admin.MissingGrants{Count: len(all), First: all[:min(len(all), limit)]}
}
