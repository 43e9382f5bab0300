package minioadmin

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

const enabled, disabled = "enabled", "disabled"

func statusOf(isDisabled bool) string {
	if isDisabled {
		return disabled
	}
	return enabled
}

// parseStatus reports whether a status means "disabled". Service accounts use on and off.
func parseStatus(status string) (isDisabled bool, err error) {
	switch status {
	case enabled, "on":
		return false, nil
	case disabled, "off":
		return true, nil
	}
	return false, refuse(invalidArgument, "The status must be enabled or disabled.")
}

// isMinIOUser excludes root, roles, and users that own buckets by default.
func isMinIOUser(u metadata.User) bool { return u.Restricted && !u.IsRole() }

// user finds a user by its MinIO name.
func (c *call) user(ctx context.Context, name string) (metadata.User, error) {
	if iam.CheckName("user", name) != nil {
		return metadata.User{}, metadata.ErrUserNotFound
	}
	u, err := c.IAM.User(ctx, iam.UserPrefix+name)
	if err == nil && !isMinIOUser(u) {
		return metadata.User{}, metadata.ErrUserNotFound
	}
	return u, err
}

// userName returns the MinIO name of a user ID. That of root is the ID of the root key.
func (c *call) userName(id string) string {
	if id == iam.Root {
		return c.IAM.RootKeyID
	}
	return strings.TrimPrefix(id, iam.UserPrefix)
}

// addUser creates a user, or sets its password and status. A repeat completes one that was interrupted.
func (c *call) addUser(ctx context.Context) (any, error) {
	var q struct {
		SecretKey string `json:"secretKey"`
		Status    string `json:"status"`
		Policy    string `json:"policy"`
	}
	if err := c.decode(&q); err != nil {
		return nil, err
	}
	isDisabled, err := parseStatus(q.Status)
	name := c.query.Get("accessKey")
	switch {
	case err != nil:
		return nil, err
	case q.Policy != "":
		return nil, refuse(invalidArgument, "A policy cannot be set here. Attach it after adding the user.")
	case isDisabled && iam.UserPrefix+name == c.caller.Owner:
		return nil, errSelf
	case name == c.IAM.RootKeyID:
		return nil, refuse(nameTaken, "This is the name of the root user, whose password is in the server's settings.")
	}
	row, err := iam.BuildUser(iam.UserSpec{Name: name, Restricted: true})
	if err != nil || (iam.KeySpec{ID: name, Secret: "any valid secret"}).Validate(true) != nil { // the name is also a key ID
		return nil, refuse(invalidName, "A user name must have 3 to 64 ASCII letters, digits and ._-@, and start with a letter or digit. "+
			"It cannot be root, or start with %s or %s.", iam.UserPrefix, iam.SessionKeyPrefix)
	}
	row.Disabled = isDisabled
	key, _, err := c.buildKey(iam.KeySpec{User: row.ID, ID: name, Secret: q.SecretKey})
	if err != nil {
		return nil, err
	}
	was, err := c.key(ctx, name)
	switch {
	case errors.Is(err, metadata.ErrKeyNotFound):
		err = c.createUser(ctx, row, key)
	case err != nil:
	case was.User != row.ID:
		err = refuse(nameTaken, "An access key with this name belongs to another user. Choose another name.")
	default:
		err = c.setPassword(ctx, was, key.Sealed, q.SecretKey)
	}
	if err != nil {
		return nil, err
	}
	c.note("id", row.ID)
	c.note("status", statusOf(isDisabled))
	if !c.actions.HasAny(policy.ManageAccess) { // a user must not undo being disabled during this request
		return nil, nil
	}
	return nil, c.driveStatus(ctx, row, isDisabled)
}

// driveStatus disables or enables a user. Enabling includes the password key, which partctl can disable separately.
func (c *call) driveStatus(ctx context.Context, u metadata.User, isDisabled bool) error {
	if err := c.IAM.SetUser(ctx, u.ID, isDisabled); err != nil || isDisabled {
		return err
	}
	if off, err := c.passwordDisabled(ctx, u); err != nil || !off {
		return err
	}
	c.note("key", enabled)
	return c.IAM.SetKey(ctx, c.userName(u.ID), false)
}

// passwordDisabled reports whether a user has a password key that is disabled.
func (c *call) passwordDisabled(ctx context.Context, u metadata.User) (bool, error) {
	k, err := c.key(ctx, c.userName(u.ID))
	if errors.Is(err, metadata.ErrKeyNotFound) {
		return false, nil
	}
	return k.User == u.ID && k.Disabled, err
}

var errSelf = refuse(invalidArgument, "You cannot disable or remove the user that signed the request.")

var errOtherKindOfUser = refuse(nameTaken, "A role or an unrestricted user has this name. Choose another name.")

func (c *call) createUser(ctx context.Context, row metadata.User, password metadata.AccessKey) error {
	if !c.actions.HasAny(policy.ManageAccess) { // the caller was removed during this request
		return needsPermission("admin:ManageAccess")
	}
	users, err := c.IAM.Users(ctx)
	if err != nil {
		return err
	}
	// The registry keeps only IDs unique, but partctl also finds users by name.
	if slices.ContainsFunc(users, func(u metadata.User) bool { return u.Name == row.Name && u.ID != row.ID }) {
		return errOtherKindOfUser
	}
	err = c.IAM.Registry.CreateUser(ctx, row)
	if errors.Is(err, metadata.ErrUserExists) {
		if _, err = c.user(ctx, row.Name); errors.Is(err, metadata.ErrUserNotFound) {
			return errOtherKindOfUser
		}
	}
	if err != nil {
		return err
	}
	if err = c.IAM.Registry.CreateKey(ctx, password); errors.Is(err, metadata.ErrKeyExists) {
		return metadata.ErrKeyChanged // two init containers are running at once, and the client retries
	}
	return err
}

func (c *call) setPassword(ctx context.Context, was metadata.AccessKey, sealed []byte, secret string) error {
	if _, err := c.user(ctx, was.ID); errors.Is(err, metadata.ErrUserNotFound) {
		return errOtherKindOfUser
	} else if err != nil {
		return err
	}
	if old, err := c.IAM.Ring.Open(was.ID, was.Sealed); err == nil && old == secret {
		return nil
	}
	c.note("secret", "changed")
	key := was
	key.Sealed = sealed
	return c.IAM.Registry.ChangeKey(ctx, was, key)
}

type userInfo struct {
	PolicyName string   `json:"policyName,omitempty"`
	Status     string   `json:"status"`
	MemberOf   []string `json:"memberOf,omitempty"`
}

func describeUser(u metadata.User, passwordDisabled bool) userInfo {
	return userInfo{strings.Join(shownPolicies(u.Policies.List()), ","), statusOf(u.Disabled || passwordDisabled), u.Groups.List()}
}

func (c *call) userInfo(ctx context.Context) (any, error) {
	u, err := c.user(ctx, c.query.Get("accessKey"))
	if err != nil {
		return nil, err
	}
	off, err := c.passwordDisabled(ctx, u)
	return describeUser(u, off), err
}

func (c *call) listUsers(ctx context.Context) (any, error) {
	users, err := c.IAM.Users(ctx)
	if err != nil {
		return nil, err
	}
	keys, err := c.IAM.Keys(ctx)
	passwordDisabled := map[string]bool{}
	for _, k := range keys {
		if isPassword(k.ID, k.User) {
			passwordDisabled[k.User] = k.Disabled
		}
	}
	all := map[string]userInfo{}
	for _, u := range users {
		if isMinIOUser(u) {
			all[u.Name] = describeUser(u, passwordDisabled[u.ID])
		}
	}
	return all, err
}

// setStatus disables or enables the user that the query names.
func (c *call) setStatus(ctx context.Context, isDisabled bool) (metadata.User, error) {
	u, err := c.user(ctx, c.query.Get("accessKey"))
	switch {
	case err != nil:
		return u, err
	case isDisabled && u.ID == c.caller.Owner:
		return u, errSelf
	}
	c.note("id", u.ID)
	return u, c.driveStatus(ctx, u, isDisabled)
}

func (c *call) setUserStatus(ctx context.Context) (any, error) {
	isDisabled, err := parseStatus(c.query.Get("status"))
	if err == nil {
		_, err = c.setStatus(ctx, isDisabled)
		c.note("status", statusOf(isDisabled))
	}
	return nil, err
}

// removeUser deletes a user with its keys. It disables the user first, so that all keys stop at once.
func (c *call) removeUser(ctx context.Context) (any, error) {
	u, err := c.setStatus(ctx, true)
	if err != nil {
		return nil, err
	}
	keys, err := c.IAM.KeysOf(ctx, u.ID)
	if err != nil {
		return nil, err
	}
	for _, k := range keys {
		if err := c.IAM.Registry.DeleteKey(ctx, k.ID); err != nil && !errors.Is(err, metadata.ErrKeyNotFound) {
			return nil, err
		}
	}
	return nil, c.IAM.DeleteUser(ctx, u.ID)
}
