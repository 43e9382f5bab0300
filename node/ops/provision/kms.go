package provision

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/transit"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

// KMS creates the secrets of KMS keys.
type KMS interface {
	// Rotated returns key with one more version, encrypted with transitKey, or with the key-encryption key if that is "".
	Rotated(ctx context.Context, key metadata.KMSKey, transitKey string) (metadata.KMSKey, error)
	// HasService reports whether the node is configured to use Vault or OpenBao.
	HasService() bool
	// DefaultKey returns the name of the key for requests that name none.
	DefaultKey() string
}

// ErrKeyService is the error of a Converge that went through the whole plan, but could not create a KMS key. The
// problems say why. A later call may succeed although the registry has not changed.
var ErrKeyService = errors.New("a KMS key could not be created")

// keyServiceTime limits how long one Converge waits for a key service that hangs, because it delays the node's start.
const keyServiceTime = 10 * time.Second

var kmsAccess = map[string]*metadata.KMSAccess{
	manifest.KMSListedUsers: new(metadata.KMSListedUsers), manifest.KMSAllUsers: new(metadata.KMSAllUsers), manifest.KMSPublic: new(metadata.KMSPublic),
}

func kmsKeyID(name string) metadata.ProvisionID {
	return metadata.ProvisionID{Kind: metadata.ProvisionKMSKey, Name: name}
}

// kmsKey compiles a key. merge leaves the versions of an existing key alone, and gives a new key none; see
// run.addVersion.
func (c *compiler) kmsKey(k manifest.KMSKey) (item, error) {
	it := item{Item: k.Item, id: kmsKeyID(k.Name)}
	if err := sse.CheckKeyName(k.Name); err != nil {
		return it, err
	}
	var transitKey string
	if k.Transit != nil && *k.Transit != "" {
		parsed, err := transit.ParseKey(*k.Transit)
		if err != nil {
			return it, fmt.Errorf("transit: %w", err)
		}
		transitKey = parsed.String()
	}
	var users []string
	if k.Users != nil {
		for _, user := range *k.Users {
			it.needs, users = append(it.needs, userID(user)), append(users, userID(user).Name)
		}
	}
	if users = slices.Compact(slices.Sorted(slices.Values(users))); len(users) > metadata.MaxKMSKeyUsers {
		return it, fmt.Errorf("users: the limit is %d", metadata.MaxKMSKeyUsers)
	}
	it.merge = func(e *edit) (metadata.ProvisionItem, error) {
		row, exists := current(e, e.id, metadata.KMSKey{Name: k.Name, Transit: transitKey})
		switch {
		case k.Transit != nil && row.Transit != transitKey:
			return nil, movedKey(row, transitKey)
		case !exists && transitKey != "" && e.kms != nil && !e.kms.HasService():
			return nil, errors.New("transit needs vault_address, which is not set on this node")
		}
		if k.Users != nil && e.differs("users", !slices.Equal(row.Users, users)) {
			row.Users = users
		}
		set(e, "access", &row.Access, kmsAccess[k.Access])
		if k.Disabled != nil && *k.Disabled {
			set(e, "disabled", &row.Disabled, k.Disabled)
		} else if row.Disabled {
			e.note = "stays disabled; to enable it, run partctl kms enable"
		}
		return &row, nil
	}
	return it, nil
}

func movedKey(key metadata.KMSKey, transitKey string) error {
	is, flag := "is not in Vault or OpenBao", "--local"
	if key.Transit != "" {
		is = fmt.Sprintf("is encrypted with the transit key %q", key.Transit)
	}
	if transitKey != "" {
		flag = fmt.Sprintf("--transit %q", transitKey)
	}
	return fmt.Errorf("the key %s, and provisioning does not move keys; to move it, run partctl kms rotate %q %s", is, key.Name, flag)
}

// addVersion gives a new key its first version.
func (r *run) addVersion(ctx context.Context, key *metadata.KMSKey) (err error) {
	if r.KMS == nil {
		return fmt.Errorf("%w: this node cannot create KMS keys", admin.ErrRefused)
	}
	if r.mode == byRevision {
		if r.keyDeadline.IsZero() {
			r.keyDeadline = time.Now().Add(keyServiceTime)
		}
		var cancel func()
		ctx, cancel = context.WithDeadline(ctx, r.keyDeadline)
		defer cancel()
	}
	if *key, err = r.KMS.Rotated(ctx, *key, key.Transit); err != nil {
		return fmt.Errorf("%w: %w", admin.ErrUnavailable, err)
	}
	return nil
}

// encryptionOf returns the default encryption that the document gives a bucket, or nil if it is left alone.
func encryptionOf(b manifest.Bucket) *sse.Mode {
	switch {
	case b.Encryption == nil:
		return nil
	case !*b.Encryption:
		return &sse.Mode{}
	case b.KMSKey != nil:
		return &sse.Mode{Algorithm: sse.KMS, KeyID: *b.KMSKey}
	}
	return &sse.Mode{Algorithm: sse.S3}
}

// kmsEncryption does not depend on its key. If the key cannot be created, a starting node still writes the setting,
// so that the bucket refuses uploads instead of storing them unencrypted.
func kmsEncryption(m sse.Mode) setting {
	var s setting
	if m.KeyID != "" {
		s.sees = []metadata.ProvisionID{kmsKeyID(m.KeyName())}
	}
	s.store = func(e *edit, row *metadata.BucketDocument) (err error) {
		if e.review.require(metadata.Version9) != nil {
			return errors.New("SSE-KMS needs a finished upgrade; see partctl upgrade status")
		}
		reviewKMSKey(e, m.KeyName(), row)
		if was := metadata.ReadEncryption(row.Document); !was.IsKMS() || was.KeyName() != m.KeyName() {
			row.Document, err = s3.StoredKMSEncryption(m.KeyID)
		}
		return err
	}
	return s
}

// reviewKMSKey reports a key that does not exist.
func reviewKMSKey(e *edit, name string, row *metadata.BucketDocument) {
	_, exists := current(e, kmsKeyID(name), metadata.KMSKey{})
	bucket := manifest.Item{Name: row.Bucket, Line: e.line}
	switch {
	case exists, name == "", name == sse.DefaultKey, e.kms != nil && name == e.kms.DefaultKey(): // created when first used
	case e.review.registry == nil:
		e.review.warn("bucket", bucket, fmt.Sprintf("the KMS key %q is not listed under kms_keys; check its name", name))
	default:
		e.hazard = fmt.Errorf("KMS key %q does not exist, and the bucket refuses uploads without it; see kms_keys and partctl kms list", name)
	}
}

// ExternalKMSKeys returns the names of the keys that a document, which may be nil, puts in the key service.
func ExternalKMSKeys(d *manifest.Document) (names []string) {
	for i := 0; d != nil && i < len(d.KMSKeys); i++ {
		if k := d.KMSKeys[i]; k.Transit != nil && *k.Transit != "" {
			names = append(names, k.Name)
		}
	}
	return names
}
