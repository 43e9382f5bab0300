package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/auth/transit"
)

var kmsAccess = []admin.KMSAccess{
	metadata.KMSListedUsers: admin.KMSListedUsers, metadata.KMSAllUsers: admin.KMSAllUsers, metadata.KMSPublic: admin.KMSPublic,
}

// ListKMSKeysEndpoint serves admin.ListKMSKeys.
func (o *Operator) ListKMSKeysEndpoint() admin.Binding {
	return admin.ListKMSKeys.Handle(func(ctx context.Context, _ admin.None) (list admin.KMSKeyList, err error) {
		keys, err := o.Registry.KMSKeys(ctx)
		if err != nil {
			return list, err
		}
		list.KeyService = o.KMS.HasService()
		list.Keys, err = o.describeKMSKeys(ctx, keys...)
		return list, err
	})
}

// ShowKMSKeyEndpoint serves admin.ShowKMSKey.
func (o *Operator) ShowKMSKeyEndpoint() admin.Binding {
	return admin.ShowKMSKey.Handle(func(ctx context.Context, name string) (admin.KMSKey, error) {
		key, err := o.Registry.KMSKey(ctx, name, metadata.ReadCurrent)
		if err != nil {
			return admin.KMSKey{}, fromKMS(name, err)
		}
		return o.describeKMSKey(ctx, *key)
	})
}

// CreateKMSKeyEndpoint serves admin.CreateKMSKey.
func (o *Operator) CreateKMSKeyEndpoint() admin.Binding {
	return admin.CreateKMSKey.Handle(func(ctx context.Context, r admin.KMSKeyRequest) (admin.KMSKey, error) {
		key, err := o.createKMSKey(ctx, r)
		if err != nil {
			return admin.KMSKey{}, fromKMS(r.Name, err)
		}
		admin.AuditDetail(ctx, "name", key.Name)
		admin.AuditDetail(ctx, "transit", key.Transit)
		admin.AuditDetail(ctx, "access", string(kmsAccess[key.Access]))
		admin.AuditDetail(ctx, "users", strings.Join(key.Users, ","))
		return o.describeKMSKey(ctx, key)
	})
}

func (o *Operator) createKMSKey(ctx context.Context, r admin.KMSKeyRequest) (key metadata.KMSKey, err error) {
	if err := sse.CheckKeyName(r.Name); err != nil {
		return key, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	key = metadata.KMSKey{Name: r.Name, Users: sortedSet(r.Users)}
	if err := setKMSAccess(&key, r.Access); err != nil {
		return key, err
	}
	// After this read, the node also knows the current cluster version.
	if _, err := o.Registry.KMSKey(ctx, r.Name, metadata.ReadCurrent); !errors.Is(err, metadata.ErrKMSKeyNotFound) {
		return key, cmp.Or(err, metadata.ErrKMSKeyExists)
	}
	if err := o.Registry.Require(metadata.Version9); err != nil {
		return key, err
	}
	if key, err = o.rotated(ctx, key, r.Transit); err != nil {
		return key, err
	}
	return key, o.Registry.CreateKMSKey(ctx, key)
}

// ChangeKMSKeyEndpoint serves admin.ChangeKMSKey. It never calls the key service, so it works during an outage.
func (o *Operator) ChangeKMSKeyEndpoint() admin.Binding {
	return admin.ChangeKMSKey.Handle(func(ctx context.Context, c admin.KMSKeyChange) (admin.KMSKey, error) {
		admin.AuditDetail(ctx, "name", c.Name)
		admin.AuditDetail(ctx, "access", string(c.Access))
		admin.AuditDetail(ctx, "grant", strings.Join(c.Grant, ","))
		admin.AuditDetail(ctx, "revoke", strings.Join(c.Revoke, ","))
		if c.Disabled != nil {
			admin.AuditDetail(ctx, "disabled", strconv.FormatBool(*c.Disabled))
		}
		return o.changeKMSKey(ctx, c.Name, func(key metadata.KMSKey) (metadata.KMSKey, error) {
			key.Disabled = *cmp.Or(c.Disabled, &key.Disabled)
			key.Users = slices.DeleteFunc(sortedSet(slices.Concat(key.Users, c.Grant)), func(id string) bool { return slices.Contains(c.Revoke, id) })
			err := setKMSAccess(&key, c.Access)
			return key, err
		})
	})
}

// RotateKMSKeyEndpoint serves admin.RotateKMSKey.
func (o *Operator) RotateKMSKeyEndpoint() admin.Binding {
	return admin.RotateKMSKey.Handle(func(ctx context.Context, r admin.KMSKeyRotation) (admin.KMSKey, error) {
		var wasLocal bool
		rotated, err := o.changeKMSKey(ctx, r.Name, func(key metadata.KMSKey) (metadata.KMSKey, error) {
			if len(key.Versions) >= metadata.MaxKMSKeyVersions {
				return key, fmt.Errorf("%w: KMS key %q has %d versions, which is the limit; create another key", admin.ErrRefused, key.Name, len(key.Versions))
			}
			wasLocal = key.Transit == ""
			return o.rotated(ctx, key, *cmp.Or(r.Transit, &key.Transit))
		})
		if wasLocal && rotated.Transit != "" {
			rotated.OldBackups = o.BackupsSince(ctx, rotated.Created)
		}
		admin.AuditDetail(ctx, "name", r.Name)
		admin.AuditDetail(ctx, "transit", cmp.Or(rotated.Transit, "none"))
		admin.AuditDetail(ctx, "versions", strconv.Itoa(rotated.Versions))
		return rotated, err
	})
}

// rotated is kms.Keys.Rotated for a transit key as an operator typed it.
func (o *Operator) rotated(ctx context.Context, key metadata.KMSKey, transitKey string) (metadata.KMSKey, error) {
	if transitKey == "" {
		if len(o.Ring) == 0 {
			return key, fmt.Errorf("%w: sealing_keys is not set on this node", admin.ErrRefused)
		}
		return o.KMS.Rotated(ctx, key, "")
	}
	parsed, err := transit.ParseKey(transitKey)
	if err != nil {
		return key, fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	if !o.KMS.HasService() {
		return key, fmt.Errorf("%w: vault_address is not set on node %s; set it on every node to keep keys in Vault or OpenBao", admin.ErrRefused, o.NodeName)
	}
	return o.KMS.Rotated(ctx, key, parsed.String())
}

// changeKMSKey replaces a key with the result of change, which must not modify the slices of its argument.
func (o *Operator) changeKMSKey(ctx context.Context, name string, change func(metadata.KMSKey) (metadata.KMSKey, error)) (admin.KMSKey, error) {
	var key metadata.KMSKey
	err := tick.RetryConflicts(ctx, metadata.ErrAccessChanged, func() error {
		was, err := o.Registry.KMSKey(ctx, name, metadata.ReadCurrent)
		if err != nil {
			return err
		}
		if key, err = change(*was); err != nil {
			return err
		}
		return o.Registry.ChangeKMSKey(ctx, *was, key)
	})
	if err != nil {
		return admin.KMSKey{}, fromKMS(name, err)
	}
	return o.describeKMSKey(ctx, key)
}

// ResealKMSKeys is ResealKeys for KMS keys. It also returns the names of those that it cannot decrypt.
func (o *Operator) ResealKMSKeys(ctx context.Context) (changed int, lost []string, err error) {
	err = tick.RetryConflicts(ctx, metadata.ErrAccessChanged, func() (err error) {
		var n int
		n, lost, err = o.KMS.Reseal(ctx)
		changed += n
		return err
	})
	if errors.Is(err, metadata.ErrAccessChanged) {
		err = fmt.Errorf("%w: the KMS keys keep changing; try again", admin.ErrRefused)
	}
	return changed, lost, err
}

func sortedSet(ids []string) []string { return slices.Compact(slices.Sorted(slices.Values(ids))) }

// setKMSAccess leaves the key unchanged if access is "".
func setKMSAccess(key *metadata.KMSKey, access admin.KMSAccess) error {
	if i := slices.Index(kmsAccess, access); i >= 0 {
		key.Access = metadata.KMSAccess(i)
	} else if access != "" {
		return fmt.Errorf("%w: access must be %s, %s or %s", admin.ErrInvalid, admin.KMSListedUsers, admin.KMSAllUsers, admin.KMSPublic)
	}
	return nil
}

func (o *Operator) describeKMSKey(ctx context.Context, key metadata.KMSKey) (admin.KMSKey, error) {
	described, err := o.describeKMSKeys(ctx, key)
	if err != nil {
		return admin.KMSKey{}, err
	}
	return described[0], nil
}

func (o *Operator) describeKMSKeys(ctx context.Context, keys ...metadata.KMSKey) ([]admin.KMSKey, error) {
	usedBy, err := o.kmsKeyUse(ctx)
	if err != nil {
		return nil, err
	}
	problems := map[string]string{}
	for _, p := range o.KMS.Problems() {
		problems[p.Key] = p.Err.Error()
	}
	stale := func(v metadata.KMSKeyVersion) bool { return !o.Ring.SealedByFirst(v.Sealed) }
	return describeAll(keys, func(k metadata.KMSKey) admin.KMSKey {
		described := admin.KMSKey{
			Name: k.Name, Disabled: k.Disabled, Access: kmsAccess[k.Access], Users: append([]string{}, k.Users...), Transit: k.Transit,
			Versions: len(k.Versions), Created: k.Versions[0].Created, Default: k.Name == o.KMS.DefaultKey(),
			UsedBy: append([]string{}, usedBy[k.Name]...), Stale: k.Transit == "" && slices.ContainsFunc(k.Versions, stale), Problem: problems[k.Name],
		}
		if n := len(k.Versions); n > 1 {
			described.Rotated = k.Versions[n-1].Created
		}
		return described
	}), nil
}

// kmsKeyUse returns, for each key, the sorted buckets whose default encryption uses it.
func (o *Operator) kmsKeyUse(ctx context.Context) (map[string][]string, error) {
	documents, err := o.Registry.BucketsWith(ctx, metadata.SettingEncryption)
	usedBy := map[string][]string{}
	for _, bucket := range slices.Sorted(maps.Keys(documents)) {
		if m := metadata.ReadEncryption(documents[bucket]); m.IsKMS() {
			name := cmp.Or(m.KeyName(), o.KMS.DefaultKey())
			usedBy[name] = append(usedBy[name], bucket)
		}
	}
	return usedBy, err
}

// fromKMS converts an error about a key to the error of the admin API.
func fromKMS(name string, err error) error {
	switch {
	case errors.Is(err, kms.ErrUnavailable):
		return fmt.Errorf("%w: %w", admin.ErrUnavailable, err)
	case errors.As(err, new(metadata.InvalidAccessError)):
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	case errors.Is(err, metadata.ErrKMSKeyNotFound), errors.Is(err, metadata.ErrKMSKeyExists):
		return fmt.Errorf(`%w: %.130q; see "partctl kms list"`, err, name)
	case errors.Is(err, metadata.ErrUserNotFound):
		return fmt.Errorf(`%w; see "partctl user list"`, err)
	case errors.Is(err, metadata.ErrAccessChanged):
		return fmt.Errorf("%w: KMS key %q keeps changing; try again", admin.ErrRefused, name)
	}
	return err
}
