package minioadmin

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/minio/minioiam"
)

// MinIO refuses every request of the members of a disabled group. Here, such a group has this policy.
const (
	disabledGroupPolicy   = "minio-disabled-group"
	disabledGroupDocument = `{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":["s3:*"],"Resource":["arn:aws:s3:::*"]},{"Effect":"Deny","Action":["admin:*"]}]}`
)

func (c *call) group(ctx context.Context, name string) (metadata.UserGroup, error) {
	return c.IAM.Registry.UserGroup(ctx, minioiam.GroupName(name))
}

// updateGroup adds members, and creates the group if needed. A removal without members deletes the group.
func (c *call) updateGroup(ctx context.Context) (any, error) {
	var q struct {
		Group    string   `json:"group"`
		Members  []string `json:"members"`
		Status   string   `json:"groupStatus"`
		IsRemove bool     `json:"isRemove"`
	}
	if err := c.decode(&q); err != nil {
		return nil, err
	}
	if q.Group == "" || q.Status != "" && q.Status != enabled {
		return nil, refuse(invalidArgument, "Name a group, and use set-group-status to disable it.")
	}
	var members []string
	for _, name := range q.Members {
		u, err := c.user(ctx, name)
		if err != nil {
			return nil, err
		}
		members = append(members, u.ID)
	}
	group := minioiam.GroupName(q.Group)
	c.note("group", group)
	c.note("users", strings.Join(members, " "))
	c.note("remove", strconv.FormatBool(q.IsRemove))
	if q.IsRemove {
		return nil, c.removeMembers(ctx, group, members)
	}
	if err := c.IAM.CreateGroup(ctx, group, nil); err != nil && !errors.Is(err, metadata.ErrUserGroupExists) {
		return nil, err
	}
	for _, id := range members {
		if err := c.IAM.AddToGroup(ctx, group, id); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (c *call) removeMembers(ctx context.Context, group string, members []string) error {
	if _, err := c.group(ctx, group); err != nil {
		return err
	}
	if len(members) == 0 {
		return c.IAM.DeleteGroup(ctx, group)
	}
	for _, id := range members {
		err := c.IAM.UpdateUser(ctx, id, func(u *metadata.User) error {
			u.Groups = u.Groups.Without(group)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *call) groupInfo(ctx context.Context) (any, error) {
	name := c.query.Get("group")
	groups, err := c.IAM.Groups(ctx)
	if err != nil {
		return nil, err
	}
	stored := minioiam.GroupName(name)
	i := slices.IndexFunc(groups, func(g iam.Group) bool { return g.Name == stored })
	if i < 0 {
		return nil, metadata.ErrUserGroupNotFound
	}
	g := groups[i]
	isDisabled, policies := false, shownPolicies(g.Policies)
	if slices.Contains(g.Policies, disabledGroupPolicy) {
		p, err := c.IAM.Registry.Policy(ctx, disabledGroupPolicy)
		if err != nil {
			return nil, err
		}
		// partctl can replace the text. It is then a policy like any other, and may grant access.
		if isDisabled = string(p.Document) == disabledGroupDocument; !isDisabled {
			policies = append(policies, disabledGroupPolicy)
		}
	}
	return map[string]any{
		"name": name, "status": statusOf(isDisabled),
		"members": mapped(g.Members, c.userName), "policy": strings.Join(policies, ","),
	}, nil
}

func (c *call) listGroups(ctx context.Context) (any, error) {
	groups, err := c.IAM.Registry.UserGroups(ctx)
	return mapped(groups, func(g metadata.UserGroup) string { return g.Name }), err
}

func (c *call) setGroupStatus(ctx context.Context) (any, error) {
	isDisabled, err := parseStatus(c.query.Get("status"))
	if err != nil {
		return nil, err
	}
	g, err := c.group(ctx, c.query.Get("group"))
	if err != nil {
		return nil, err
	}
	c.note("group", g.Name)
	c.note("status", statusOf(isDisabled))
	switch target := (iam.Target{Group: g.Name}); {
	case isDisabled:
		if err := c.storePolicy(ctx, disabledGroupPolicy, []byte(disabledGroupDocument)); err != nil {
			return nil, err
		}
		return nil, c.IAM.AttachPolicy(ctx, disabledGroupPolicy, target)
	case g.Policies.Has(disabledGroupPolicy):
		return nil, c.IAM.DetachPolicy(ctx, disabledGroupPolicy, target)
	}
	return nil, nil
}

// mapped converts each item. The result is never nil, so it is a list in JSON.
func mapped[From, To any](items []From, convert func(From) To) []To {
	converted := make([]To, len(items))
	for i, item := range items {
		converted[i] = convert(item)
	}
	return converted
}
