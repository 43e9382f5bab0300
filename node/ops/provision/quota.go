package provision

import (
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

func checkQuota(q manifest.Quota) error {
	if q.Bytes != nil && *q.Bytes > metadata.MaxQuota || q.Objects != nil && *q.Objects > metadata.MaxQuota {
		return fmt.Errorf("quota: a limit can be at most %d", int64(metadata.MaxQuota))
	}
	return nil
}

func setQuota(e *edit, to *metadata.Quota, want manifest.Quota) {
	set(e, "quota.bytes", &to.Bytes, want.Bytes)
	set(e, "quota.objects", &to.Objects, want.Objects)
}

func usersWithQuota(users []manifest.User) []manifest.User {
	return slices.DeleteFunc(slices.Clone(users), func(u manifest.User) bool { return u.Quota == manifest.Quota{} })
}

// userQuota is an item of its own, because the registry keeps it apart from the user.
func (c *compiler) userQuota(u manifest.User) (item, error) {
	user := userID(u.Name)
	it := item{Item: u.Item, id: metadata.ProvisionID{Kind: metadata.ProvisionQuota, Name: user.Name}, needs: []metadata.ProvisionID{user}}
	it.source = u.Quota
	it.merge = func(e *edit) (metadata.ProvisionItem, error) {
		row, _ := current(e, e.id, metadata.UserLimit{User: user.Name})
		setQuota(e, &row.Quota, u.Quota)
		if owner, _ := current(e, user, metadata.User{}); owner.Restricted && row.Quota != (metadata.Quota{}) {
			return nil, errors.New("a restricted user owns no buckets, so its quota would have no effect; set one on the bucket instead")
		}
		return &row, nil
	}
	return it, checkQuota(u.Quota)
}
