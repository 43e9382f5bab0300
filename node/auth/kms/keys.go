// Package kms encrypts data keys with the named keys of SSE-KMS. See DESIGN.md.
package kms

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/transit"
)

var (
	// ErrDenied reports that the user may not use the key of an existing object or upload.
	ErrDenied = errors.New("not allowed to use the KMS key")
	// ErrUnavailable reports that this node cannot decrypt a key now, because the key service fails or a
	// key-encryption key is missing. The wrapped cause is for operators, not for clients.
	ErrUnavailable = errors.New("KMS key is unavailable")
)

// Registry is the part of *metadata.Raft that this package uses.
type Registry interface {
	KMSKey(ctx context.Context, name string, f metadata.Freshness) (*metadata.KMSKey, error)
	KMSKeys(ctx context.Context) ([]metadata.KMSKey, error)
	LocalKMSKey(name string) (*metadata.KMSKey, error)
	LocalKMSKeys() ([]metadata.KMSKey, error)
	CreateKMSKey(ctx context.Context, k metadata.KMSKey) error
	ChangeKMSKey(ctx context.Context, expected, k metadata.KMSKey) error
	Require(v metadata.Version) error
}

// Config is what Keys needs.
type Config struct {
	Registry Registry
	Ring     sealing.Ring
	Transit  *transit.Client // nil if the node has no key service
	// MinIOKey is the name in MINIO_KMS_SECRET_KEY, or "". Clients that come from MinIO expect a key with this name
	// to exist, to be the default, and to be usable by anyone who may access the object.
	MinIOKey string
	// External names the keys that provisioning creates in the key service. A built-in key among them is never
	// created on first use, which would make it a local key.
	External []string
	Now      func() time.Time
	Logger   *slog.Logger
}

// Keys gives a node access to the named keys. It is safe for concurrent use.
type Keys struct {
	cfg      Config
	external externalSecrets

	tokenWarning atomic.Pointer[string]
	dataLoss     chan struct{} // see NoteDataLoss
}

// New returns the Keys of a node. Call Run to monitor the key service.
func New(cfg Config) *Keys {
	if sse.CheckKeyName(cfg.MinIOKey) != nil {
		cfg.MinIOKey = ""
	}
	return &Keys{
		cfg: cfg, dataLoss: make(chan struct{}, 1),
		external: externalSecrets{client: cfg.Transit, log: cfg.Logger, entries: map[sse.VersionID]*externalSecret{}},
	}
}

type userKey struct{}

// WithUser returns a context whose operations use keys as the given user; see metadata.KMSKey.Grants. Without it,
// they count as anonymous. Work that an operator has started uses metadata.RootUser.
func WithUser(ctx context.Context, user string) context.Context {
	return context.WithValue(ctx, userKey{}, user)
}

func userOf(ctx context.Context) string {
	user, _ := ctx.Value(userKey{}).(string)
	return user
}

// Resolve prepares the encryption of new data. It returns m with the default key if m names none, and an error if
// the user cannot use the key. A key that the user may not use gets the same error as one that does not exist.
func (k *Keys) Resolve(ctx context.Context, m sse.Mode) (sse.Mode, error) {
	m, _, err := k.resolve(ctx, m)
	return m, err
}

func (k *Keys) resolve(ctx context.Context, m sse.Mode) (sse.Mode, *metadata.KMSKey, error) {
	if err := k.cfg.Registry.Require(metadata.Version9); err != nil {
		return m, nil, err
	}
	if m.KeyID == "" {
		m.KeyID = k.DefaultKey()
	}
	key, err := k.cfg.Registry.KMSKey(ctx, m.KeyName(), metadata.ReadRecent)
	if errors.Is(err, metadata.ErrKMSKeyNotFound) {
		key, err = k.createBuiltin(ctx, m.KeyName())
	}
	if err == nil && usable(ctx, key) != nil { // the operator may just have granted or enabled the key
		key, err = k.cfg.Registry.KMSKey(ctx, key.Name, metadata.ReadCurrent)
	}
	if err == nil {
		err = usable(ctx, key)
	}
	if errors.Is(err, ErrDenied) {
		err = metadata.ErrKMSKeyNotFound
	}
	return m, key, err
}

// DefaultKey returns the name of the key for requests that name none.
func (k *Keys) DefaultKey() string {
	if k.cfg.MinIOKey != "" {
		return k.cfg.MinIOKey
	}
	return sse.DefaultKey
}

// builtin returns a key, without versions, if clients expect one with this name to exist.
func (k *Keys) builtin(name string) (key metadata.KMSKey, ok bool) {
	key = metadata.KMSKey{Name: name, Access: metadata.KMSAllUsers}
	if name == k.cfg.MinIOKey {
		key.Access = metadata.KMSPublic
	}
	return key, (name == k.cfg.MinIOKey || name == sse.DefaultKey) && !slices.Contains(k.cfg.External, name)
}

// createBuiltin creates a built-in key when it is first used. It returns ErrKMSKeyNotFound for any other name.
func (k *Keys) createBuiltin(ctx context.Context, name string) (*metadata.KMSKey, error) {
	key, ok := k.builtin(name)
	if !ok {
		return nil, metadata.ErrKMSKeyNotFound
	}
	key, err := k.Rotated(ctx, key, "")
	if err == nil {
		err = k.cfg.Registry.CreateKMSKey(ctx, key)
	}
	if err != nil && !errors.Is(err, metadata.ErrKMSKeyExists) {
		return nil, err
	}
	return k.cfg.Registry.KMSKey(ctx, name, metadata.ReadCurrent)
}

// usable checks the permission first, so that only a key's users learn that it is disabled.
func usable(ctx context.Context, key *metadata.KMSKey) error {
	switch {
	case !key.Grants(userOf(ctx)):
		return ErrDenied
	case key.Disabled:
		return metadata.ErrKMSKeyDisabled
	}
	return nil
}

// Visible reports whether the user may learn which key m has. It does not wait for the registry.
func (k *Keys) Visible(ctx context.Context, m sse.Mode) bool {
	if userOf(ctx) == metadata.RootUser {
		return true
	}
	key, err := k.cfg.Registry.LocalKMSKey(m.KeyName())
	return err == nil && key.Grants(userOf(ctx))
}

// Revoked returns an error if the key of m, which stored data has, is now disabled, deleted or not granted to the
// user. It does not wait for the registry, so a download survives the loss of the quorum.
func (k *Keys) Revoked(ctx context.Context, m sse.Mode) error {
	switch key, err := k.cfg.Registry.LocalKMSKey(m.KeyName()); {
	case err == nil:
		return usable(ctx, key)
	case errors.Is(err, metadata.ErrKMSKeyNotFound):
		return err
	}
	return nil // the registry cannot be read now, which ends no other download either
}

// Explain tells an operator why the user cannot use the key of m. It returns "" if the user can. It changes nothing.
func (k *Keys) Explain(ctx context.Context, m sse.Mode) string {
	m.KeyID = cmp.Or(m.KeyID, k.DefaultKey())
	name, err := m.KeyName(), k.Revoked(ctx, m)
	if key, ok := k.builtin(name); ok && errors.Is(err, metadata.ErrKMSKeyNotFound) {
		err = usable(ctx, &key)
	}
	switch {
	case err == nil:
		return ""
	case errors.Is(err, metadata.ErrKMSKeyDisabled):
		return fmt.Sprintf("the KMS key %q is disabled", name)
	case errors.Is(err, metadata.ErrKMSKeyNotFound):
		return fmt.Sprintf("the KMS key %q does not exist", name)
	case userOf(ctx) == "":
		return fmt.Sprintf("the KMS key %q is not public", name)
	case userOf(ctx) == metadata.LimitedRoot:
		return fmt.Sprintf("the KMS key %q is not granted to %s, which a limited key or session of root needs", name, metadata.RootUser)
	}
	return fmt.Sprintf("the KMS key %q is not granted to the user", name)
}

func unavailable(key *metadata.KMSKey, cause error) error {
	return fmt.Errorf("%w: %q: %w", ErrUnavailable, key.Name, cause)
}
