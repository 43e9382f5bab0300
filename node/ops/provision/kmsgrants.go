package provision

import (
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/ops/kmsgrants"
)

// missingGrants warns of those who cannot use a bucket's KMS key once the items in state are written. keys is nil
// while the document is compiled.
func (r review) missingGrants(items []item, state map[metadata.ProvisionID]metadata.Provisioned, keys KMS, now time.Time) error {
	grants, err := r.grantState(state)
	if err != nil {
		return err
	}
	checker := kmsgrants.Checker{Settings: s3.Settings{}, Now: now}
	if keys != nil {
		checker.DefaultKey = keys.DefaultKey()
	}
	for _, g := range checker.Missing(grants) {
		if i := slices.IndexFunc(items, func(it item) bool { return it.id == kmsKeyID(g.KMSKey) }); i >= 0 {
			r.warn(items[i].kind, items[i].Item, g.Message+"; to allow it, "+grantingEdit(g))
		} else if i := slices.IndexFunc(items, func(it item) bool { return it.concerns(g, state) }); i >= 0 {
			r.warn(items[i].kind, items[i].Item, g.Warning())
		}
	}
	return nil
}

func (r review) grantState(state map[metadata.ProvisionID]metadata.Provisioned) (*kmsgrants.State, error) {
	var planned []metadata.ProvisionItem
	for _, p := range state {
		planned = append(planned, p.Item)
	}
	if r.registry != nil {
		return kmsgrants.Load(r.registry, planned...)
	}
	return kmsgrants.Planned(planned...), nil
}

// concerns reports whether an item is the bucket of a missing grant, or an access key that may need the grant.
func (it item) concerns(g admin.MissingGrant, state map[metadata.ProvisionID]metadata.Provisioned) bool {
	if key, ok := state[it.id].Item.(*metadata.AccessKey); ok {
		return key.User == g.User && (len(it.reads) == 0 || slices.Contains(it.reads, bucketID(g.Bucket)))
	}
	return it.id == bucketID(g.Bucket)
}

// grantingEdit says how to change the key in the document. The next apply could undo a command.
func grantingEdit(g admin.MissingGrant) string {
	if g.User == "" {
		return "set access: public for this key under kms_keys"
	}
	return fmt.Sprintf("add users: [%q] to this key under kms_keys, keeping its other users", g.User)
}
