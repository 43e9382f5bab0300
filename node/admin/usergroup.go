package admin

import (
	"context"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// UserGroupService manages groups of users. They are unrelated to placement groups.
type UserGroupService interface {
	// UserGroups lists all groups with their members.
	UserGroups(ctx context.Context) ([]UserGroup, error)

	// CreateUserGroup creates a group without members.
	CreateUserGroup(ctx context.Context, name string, policies []string) error

	// DeleteUserGroup deletes a group that has no members.
	DeleteUserGroup(ctx context.Context, name string) error

	// AddToUserGroup adds a user to a group.
	AddToUserGroup(ctx context.Context, m Membership) error

	// RemoveFromUserGroup removes a user from a group.
	RemoveFromUserGroup(ctx context.Context, m Membership) error
}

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

var (
	listUserGroups      = shows[None, UserGroupList]("GET /v1/user-groups").inConsole(policy.ManageAccess)
	createUserGroup     = changes[groupRequest, None]("POST /v1/user-groups", metadata.EventUser, "create group").inConsole(policy.ManageAccess)
	deleteUserGroup     = changes[string, None]("DELETE /v1/user-group", metadata.EventUser, "delete group", "name").parameter("name,required").inConsole(policy.ManageAccess)
	addToUserGroup      = changes[Membership, None]("POST /v1/user-group/add", metadata.EventUser, "add to group").inConsole(policy.ManageAccess)
	removeFromUserGroup = changes[Membership, None]("POST /v1/user-group/remove", metadata.EventUser, "remove from group").inConsole(policy.ManageAccess)
)

// UserGroups lists all groups with their members.
func (c *Client) UserGroups(ctx context.Context) (UserGroupList, error) {
	return listUserGroups.Call(ctx, c, None{})
}

func (h *handler) userGroups(ctx context.Context, _ None) (UserGroupList, error) {
	groups, err := h.cfg.Identities.UserGroups(ctx)
	for i, g := range groups {
		groups[i].Members = list(g.Members)
	}
	return UserGroupList{Groups: listGroups(groups)}, err
}

// listGroups is list for groups and their policies.
func listGroups(groups []UserGroup) []UserGroup {
	for i, g := range groups {
		groups[i].Policies = list(g.Policies)
	}
	return list(groups)
}

type groupRequest struct {
	Name     string   `json:"name"`
	Policies []string `json:"policies,omitempty"`
}

// CreateUserGroup creates a group without members.
func (c *Client) CreateUserGroup(ctx context.Context, name string, policies []string) error {
	return createUserGroup.do(ctx, c, groupRequest{name, policies})
}

func (h *handler) createUserGroup(ctx context.Context, g groupRequest) error {
	AuditDetail(ctx, "name", g.Name)
	AuditDetail(ctx, "policies", strings.Join(g.Policies, " "))
	return h.cfg.Identities.CreateUserGroup(ctx, g.Name, g.Policies)
}

// DeleteUserGroup deletes a group that has no members.
func (c *Client) DeleteUserGroup(ctx context.Context, name string) error {
	return deleteUserGroup.do(ctx, c, name)
}

// Membership links a user to a group.
type Membership struct {
	Group string `json:"group"`
	User  string `json:"user"`
}

// AddToUserGroup adds a user to a group.
func (c *Client) AddToUserGroup(ctx context.Context, m Membership) error {
	return addToUserGroup.do(ctx, c, m)
}

func (h *handler) addToUserGroup(ctx context.Context, m Membership) error {
	m.audit(ctx)
	return h.cfg.Identities.AddToUserGroup(ctx, m)
}

// RemoveFromUserGroup removes a user from a group.
func (c *Client) RemoveFromUserGroup(ctx context.Context, m Membership) error {
	return removeFromUserGroup.do(ctx, c, m)
}

func (h *handler) removeFromUserGroup(ctx context.Context, m Membership) error {
	m.audit(ctx)
	return h.cfg.Identities.RemoveFromUserGroup(ctx, m)
}

func (m Membership) audit(ctx context.Context) {
	AuditDetail(ctx, "group", m.Group)
	AuditDetail(ctx, "user", m.User)
}
