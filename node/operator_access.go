package node

import (
	"context"
	"crypto/rand"
	"encoding/base32"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/sealing"
)

// Users implements admin.Service.
func (o operator) Users(ctx context.Context) (list []admin.User, err error) {
	users, err := o.registry.Users(ctx)
	for _, u := range users {
		if u.ID != rootOwner {
			list = append(list, admin.User{ID: u.ID, Name: u.Name, Created: u.Created})
		}
	}
	return list, err
}

// CreateUser implements admin.Service.
func (o operator) CreateUser(ctx context.Context, id, name string) (admin.User, error) {
	switch {
	case id == rootOwner:
		return admin.User{}, metadata.ErrUserExists
	case id == "":
		id = "usr-" + randomHex(8)
	case !strings.HasPrefix(id, "usr-") || strings.ContainsFunc(id, func(r rune) bool { return r <= ' ' || r > '~' }):
		return admin.User{}, fmt.Errorf("%w: a user ID begins with usr- and has no blanks", admin.ErrInvalid)
	}
	u := metadata.User{ID: id, Name: name, Created: time.Now()}
	return admin.User{ID: u.ID, Name: u.Name, Created: u.Created}, o.registry.CreateUser(ctx, u)
}

// DeleteUser implements admin.Service.
func (o operator) DeleteUser(ctx context.Context, id string) error {
	if id == rootOwner {
		return fmt.Errorf("%w: the root user cannot be deleted", admin.ErrRefused)
	}
	return o.registry.DeleteUser(ctx, id)
}

// Keys implements admin.Service.
func (o operator) Keys(ctx context.Context) (list []admin.Key, err error) {
	keys, err := o.allKeys(ctx)
	for _, k := range keys {
		list = append(list, o.describeKey(k))
	}
	return list, err
}

func (o operator) describeKey(k metadata.AccessKey) admin.Key {
	if k.Configured() {
		return admin.Key{ID: k.ID, User: k.User, Disabled: k.Disabled, Configured: true}
	}
	return admin.Key{ID: k.ID, User: k.User, Disabled: k.Disabled, Created: k.Created, Stale: !o.ring.SealedByFirst(k.Sealed)}
}

// CreateKey implements admin.Service.
func (o operator) CreateKey(ctx context.Context, user string) (admin.NewKey, error) {
	id, secret := "PS"+base32.StdEncoding.EncodeToString(randomBytes(12))[:18], base64.RawURLEncoding.EncodeToString(randomBytes(30))
	sealed, err := o.ring.Seal(id, secret)
	if errors.Is(err, sealing.ErrNoKey) {
		err = fmt.Errorf("%w: this node has no sealing_keys", admin.ErrRefused)
	}
	if err == nil && user == rootOwner {
		err = o.registerRoot(ctx)
	}
	if err != nil {
		return admin.NewKey{}, err
	}
	k := metadata.AccessKey{ID: id, User: user, Created: time.Now(), Sealed: sealed}
	if err := o.registry.CreateKey(ctx, k); err != nil {
		return admin.NewKey{}, err
	}
	return admin.NewKey{Key: o.describeKey(k), Secret: secret}, nil
}

// SetKey implements admin.Service.
func (o operator) SetKey(ctx context.Context, id string, disabled bool) error {
	key, err := o.findKey(ctx, id, disabled)
	if err == nil && disabled && id == o.cfg.AccessKeyID {
		err = o.registry.Require(metadata.Version5) // earlier programs would go on taking it
	}
	if err != nil {
		return err
	}
	if key.Configured() {
		return o.setConfiguredKey(ctx, id, disabled)
	}
	return o.changeKey(ctx, id, func(k *metadata.AccessKey) error {
		k.Disabled = disabled
		return nil
	})
}

// changeKey changes a key, however often somebody else changes it meanwhile.
func (o operator) changeKey(ctx context.Context, id string, change func(*metadata.AccessKey) error) error {
	for {
		keys, err := o.registry.Keys(ctx)
		if err != nil {
			return err
		}
		err = metadata.ErrKeyNotFound
		for _, was := range keys {
			if was.ID != id {
				continue
			}
			k := was
			if err := change(&k); err != nil {
				return err
			}
			err = o.registry.ChangeKey(ctx, was, k)
		}
		if !errors.Is(err, metadata.ErrKeyChanged) {
			return err
		}
	}
}

// DeleteKey implements admin.Service.
func (o operator) DeleteKey(ctx context.Context, id string) error {
	key, err := o.findKey(ctx, id, true)
	if err != nil {
		return err
	}
	if key.Configured() || id == o.cfg.AccessKeyID {
		return fmt.Errorf("%w: %s is a key of the settings, so it can only be disabled", admin.ErrRefused, id)
	}
	return o.registry.DeleteKey(ctx, id)
}

// ResealKeys implements admin.Service.
func (o operator) ResealKeys(ctx context.Context) (n int, err error) {
	keys, err := o.registry.Keys(ctx)
	if err != nil {
		return 0, err
	}
	for _, k := range keys {
		if k.Configured() || o.ring.SealedByFirst(k.Sealed) {
			continue
		}
		err := o.changeKey(ctx, k.ID, func(k *metadata.AccessKey) error {
			secret, err := o.ring.Open(k.ID, k.Sealed)
			if err == nil {
				k.Sealed, err = o.ring.Seal(k.ID, secret)
			}
			return err
		})
		if errors.Is(err, metadata.ErrKeyNotFound) {
			continue // deleted meanwhile
		}
		if errors.Is(err, sealing.ErrNoKey) {
			err = fmt.Errorf("%w: %w", admin.ErrRefused, err)
		}
		if err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return b
}

func randomHex(n int) string { return hex.EncodeToString(randomBytes(n)) }
