package manage

import (
	"context"
	"fmt"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

// policyEndpoints binds the routes for policies, user groups, OIDC providers and roles.
func (o *Operator) policyEndpoints() []admin.Binding {
	return []admin.Binding{
		admin.ListPolicies.Handle(o.servePolicies),
		admin.ShowPolicy.Handle(o.Policy),
		admin.PutPolicy.Handle(o.servePutPolicy),
		admin.DeletePolicy.HandleChange(o.DeletePolicy),
		admin.AttachPolicy.HandleChange(o.serveAttachPolicy),
		admin.DetachPolicy.HandleChange(o.serveDetachPolicy),
		admin.ExplainPolicy.Handle(o.serveExplain),

		admin.ListUserGroups.Handle(o.serveUserGroups),
		admin.CreateUserGroup.HandleChange(o.serveCreateUserGroup),
		admin.DeleteUserGroup.HandleChange(o.DeleteUserGroup),
		admin.AddToUserGroup.HandleChange(o.serveAddToUserGroup),
		admin.RemoveFromUserGroup.HandleChange(o.serveRemoveFromUserGroup),

		admin.ListProviders.Handle(o.serveProviders),
		admin.ShowProvider.Handle(o.Provider),
		admin.PutProvider.Handle(o.servePutProvider),
		admin.DeleteProvider.HandleChange(o.DeleteProvider),
		admin.ListRoles.Handle(o.serveRoles),
		admin.ShowRole.Handle(o.Role),
		admin.PutRole.Handle(o.servePutRole),
		admin.DeleteRole.HandleChange(o.DeleteRole),
	}
}

func (o *Operator) serveExplain(ctx context.Context, q admin.Question) (admin.Explanation, error) {
	if err := q.Check(); err != nil {
		return admin.Explanation{}, err
	}
	return o.Explain(ctx, q)
}

func (o *Operator) servePolicies(ctx context.Context, _ admin.None) (admin.PolicyList, error) {
	all, err := o.Policies(ctx)
	for i, p := range all {
		all[i].Users, all[i].Groups, all[i].Document = orEmpty(p.Users), orEmpty(p.Groups), ""
	}
	return admin.PolicyList{Policies: all}, err
}

func (o *Operator) servePutPolicy(ctx context.Context, p admin.PolicyRequest) (admin.SavedPolicy, error) {
	if p.Document == "" {
		return admin.SavedPolicy{}, fmt.Errorf("%w: document is required", admin.ErrInvalid)
	}
	admin.AuditDetail(ctx, "name", p.Name)
	admin.AuditDetail(ctx, "document", p.Document.Digest())
	warnings, err := o.PutPolicy(ctx, p.Name, p.Document)
	return admin.SavedPolicy{Name: p.Name, Warnings: warnings}, err
}

func (o *Operator) serveAttachPolicy(ctx context.Context, a admin.Attachment) error {
	auditAttachment(ctx, a)
	return o.AttachPolicy(ctx, a)
}

func (o *Operator) serveDetachPolicy(ctx context.Context, a admin.Attachment) error {
	auditAttachment(ctx, a)
	return o.DetachPolicy(ctx, a)
}

func auditAttachment(ctx context.Context, a admin.Attachment) {
	admin.AuditDetail(ctx, "policy", a.Policy)
	admin.AuditDetail(ctx, "user", a.User)
	admin.AuditDetail(ctx, "group", a.Group)
}

func (o *Operator) serveUserGroups(ctx context.Context, _ admin.None) (admin.UserGroupList, error) {
	groups, err := o.UserGroups(ctx)
	for i, g := range groups {
		groups[i].Members = orEmpty(g.Members)
	}
	return admin.UserGroupList{Groups: listGroups(groups)}, err
}

// listGroups is orEmpty for groups and their policies.
func listGroups(groups []admin.UserGroup) []admin.UserGroup {
	for i, g := range groups {
		groups[i].Policies = orEmpty(g.Policies)
	}
	return orEmpty(groups)
}

func (o *Operator) serveCreateUserGroup(ctx context.Context, g admin.GroupRequest) error {
	admin.AuditDetail(ctx, "name", g.Name)
	admin.AuditDetail(ctx, "policies", strings.Join(g.Policies, " "))
	return o.CreateUserGroup(ctx, g.Name, g.Policies)
}

func (o *Operator) serveAddToUserGroup(ctx context.Context, m admin.Membership) error {
	auditMembership(ctx, m)
	return o.AddToUserGroup(ctx, m)
}

func (o *Operator) serveRemoveFromUserGroup(ctx context.Context, m admin.Membership) error {
	auditMembership(ctx, m)
	return o.RemoveFromUserGroup(ctx, m)
}

func auditMembership(ctx context.Context, m admin.Membership) {
	admin.AuditDetail(ctx, "group", m.Group)
	admin.AuditDetail(ctx, "user", m.User)
}

func (o *Operator) serveProviders(ctx context.Context, _ admin.None) (admin.ProviderList, error) {
	providers, err := o.Providers(ctx)
	return admin.ProviderList{Providers: providers}, err
}

func (o *Operator) servePutProvider(ctx context.Context, settings admin.ProviderSettings) (admin.PutResult, error) {
	admin.AuditDetail(ctx, "name", settings.Name)
	admin.AuditDetail(ctx, "issuer", settings.Issuer)
	return o.PutProvider(ctx, settings)
}

func (o *Operator) serveRoles(ctx context.Context, _ admin.None) (admin.RoleList, error) {
	roles, err := o.Roles(ctx)
	return admin.RoleList{Roles: roles}, err
}

func (o *Operator) servePutRole(ctx context.Context, settings admin.RoleSettings) (admin.PutResult, error) {
	admin.AuditDetail(ctx, "name", settings.Name)
	admin.AuditDetail(ctx, "provider", settings.Provider)
	return o.PutRole(ctx, settings)
}
