package admin

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// UserGroup describes a group of users.
type UserGroup struct {
	Name     string   `json:"name"`
	Policies []string `json:"policies"`
	Members  []string `json:"members,omitzero"` // user IDs
}

// UserGroupList is the response to "group list".
type UserGroupList struct {
	Groups []UserGroup `json:"groups"`
}

// The routes of user groups.
var (
	ListUserGroups = shows[None, UserGroupList]("GET /v1/user-groups").inConsole(policy.ManageAccess).
			loads(metadata.AllUsers | metadata.AllItems)
	CreateUserGroup     = changes[GroupRequest, None]("POST /v1/user-groups", metadata.EventUser, "create group").inConsole(policy.ManageAccess)
	DeleteUserGroup     = changes[string, None]("DELETE /v1/user-group", metadata.EventUser, "delete group", "name").parameter("name,required").inConsole(policy.ManageAccess)
	AddToUserGroup      = changes[Membership, None]("POST /v1/user-group/add", metadata.EventUser, "add to group").inConsole(policy.ManageAccess)
	RemoveFromUserGroup = changes[Membership, None]("POST /v1/user-group/remove", metadata.EventUser, "remove from group").inConsole(policy.ManageAccess)
)

// UserGroups lists all groups with their members.
func (c *Client) UserGroups(ctx context.Context) (UserGroupList, error) {
	return ListUserGroups.Call(ctx, c, None{})
}

// GroupRequest describes a new user group.
type GroupRequest struct {
	Name     string   `json:"name"`
	Policies []string `json:"policies,omitempty"`
}

// CreateUserGroup creates a group without members.
func (c *Client) CreateUserGroup(ctx context.Context, name string, policies []string) error {
	return CreateUserGroup.do(ctx, c, GroupRequest{name, policies})
}

// DeleteUserGroup deletes a group that has no members.
func (c *Client) DeleteUserGroup(ctx context.Context, name string) error {
	return DeleteUserGroup.do(ctx, c, name)
}

// Membership links a user to a group.
type Membership struct {
	Group string `json:"group"`
	User  string `json:"user"`
}

// AddToUserGroup adds a user to a group.
func (c *Client) AddToUserGroup(ctx context.Context, m Membership) error {
	return AddToUserGroup.do(ctx, c, m)
}

// RemoveFromUserGroup removes a user from a group.
func (c *Client) RemoveFromUserGroup(ctx context.Context, m Membership) error {
	return RemoveFromUserGroup.do(ctx, c, m)
}
