package provision

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

// userID accepts the name of a provisioned user, or the ID of any user.
func userID(user string) metadata.ProvisionID {
	if !iam.IsUserID(user) {
		user = iam.UserPrefix + user
	}
	return metadata.ProvisionID{Kind: metadata.ProvisionUser, Name: user}
}

// need adds the named items of a kind to it.needs.
func (it *item) need(kind metadata.ProvisionKind, list *[]string) error {
	if list == nil {
		return nil
	}
	if len(*list) > metadata.MaxNames {
		return fmt.Errorf("at most %d %s names can be listed", metadata.MaxNames, nouns[kind])
	}
	for _, name := range *list {
		if err := iam.CheckName(nouns[kind], name); err != nil {
			return err
		}
		if kind != metadata.ProvisionPolicy || !metadata.IsBuiltinPolicy(name) {
			it.needs = append(it.needs, metadata.ProvisionID{Kind: kind, Name: name})
		}
	}
	return nil
}

func (c *compiler) policy(p manifest.Policy) (item, error) {
	it := item{Item: p.Item, id: metadata.ProvisionID{Kind: metadata.ProvisionPolicy, Name: p.Name}}
	it.merge = func(e *edit) (metadata.ProvisionItem, error) {
		row, _ := current(e, e.id, metadata.NamedPolicy{Name: p.Name, Created: e.now})
		document, warnings, err := iam.PreparePolicy(row.Document, p.Document, e.review.require)
		if err != nil {
			return nil, err
		}
		e.review.warn("policy", p.Item, warnings...)
		if e.differs("document", !sameJSON(row.Document, document)) {
			row.Document = document
		}
		return &row, row.Validate()
	}
	_, err := iam.CheckPolicy(p.Name, p.Document)
	return it, err
}

func (c *compiler) group(g manifest.Group) (item, error) {
	it := item{Item: g.Item, id: metadata.ProvisionID{Kind: metadata.ProvisionGroup, Name: g.Name}}
	it.merge = func(e *edit) (metadata.ProvisionItem, error) {
		row, _ := current(e, e.id, metadata.UserGroup{Name: g.Name, Created: e.now})
		set(e, "policies", &row.Policies, names(g.Policies))
		return &row, row.Validate()
	}
	err := cmp.Or(iam.CheckName("group", g.Name), it.need(metadata.ProvisionPolicy, g.Policies))
	return it, err
}

// user restricts a user that has a policies or groups field, as partctl user create does.
func (c *compiler) user(u manifest.User) (item, error) {
	restricted := u.Restricted
	if restricted == nil && (u.Policies != nil || u.Groups != nil) {
		restricted = new(true)
	}
	it, err := userItem(u.Item, u.Policies, u.Groups, restricted != nil && *restricted, func(_ *edit, row *metadata.User, _ bool) error {
		switch {
		case row.IsRole():
			return errors.New("a role has this name")
		case restricted != nil && row.Restricted != *restricted:
			return fmt.Errorf("the user was created with restricted: %t, which cannot change", row.Restricted)
		}
		return nil
	})
	u.Quota = manifest.Quota{} // an item of its own
	it.source = u
	return it, err
}

// userItem is what users and roles have in common. finish completes the row.
func userItem(entry manifest.Item, policies, groups *[]string, restricted bool, finish func(e *edit, row *metadata.User, exists bool) error) (item, error) {
	it := item{Item: entry, id: userID(entry.Name)}
	if iam.IsUserID(entry.Name) {
		return it, fmt.Errorf("write the name without %s", iam.UserPrefix)
	}
	// The rules for the name of a restricted user apply to all, since the ID is made from the name.
	fresh, err := iam.BuildUser(iam.UserSpec{Name: entry.Name, Restricted: true})
	it.merge = func(e *edit) (metadata.ProvisionItem, error) {
		row, exists := current(e, e.id, metadata.User{ID: fresh.ID, Name: fresh.Name, Restricted: restricted, Created: e.now})
		set(e, "policies", &row.Policies, names(policies))
		set(e, "groups", &row.Groups, names(groups))
		if row.Disabled {
			e.note = "stays disabled"
		}
		if err := finish(e, &row, exists); err != nil {
			return nil, err
		}
		return &row, row.Validate()
	}
	err = cmp.Or(err, it.need(metadata.ProvisionPolicy, policies), it.need(metadata.ProvisionGroup, groups))
	return it, err
}
