package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// The root user has one access key in the settings, and may have more in the registry. The
// registry can disable the configured key, so that it is replaced without a restart.

// rootOwner is the ID of the root user.
const rootOwner = "usr-root"

// registerRoot makes the row of the root user, which the rows of its keys need.
func (n *Node) registerRoot(ctx context.Context) error {
	err := n.registry.CreateUser(ctx, metadata.User{ID: rootOwner, Name: "root", Created: time.Now()})
	if errors.Is(err, metadata.ErrUserExists) {
		return nil
	}
	return err
}

// allKeys returns the access keys of the registry, and the one of this node's settings.
func (n *Node) allKeys(ctx context.Context) ([]metadata.AccessKey, error) {
	keys, err := n.registry.Keys(ctx)
	if err == nil && !slices.ContainsFunc(keys, func(k metadata.AccessKey) bool { return k.ID == n.cfg.AccessKeyID }) {
		keys = append(keys, metadata.AccessKey{ID: n.cfg.AccessKeyID, User: rootOwner})
	}
	return keys, err
}

// findKey returns an access key. If the key is about to end, it must not be the last one
// that lets the root user in. Two operators at once can still end the last two; the
// operator API takes no access key, so they can make another.
func (n *Node) findKey(ctx context.Context, id string, ends bool) (metadata.AccessKey, error) {
	keys, err := n.allKeys(ctx)
	if err != nil {
		return metadata.AccessKey{}, err
	}
	i := slices.IndexFunc(keys, func(k metadata.AccessKey) bool { return k.ID == id })
	if i < 0 {
		return metadata.AccessKey{}, metadata.ErrKeyNotFound
	}
	k := keys[i]
	if ends && n.admitsRoot(k) && !slices.ContainsFunc(slices.Delete(keys, i, i+1), n.admitsRoot) {
		err = fmt.Errorf("%w: %s is the last working key of %s; first make another with \"partctl key create %[3]s\"", admin.ErrRefused, id, rootOwner)
	}
	return k, err
}

// admitsRoot reports whether this node lets the root user in by a key.
func (n *Node) admitsRoot(k metadata.AccessKey) bool {
	if k.User != rootOwner || k.Disabled {
		return false
	}
	_, err := n.ring.Open(k.ID, k.Sealed)
	return err == nil || k.ID == n.cfg.AccessKeyID
}

// setConfiguredKey disables or enables a key whose secret the registry does not have.
func (n *Node) setConfiguredKey(ctx context.Context, id string, disabled bool) (err error) {
	if !disabled {
		err = n.registry.DeleteKey(ctx, id)
	} else if err = n.registerRoot(ctx); err == nil {
		err = n.registry.CreateKey(ctx, metadata.AccessKey{ID: id, User: rootOwner, Disabled: true, Created: time.Now()})
	}
	if errors.Is(err, metadata.ErrKeyNotFound) || errors.Is(err, metadata.ErrKeyExists) {
		return nil // it is so already
	}
	return err
}
