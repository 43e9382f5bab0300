package minioadmin

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

type keyInfo struct {
	AccessKey     string    `json:"accessKey"`
	ParentUser    string    `json:"parentUser"`
	AccountStatus string    `json:"accountStatus"`
	ImpliedPolicy bool      `json:"impliedPolicy"`
	Name          string    `json:"name,omitempty"`
	Description   string    `json:"description,omitempty"`
	Expiration    time.Time `json:"expiration"`

	// Lists leave out these fields.
	Policy       string `json:"policy,omitempty"`
	UserType     string `json:"userType,omitempty"`
	UserProvider string `json:"userProvider,omitempty"`
}

func (c *call) describeKey(k metadata.AccessKey) keyInfo {
	info := keyInfo{AccessKey: k.ID, ParentUser: c.userName(k.User), AccountStatus: "on", ImpliedPolicy: len(k.Scope) == 0, Expiration: expiration(k)}
	if k.Disabled {
		info.AccountStatus = "off"
	}
	info.Name, info.Description = splitLabel(k.Description)
	return info
}

func (c *call) keyInfo(ctx context.Context) (any, error) {
	k, err := c.serviceAccount(ctx)
	if err != nil {
		return nil, err
	}
	info := c.describeKey(k)
	info.UserType, info.UserProvider = "Service Account", "builtin"
	if info.ImpliedPolicy {
		info.Policy, err = c.impliedPolicy(ctx, k.User)
	} else {
		info.Policy = string(c.scopeDialect(k.User).Original(k.Scope))
	}
	return info, err
}

// impliedPolicy returns one document with the statements of all policies of a user and its groups.
func (c *call) impliedPolicy(ctx context.Context, userID string) (string, error) {
	rows, err := c.IAM.Registry.UserPrincipal(ctx, userID, iam.Linearizable)
	if err != nil {
		return "", err
	}
	names := shownPolicies(mapped(rows.Policies, func(p metadata.NamedPolicy) string { return p.Name }))
	if userID == iam.Root {
		names = []string{"consoleAdmin"}
	}
	statements := []json.RawMessage{}
	for _, name := range names {
		text, err := c.policyText(ctx, name)
		if err != nil {
			return "", err
		}
		var d struct{ Statement json.RawMessage }
		if err := json.Unmarshal(text, &d); err != nil {
			return "", err
		}
		var several []json.RawMessage
		if json.Unmarshal(d.Statement, &several) != nil { // a single statement need not be in a list
			several = []json.RawMessage{d.Statement}
		}
		statements = append(statements, several...)
	}
	text, err := json.Marshal(map[string]any{"Version": "2012-10-17", "Statement": statements})
	return string(text), err
}

// keysByUser returns the service accounts by user ID.
func (c *call) keysByUser(ctx context.Context) (map[string][]keyInfo, error) {
	keys, err := c.IAM.Keys(ctx)
	return c.describeByUser(keys), err
}

func (c *call) describeByUser(keys []metadata.AccessKey) map[string][]keyInfo {
	byUser := map[string][]keyInfo{}
	for _, k := range keys {
		if c.isServiceAccount(k) && c.mayManage(k.User) {
			byUser[k.User] = append(byUser[k.User], c.describeKey(k))
		}
	}
	return byUser
}

func (c *call) listKeys(ctx context.Context) (any, error) {
	owner, err := c.keyOwner(ctx, c.query.Get("user"))
	if err != nil && !errors.Is(err, metadata.ErrUserNotFound) { // in MinIO, an unknown user has no keys
		return nil, err
	}
	keys, err := c.IAM.KeysOf(ctx, owner)
	return map[string]any{"accounts": c.describeByUser(keys)[owner]}, err
}

// listKeysOfUsers lists no temporary credentials, because they are not stored.
func (c *call) listKeysOfUsers(ctx context.Context) (any, error) {
	kind := c.query.Get("listType")
	switch {
	case kind == "sts-only":
		return nil, refuse(notImplemented, "Temporary credentials are not stored, so they cannot be listed.")
	case !slices.Contains([]string{"", "all", "svcacc-only", "users-only"}, kind):
		return nil, refuse(invalidArgument, "The listType must be all, svcacc-only or users-only.")
	}
	owners, err := c.listedOwners(ctx)
	if err != nil {
		return nil, err
	}
	keys, err := c.keysByUser(ctx)
	if kind == "users-only" {
		keys = nil
	}
	all := map[string]any{}
	for _, id := range owners {
		if kind != "svcacc-only" || len(keys[id]) > 0 {
			all[c.userName(id)] = map[string]any{"serviceAccounts": keys[id], "stsKeys": nil}
		}
	}
	return all, err
}

// listedOwners returns the IDs of the users that the query selects: all, those named, or the caller.
func (c *call) listedOwners(ctx context.Context) (ids []string, err error) {
	names := c.query["users"]
	switch all := c.query.Get("all") == "true"; {
	case all && len(names) > 0:
		return nil, refuse(invalidArgument, "Give either all or users.")
	case all && !c.actions.HasAny(policy.ManageAccess): // mc then asks again, for the caller's own keys
		return nil, refuse(accessDenied, "Access Denied.")
	case all:
		users, err := c.IAM.Users(ctx)
		users = slices.DeleteFunc(users, func(u metadata.User) bool { return !isMinIOUser(u) })
		return append(mapped(users, func(u metadata.User) string { return u.ID }), iam.Root), err
	case len(names) == 0:
		return []string{c.caller.Owner}, nil
	}
	for _, name := range names {
		id, err := c.keyOwner(ctx, name)
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}
