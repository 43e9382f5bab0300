package access

import (
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// These are the limits on a KMSKey.
const (
	MaxKMSKeyUsers    = 1000
	MaxKMSKeyVersions = 1000
	maxKMSKeySealed   = 255                // bytes of one version's encrypted secret
	maxKMSKeyCursor   = 3 * txn.MaxKeySize // an escaped object key, with its bucket and change number
)

// KMSAccess says who may use a KMS key, besides the root user. The values are stored and must not change.
type KMSAccess uint8

// The values of KMSAccess.
const (
	KMSListedUsers KMSAccess = iota // the users in KMSKey.Users
	KMSAllUsers                     // every signed request
	KMSPublic                       // anonymous requests too
)

// KMSKey is a named key for SSE-KMS. It encrypts the data keys of objects and uploads, which reference it by name
// and version; see package sse. It needs cluster version 9.
type KMSKey struct {
	Name     string
	Disabled bool
	Access   KMSAccess
	Users    []string // user IDs; see Grants
	// Transit names the key in Vault or OpenBao that encrypts the versions' secrets. If it is empty, the nodes'
	// key-encryption keys do.
	Transit string
	// Versions is ordered by age. The last one encrypts, and all decrypt. A version is never removed.
	Versions []KMSKeyVersion
	Deletion KMSKeyDeletion
}

// KMSKeyVersion is the secret that a key got when it was created or rotated.
type KMSKeyVersion struct {
	ID      sse.VersionID
	Created time.Time
	Sealed  []byte // the encrypted secret
}

// KMSKeyDeletion is the progress of the scan that precedes the deletion of a key; see objects/kmskey.go. It is zero
// if no scan is under way.
type KMSKeyDeletion struct {
	Scan          layout.RequestID // random, so that a cancelled scan cannot continue in place of a later one
	Cursor        string           // where the scan continues
	AllowDataLoss bool             // only locked versions prevent the deletion
}

func (k *KMSKey) ItemID() (ItemKind, string) { return ItemKMSKey, k.Name }

func (k *KMSKey) Code(c *codec.Coder) {
	txn.Needs(c, txn.Version9)
	c.String(&k.Name, MaxAccessNameSize)
	c.Bool(&k.Disabled)
	codec.Uint(c, &k.Access, KMSPublic)
	CodeStrings(c, &k.Users, MaxKMSKeyUsers, txn.MaxNameSize)
	c.String(&k.Transit, txn.MaxNameSize)
	codec.List(c, &k.Versions, MaxKMSKeyVersions, func(v *KMSKeyVersion, c *codec.Coder) {
		c.Fixed(v.ID[:])
		c.Time(&v.Created)
		c.Bytes(&v.Sealed, maxKMSKeySealed)
	})
	c.Fixed(k.Deletion.Scan[:])
	c.String(&k.Deletion.Cursor, maxKMSKeyCursor)
	c.Bool(&k.Deletion.AllowDataLoss)
}

// Validate returns an InvalidAccessError if the registry cannot store the key.
func (k *KMSKey) Validate() error {
	switch err := sse.CheckKeyName(k.Name); {
	case err != nil:
		return invalid("%v", err)
	case len(k.Users) > MaxKMSKeyUsers:
		return invalid("a KMS key can be granted to at most %d users", MaxKMSKeyUsers)
	case slices.ContainsFunc(k.Users, func(id string) bool { return len(id) > txn.MaxNameSize }):
		return invalid("a user ID can have at most %d bytes", txn.MaxNameSize)
	case len(k.Transit) > txn.MaxNameSize:
		return invalid("the name of a transit key can have at most %d bytes", txn.MaxNameSize)
	case len(k.Versions) == 0 || len(k.Versions) > MaxKMSKeyVersions:
		return invalid("a KMS key must have 1 to %d versions", MaxKMSKeyVersions)
	case slices.ContainsFunc(k.Versions, func(v KMSKeyVersion) bool { return len(v.Sealed) == 0 || len(v.Sealed) > maxKMSKeySealed }):
		return invalid("the encrypted secret of a KMS key must have 1 to %d bytes", maxKMSKeySealed)
	}
	return nil
}

// check requires that the users exist, and that the key keeps every version that it had.
func (k *KMSKey) check(rows pebble.Reader, _ txn.Version) (txn.Result, error) {
	var old KMSKey
	if _, err := txn.GetRow(rows, ItemKey(k.ItemID()), old.Code); err != nil {
		return txn.Result{}, err
	}
	for i, v := range old.Versions {
		if i >= len(k.Versions) || k.Versions[i].ID != v.ID {
			return txn.Refuse(txn.ErrInvalid), nil
		}
	}
	return requireUsers(rows, k.Users)
}

// Grants reports whether a user may use the key. The user is "" for an anonymous request, and may be LimitedRoot.
func (k *KMSKey) Grants(user string) bool {
	return k.Access == KMSPublic || k.Access == KMSAllUsers && user != "" || grants(k.Users, user)
}

// Version returns the version with this ID, or nil.
func (k *KMSKey) Version(id sse.VersionID) *KMSKeyVersion {
	for i := len(k.Versions) - 1; i >= 0; i-- {
		if k.Versions[i].ID == id {
			return &k.Versions[i]
		}
	}
	return nil
}

// RevokeKMSKeys removes a deleted user from all KMS keys, so that a new user with the same ID does not inherit the
// grants.
func (m *Machine) RevokeKMSKeys(user string) error {
	keys, err := allKMSKeys(m.Batch)
	for _, k := range keys {
		if err == nil && slices.Contains(k.Users, user) {
			k.Users = slices.DeleteFunc(k.Users, func(id string) bool { return id == user })
			err = m.Put(ItemKey(k.ItemID()), k.Code)
		}
	}
	return err
}

func allKMSKeys(rows pebble.Reader) (all []KMSKey, err error) {
	err = eachItem(rows, func(k KMSKey) { all = append(all, k) })
	return all, err
}

// CreateKMSKey creates a key. Its users must exist.
func (r *Catalog) CreateKMSKey(ctx context.Context, k KMSKey) error { return r.createItem(ctx, &k) }

// ChangeKMSKey replaces a key with k. It returns ErrAccessChanged if the stored key differs from expected.
func (r *Catalog) ChangeKMSKey(ctx context.Context, expected, k KMSKey) error {
	return r.changeItem(ctx, &expected, &k)
}

// KMSKeys returns all keys, sorted by name.
func (r *Catalog) KMSKeys(ctx context.Context) ([]KMSKey, error) {
	return txn.Query(ctx, r.db, allKMSKeys)
}

// LocalKMSKeys is like KMSKeys, but reads this node's rows, which may lag. It never waits.
func (r *Catalog) LocalKMSKeys() (all []KMSKey, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		all, err = allKMSKeys(rows)
		return err
	})
	return all, err
}

// KMSKey returns a key, or ErrKMSKeyNotFound. The result is cached and shared, and must not be modified.
func (r *Catalog) KMSKey(ctx context.Context, name string, f txn.Freshness) (*KMSKey, error) {
	return kmsKey.Run(ctx, r.db, &r.kmsKeys, name, f)
}

// LocalKMSKey is like KMSKey, but reads this node's rows, which may lag. It never waits.
func (r *Catalog) LocalKMSKey(name string) (*KMSKey, error) {
	return kmsKey.Local(r.db, &r.kmsKeys, name)
}

var kmsKey = txn.CachedQuery[*KMSKey]{Table: txn.AccessTable, Absent: txn.ErrKMSKeyNotFound, Load: func(rows pebble.Reader, name string) (*KMSKey, int, error) {
	k := &KMSKey{}
	if err := txn.Find(rows, ItemKey(ItemKMSKey, name), k.Code, txn.ErrKMSKeyNotFound); err != nil {
		return nil, 0, err
	}
	encoded, err := codec.Encode(k.Code)
	return k, 2 * len(encoded), err
}}
