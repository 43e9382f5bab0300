package manage

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// accessEndpoints binds the routes for users and access keys.
func (o *Operator) accessEndpoints() []admin.Binding {
	return []admin.Binding{
		admin.ListUsers.Handle(o.serveUsers),
		admin.ShowUser.Handle(o.serveUser),
		admin.CreateUser.Handle(func(ctx context.Context, q admin.UserQuery) (admin.User, error) {
			return o.CreateUser(ctx, q.ID, q.Name)
		}),
		admin.AddUser.Handle(o.serveAddUser),
		admin.SetUser.HandleChange(func(ctx context.Context, q admin.DisableQuery) error { return o.SetUser(ctx, q.ID, q.Disabled) }),
		admin.RevokeSessions.HandleChange(o.RevokeSessions),
		admin.DeleteUser.HandleChange(o.DeleteUser),

		admin.ListKeys.Handle(o.serveKeys),
		admin.CreateKey.Handle(o.CreateKey),
		admin.AddKey.Handle(o.serveAddKey),
		admin.SetKey.HandleChange(o.serveSetKey),
		admin.DeleteKey.HandleChange(o.serveDeleteKey),
		admin.ResealKeys.Handle(o.serveResealKeys),
		admin.ResealDataKeys.Handle(o.serveResealDataKeys),
	}
}

func (o *Operator) serveUsers(ctx context.Context, _ admin.None) (admin.UserList, error) {
	users, err := o.Users(ctx)
	return admin.UserList{Users: users}, err
}

func (o *Operator) serveKeys(ctx context.Context, _ admin.None) (admin.KeyList, error) {
	keys, err := o.visibleKeys(ctx)
	l := admin.KeyList{Keys: []admin.Key{}}
	for _, k := range keys {
		if k.Configured {
			l.Configured = append(l.Configured, k)
		} else {
			l.Keys = append(l.Keys, k)
		}
	}
	return l, err
}

func (o *Operator) serveSetKey(ctx context.Context, q admin.DisableQuery) error {
	if err := o.checkKeyVisible(ctx, q.ID); err != nil {
		return err
	}
	return o.SetKey(ctx, q.ID, q.Disabled)
}

func (o *Operator) serveDeleteKey(ctx context.Context, id string) error {
	if err := o.checkKeyVisible(ctx, id); err != nil {
		return err
	}
	return o.DeleteKey(ctx, id)
}

func (o *Operator) serveResealKeys(ctx context.Context, _ admin.None) (admin.Resealed, error) {
	n, err := o.ResealKeys(ctx)
	done := admin.Resealed{Keys: n}
	if err == nil {
		done.Targets, err = o.ResealTargets(ctx)
	}
	if err == nil {
		var lost []string
		done.KMSKeys, lost, err = o.ResealKMSKeys(ctx)
		done.LostKMSKeys = len(lost)
		admin.AuditDetail(ctx, "lost_kms_keys", strings.Join(lost, ","))
	}
	return done, err
}

func (o *Operator) serveResealDataKeys(ctx context.Context, cursor string) (admin.ResealedData, error) {
	after, err := hex.DecodeString(cursor)
	if err != nil {
		return admin.ResealedData{}, fmt.Errorf("%w: after must be the position returned by the previous request", admin.ErrInvalid)
	}
	return o.ResealDataKeys(ctx, after)
}

// visibleKeys lists the keys that the actor may see and change.
func (o *Operator) visibleKeys(ctx context.Context) ([]admin.Key, error) {
	actor := admin.ActorOf(ctx).User
	if !actor.OwnKeysOnly {
		return o.Keys(ctx)
	}
	u, err := o.IAM.User(ctx, actor.ID)
	if err != nil {
		return nil, FromIAM(err)
	}
	keys, err := o.IAM.KeysOf(ctx, u.ID)
	return describeAll(keys, func(k metadata.AccessKey) admin.Key { return o.describeKey(k, u.Disabled) }), err
}

// checkKeyVisible gives the same error for another user's key as for one that does not exist.
func (o *Operator) checkKeyVisible(ctx context.Context, id string) error {
	if !admin.ActorOf(ctx).User.OwnKeysOnly {
		return nil
	}
	keys, err := o.visibleKeys(ctx)
	if err == nil && !slices.ContainsFunc(keys, func(k admin.Key) bool { return k.ID == id }) {
		return metadata.ErrKeyNotFound
	}
	return err
}

// limitToOwnKeys makes the actor the owner of a new key, if it manages only its own keys. The
// default owner would be that of the key's bucket.
func (o *Operator) limitToOwnKeys(ctx context.Context, k *admin.KeyRequest) error {
	u := admin.ActorOf(ctx).User
	switch {
	case !u.OwnKeysOnly:
		return nil
	case k.User != "" && k.User != u.ID:
		return fmt.Errorf("%w: creating a key for another user needs the permission admin:ManageAccess", admin.ErrForbidden)
	case k.ID != "" || k.Secret != "":
		return fmt.Errorf("%w: importing a key needs the permission admin:ManageAccess", admin.ErrForbidden)
	}
	k.User = u.ID
	keys, err := o.visibleKeys(ctx)
	if err == nil && len(keys) >= admin.MaxOwnKeys {
		return fmt.Errorf("%w: you have %d access keys, and the limit is %d; delete one first", admin.ErrRefused, len(keys), admin.MaxOwnKeys)
	}
	return err
}

func (o *Operator) serveAddKey(ctx context.Context, k admin.KeyRequest) (admin.NewKey, error) {
	if err := o.limitToOwnKeys(ctx, &k); err != nil {
		return admin.NewKey{}, err
	}
	made, err := o.AddKey(ctx, k)
	admin.AuditDetail(ctx, "user", made.User)
	admin.AuditDetail(ctx, "bucket", made.Bucket)
	admin.AuditDetail(ctx, "prefix", made.Prefix)
	admin.AuditDetail(ctx, "access", string(made.Access))
	if made.BucketScopes != nil {
		for _, s := range *made.BucketScopes {
			admin.AuditDetail(ctx, string(s.Access), s.Bucket+"/"+s.Prefix)
		}
	}
	if made.Bucket == "" {
		admin.AuditDetail(ctx, "scope", made.Scope.Digest())
	}
	if !made.Expires.IsZero() {
		admin.AuditDetail(ctx, "expires", made.Expires.UTC().Format(time.RFC3339))
	}
	if k.Secret != "" {
		admin.AuditDetail(ctx, "imported", "true")
	}
	return made, err
}

func (o *Operator) serveAddUser(ctx context.Context, u admin.UserRequest) (admin.User, error) {
	made, err := o.AddUser(ctx, u)
	admin.AuditDetail(ctx, "name", u.Name)
	admin.AuditDetail(ctx, "restricted", strconv.FormatBool(made.Restricted))
	admin.AuditDetail(ctx, "policies", strings.Join(u.Policies, " "))
	admin.AuditDetail(ctx, "groups", strings.Join(u.Groups, " "))
	return made, err
}

func (o *Operator) serveUser(ctx context.Context, id string) (admin.UserDetails, error) {
	u, err := o.User(ctx, id)
	u.Groups = listGroups(u.Groups)
	return u, err
}
