package minioadmin

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/minio/minioiam"
)

// minSecretSize is MinIO's minimum. It applies even if the node allows short secrets.
const minSecretSize = 8

// buildKey validates a key with a given ID and secret, and returns its row.
func (c *call) buildKey(spec iam.KeySpec) (metadata.AccessKey, string, error) {
	if len(spec.Secret) < minSecretSize {
		return metadata.AccessKey{}, "", refuse(invalidSecret, "The secret key must have at least %d bytes.", minSecretSize)
	}
	return c.IAM.BuildKey(spec)
}

// key finds a stored access key, even if it is disabled or has expired.
func (c *call) key(ctx context.Context, id string) (metadata.AccessKey, error) {
	rows, err := c.IAM.Registry.KeyPrincipal(ctx, id, iam.Linearizable)
	if err != nil {
		return metadata.AccessKey{}, err
	}
	return *rows.Key, nil
}

func (c *call) isServiceAccount(k metadata.AccessKey) bool {
	return !k.Configured() && k.ID != c.IAM.RootKeyID && !isPassword(k.ID, k.User)
}

// serviceAccount finds the key that the query names. A key that the caller may not manage does not exist.
func (c *call) serviceAccount(ctx context.Context) (metadata.AccessKey, error) {
	k, err := c.key(ctx, c.query.Get("accessKey"))
	if err == nil && (!c.isServiceAccount(k) || !c.mayManage(k.User)) {
		return metadata.AccessKey{}, metadata.ErrKeyNotFound
	}
	return k, err
}

// keyOwner returns the ID of a user whose keys the caller may manage. An empty name means the caller.
func (c *call) keyOwner(ctx context.Context, name string) (string, error) {
	switch {
	case name == "" || name == c.userName(c.caller.Owner):
		return c.caller.Owner, nil
	case !c.actions.HasAny(policy.ManageAccess):
		return "", needsPermission("admin:ManageAccess")
	case name == c.IAM.RootKeyID:
		return iam.Root, nil
	}
	u, err := c.user(ctx, name)
	return u.ID, err
}

// scopeDialect translates the policies of a user's keys.
func (c *call) scopeDialect(userID string) minioiam.Dialect {
	if userID == iam.Root {
		return minioiam.Dialect{Inline: true, Root: c.IAM.RootKeyID}
	}
	return minioiam.Dialect{Inline: true}
}

func isAbsent(value json.RawMessage) bool { return len(value) == 0 || string(value) == "null" }

// scope translates the policy of a key. As in MinIO, a policy without a version and statements is no limit.
func (c *call) scope(ctx context.Context, userID string, text json.RawMessage) ([]byte, error) {
	var blank struct {
		Version, ID string
		Statement   []json.RawMessage
	}
	if isAbsent(text) || strictjson.DecodeFirst(text, &blank) == nil && blank.Version+blank.ID == "" && len(blank.Statement) == 0 {
		return nil, nil
	}
	scope, err := c.translate(ctx, c.scopeDialect(userID), text)
	c.note("scope", digest(scope))
	return scope, err
}

// expiry converts an expiration, for which MinIO's clients write "never" as the start of 1970.
func (c *call) expiry(t time.Time) (time.Time, error) {
	if t.IsZero() || t.Unix() == 0 {
		return time.Time{}, nil
	}
	t = t.Truncate(time.Second)
	c.note("expires", t.UTC().Format(time.RFC3339))
	now, err := c.IAM.Now()
	if err == nil && !now.Before(t) {
		err = refuse(invalidArgument, "The expiration is in the past.")
	}
	return t, err
}

func expiration(k metadata.AccessKey) time.Time {
	if k.Expires.IsZero() {
		return time.Unix(0, 0).UTC()
	}
	return k.Expires.UTC()
}

// labelSeparator joins the name and the description of a service account, because a key has only a description.
const labelSeparator = ": "

func joinLabel(name, description string) (string, error) {
	switch {
	case strings.Contains(name, labelSeparator):
		return "", refuse(invalidArgument, "The name cannot contain %q.", labelSeparator)
	case name == "" && !strings.Contains(description, labelSeparator):
		return description, nil
	}
	return name + labelSeparator + description, nil
}

func splitLabel(label string) (name, description string) {
	if name, description, ok := strings.Cut(label, labelSeparator); ok {
		return name, description
	}
	return "", label
}

func (c *call) addKey(ctx context.Context) (any, error) {
	var q struct {
		Policy      json.RawMessage `json:"policy"`
		TargetUser  string          `json:"targetUser"`
		AccessKey   string          `json:"accessKey"`
		SecretKey   string          `json:"secretKey"`
		Name        string          `json:"name"`
		Description string          `json:"description"`
		Comment     string          `json:"comment"` // the older name of description
		Status      string          `json:"status"`
		Expiration  time.Time       `json:"expiration"`
	}
	err := c.decode(&q)
	if err != nil {
		return nil, err
	}
	spec := iam.KeySpec{ID: cmp.Or(q.AccessKey, "PS"+rand.Text()[:18]), Secret: cmp.Or(q.SecretKey, (rand.Text() + rand.Text())[:40])}
	if spec.User, err = c.keyOwner(ctx, q.TargetUser); err != nil {
		return nil, err
	}
	c.note("id", spec.ID)
	c.note("user", spec.User)
	isDisabled, errStatus := parseStatus(cmp.Or(q.Status, enabled))
	var errScope, errExpiry, errLabel error
	spec.Scope, errScope = c.scope(ctx, spec.User, q.Policy)
	spec.Expires, errExpiry = c.expiry(q.Expiration)
	spec.Description, errLabel = joinLabel(q.Name, cmp.Or(q.Description, q.Comment))
	if err := cmp.Or(errStatus, errScope, errExpiry, errLabel, c.admitKey(ctx, spec)); err != nil {
		return nil, err
	}
	k, secret, err := c.buildKey(spec)
	if err == nil && k.User == iam.Root {
		err = c.IAM.RegisterRoot(ctx)
	}
	if err != nil {
		return nil, err
	}
	k.Disabled = isDisabled
	credentials := map[string]any{"accessKey": k.ID, "secretKey": secret, "expiration": expiration(k)}
	return map[string]any{"credentials": credentials}, c.IAM.Registry.CreateKey(ctx, k)
}

// admitKey refuses a key that has the name of a user, or that exceeds the limit on a user's own keys.
func (c *call) admitKey(ctx context.Context, spec iam.KeySpec) error {
	if _, err := c.user(ctx, spec.ID); err == nil || isPassword(spec.ID, spec.User) {
		return metadata.ErrKeyExists
	} else if !errors.Is(err, metadata.ErrUserNotFound) {
		return err
	}
	if c.actions.HasAny(policy.ManageAccess) {
		return nil
	}
	keys, err := c.keysByUser(ctx)
	if len(keys[spec.User]) >= admin.MaxOwnKeys {
		return refuse(keyNotAllowed, "You have reached the limit of %d access keys. Remove one first.", admin.MaxOwnKeys)
	}
	return err
}

func (c *call) updateKey(ctx context.Context) (any, error) {
	var q struct {
		Policy      json.RawMessage `json:"newPolicy"`
		SecretKey   string          `json:"newSecretKey"`
		Status      string          `json:"newStatus"`
		Name        string          `json:"newName"`
		Description string          `json:"newDescription"`
		Expiration  *time.Time      `json:"newExpiration"`
	}
	if err := c.decode(&q); err != nil {
		return nil, err
	}
	was, err := c.serviceAccount(ctx)
	if err != nil {
		return nil, err
	}
	c.note("id", was.ID)
	k := was
	var errStatus, errScope, errExpiry, errLabel error
	if q.Status != "" {
		k.Disabled, errStatus = parseStatus(q.Status)
		c.note("status", statusOf(k.Disabled))
	}
	if !isAbsent(q.Policy) {
		if k.Scope, errScope = c.scope(ctx, k.User, q.Policy); k.Scope == nil {
			c.note("scope", "none")
		}
	}
	if q.Expiration != nil {
		k.Expires, errExpiry = c.expiry(*q.Expiration)
	}
	if name, description := splitLabel(k.Description); q.Name+q.Description != "" {
		k.Description, errLabel = joinLabel(cmp.Or(q.Name, name), cmp.Or(q.Description, description))
	}
	invalid := iam.KeySpec{Scope: k.Scope, Expires: k.Expires, Description: k.Description}.Validate(false)
	if err := cmp.Or(errStatus, errScope, errExpiry, errLabel, invalid); err != nil {
		return nil, err
	}
	if q.SecretKey != "" {
		built, _, err := c.buildKey(iam.KeySpec{User: k.User, ID: k.ID, Secret: q.SecretKey})
		if err != nil {
			return nil, err
		}
		k.Sealed = built.Sealed
		c.note("secret", "changed")
	}
	if err := c.keepRootAccess(ctx, was, k); err != nil {
		return nil, err
	}
	return nil, c.IAM.Registry.ChangeKey(ctx, was, k)
}

// keepRootAccess refuses to disable or limit a key of root while the root key in the settings is
// disabled, because it might be the last one that lets root in.
func (c *call) keepRootAccess(ctx context.Context, was, k metadata.AccessKey) error {
	unlimited := func(k metadata.AccessKey) bool { return !k.Disabled && len(k.Scope) == 0 && k.Expires.IsZero() }
	if k.User != iam.Root || !unlimited(was) || unlimited(k) {
		return nil
	}
	_, err := c.IAM.KeyPrincipal(ctx, c.IAM.RootKeyID, iam.Linearizable)
	if iam.Inactive(err) {
		return refuse(keyNotAllowed, "The root key in the settings is disabled, so root may depend on this key. Use partctl key.")
	}
	if errors.Is(err, iam.ErrImplicitKey) { // it still works on the server
		return nil
	}
	return err
}

func (c *call) deleteKey(ctx context.Context) (any, error) {
	k, err := c.serviceAccount(ctx)
	if err != nil {
		return nil, err
	}
	c.note("id", k.ID)
	return nil, c.IAM.DeleteKey(ctx, k.ID)
}
