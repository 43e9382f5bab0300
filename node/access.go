package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/sealing"
)

// accessKeys finds access keys: the operator's, and those of the registry. It
// keeps nothing, so a key that is disabled counts no longer than the registry's
// rows may be old (metadata.RightsAge).
type accessKeys struct {
	rootID, rootSecret string
	registry           interface {
		Key(ctx context.Context, id string) (metadata.AccessKey, error)
		KeyDisabled(ctx context.Context, id string) (bool, error)
	}
	ring sealing.Ring
}

// Credential implements object.Keyring.
func (k accessKeys) Credential(ctx context.Context, id string) (c object.Credential, ok bool, err error) {
	if id == k.rootID {
		if disabled, err := k.registry.KeyDisabled(ctx, id); err != nil || disabled {
			return c, false, err
		}
		return object.Credential{ID: id, Secret: k.rootSecret, Owner: rootOwner}, true, nil
	}
	key, err := k.registry.Key(ctx, id)
	switch {
	case errors.Is(err, metadata.ErrKeyNotFound), err == nil && key.Disabled:
		return c, false, nil
	case err != nil:
		return c, false, err
	}
	secret, err := k.ring.Open(id, key.Sealed)
	if errors.Is(err, sealing.ErrNoKey) {
		// The key may well be good: it is this node that lacks something.
		err = fmt.Errorf("%w: %w", metadata.ErrUnavailable, err)
	}
	return object.Credential{ID: id, Secret: secret, Owner: key.User}, err == nil, err
}
