package manage

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/iam"
)

// Users implements admin.Service.
func (o *Operator) Users(ctx context.Context) (list []admin.User, err error) {
	users, err := o.IAM.Users(ctx)
	return describeAll(users, describeUser), err
}

func describeUser(u metadata.User) admin.User {
	return admin.User{ID: u.ID, Name: u.Name, Created: u.Created, Restricted: u.Restricted, Disabled: u.Disabled}
}

// CreateUser implements admin.Service.
func (o *Operator) CreateUser(ctx context.Context, id, name string) (admin.User, error) {
	u, err := o.IAM.CreateUser(ctx, id, name)
	return describeUser(u), fromIAM(err)
}

// DeleteUser implements admin.Service.
func (o *Operator) DeleteUser(ctx context.Context, id string) error {
	return fromIAM(o.IAM.DeleteUser(ctx, id))
}

// Keys implements admin.Service.
func (o *Operator) Keys(ctx context.Context) (list []admin.Key, err error) {
	keys, err := o.IAM.Keys(ctx)
	return describeAll(keys, o.describeKey), err
}

func (o *Operator) describeKey(k metadata.AccessKey) admin.Key {
	if k.Configured() {
		return admin.Key{ID: k.ID, User: k.User, Disabled: k.Disabled, Configured: true}
	}
	now, err := o.IAM.Now()
	return admin.Key{
		ID: k.ID, User: k.User, Disabled: k.Disabled, Created: k.Created, Stale: !o.Ring.SealedByFirst(k.Sealed),
		Scope: admin.Document(k.Scope), BucketScope: summarizeScope(k.Scope), Description: k.Description,
		Expires: k.Expires, Expired: err == nil && !k.Expires.IsZero() && !now.Before(k.Expires),
	}
}

// CreateKey implements admin.Service.
func (o *Operator) CreateKey(ctx context.Context, user string) (admin.NewKey, error) {
	k, secret, err := o.IAM.CreateKey(ctx, user)
	if err != nil {
		return admin.NewKey{}, fromIAM(err)
	}
	return admin.NewKey{Key: o.describeKey(k), Secret: secret}, nil
}

// SetKey implements admin.Service.
func (o *Operator) SetKey(ctx context.Context, id string, disabled bool) error {
	return fromIAM(o.IAM.SetKey(ctx, id, disabled))
}

// DeleteKey implements admin.Service.
func (o *Operator) DeleteKey(ctx context.Context, id string) error {
	return fromIAM(o.IAM.DeleteKey(ctx, id))
}

// ResealKeys implements admin.Service.
func (o *Operator) ResealKeys(ctx context.Context) (int, error) {
	n, err := o.IAM.ResealKeys(ctx)
	return n, fromIAM(err)
}

// fromIAM converts an error of package iam to the error of the admin API.
func fromIAM(err error) error {
	switch {
	case errors.As(err, new(iam.RefusedError)):
		return fmt.Errorf("%w: %w", admin.ErrRefused, err)
	case errors.As(err, new(iam.InvalidError)):
		return fmt.Errorf("%w: %w", admin.ErrInvalid, err)
	}
	return err
}
