package objects

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Setting is the name of a configuration document of a bucket, such as its policy. The registry stores the
// document, and the client APIs interpret it.
type Setting string

// The settings of a bucket.
const (
	SettingACL          Setting = "acl"
	SettingCORS         Setting = "cors"
	SettingPolicy       Setting = "policy"
	SettingLifecycle    Setting = "lifecycle"
	SettingNotification Setting = "notification"
	SettingMirror       Setting = "mirror"
	SettingLogging      Setting = "logging"
	SettingReplication  Setting = "replication"
	SettingVersioning   Setting = "versioning"
	SettingPublicAccess Setting = "publicAccess"
	SettingTags         Setting = "tags"
	SettingEncryption   Setting = "encryption" // exists if new objects in the bucket are encrypted by default
	SettingOwnership    Setting = "ownership"  // see Ownership
	SettingWebsite      Setting = "website"    // since cluster version 8

	SettingBlockedEncryption Setting = "blockedEncryption" // the encryption types that uploads may not use; since cluster version 9
)

// LaterForm is a format marker: it is the first byte of a setting's document if the document uses a format that
// cluster version 2 added. While the cluster version is below 2, the registry refuses to store such a document,
// because older binaries would misread it as one of the formats that they know.
const LaterForm = 2

// PolicyForm is the first byte of an S3 bucket policy in the format that cluster version 7 added. In that format,
// a policy can apply to every S3 action.
const PolicyForm = 7

// Limits of one document, in bytes.
const (
	MaxSettingSize = 128 << 10
	MaxRulesSize   = 1 << 20 // of lifecycle, notification and replication rules, from cluster version 12 on
)

// MaxSize returns the limit that the client APIs apply to the setting's document.
func (s Setting) MaxSize() int {
	if s == SettingLifecycle || s == SettingNotification || s == SettingReplication {
		return MaxRulesSize
	}
	return MaxSettingSize
}

func settingsPrefix(bucket string) []byte {
	return append(txn.RowKey(txn.RowSetting, []byte(bucket)), 0)
}
func SettingKey(bucket string, s Setting) []byte {
	return append(settingsPrefix(bucket), s...)
}

func CodeSetting(document *[]byte) func(*codec.Coder) {
	return func(c *codec.Coder) {
		if c.Bytes(document, MaxRulesSize); len(*document) > MaxSettingSize {
			txn.Needs(c, txn.Version12)
		}
	}
}

func (m *Machine) PutSetting(bucket string, s Setting, document []byte) error {
	if len(document) == 0 {
		return m.Delete(SettingKey(bucket, s))
	}
	return m.Put(SettingKey(bucket, s), CodeSetting(&document))
}

// ForgetSettings deletes the settings and domain bindings of a bucket that is being deleted.
func (m *Machine) ForgetSettings(bucket string) error {
	var keys [][]byte
	err := txn.Scan(m.Batch, settingsPrefix(bucket), func(k, _ []byte) error {
		keys = append(keys, append([]byte(nil), k...))
		return nil
	})
	domains, err2 := domainsOf(m.Batch, bucket)
	for _, d := range domains {
		keys = append(keys, DomainKey(d.Name))
	}
	err = errors.Join(err, err2)
	for _, key := range keys {
		err = errors.Join(err, m.Delete(key))
	}
	return err
}

// Setting returns a setting of a bucket, or nil if it is not set.
func (r *Catalog) Setting(ctx context.Context, bucket string, s Setting) (document []byte, err error) {
	err = r.readBucketRow(ctx, bucket, SettingKey(bucket, s), CodeSetting(&document))
	return document, err
}

// Encrypts reports whether a bucket has a DefaultEncryption.
func (r *Catalog) Encrypts(ctx context.Context, bucket string) (encrypts bool, err error) {
	mode, err := r.DefaultEncryption(ctx, bucket)
	return mode.Encrypts(), err
}

// DefaultEncryption returns the encryption of new objects in a bucket that request none. It returns the zero value
// if the bucket does not exist. The result may be out of date by up to one second (metadata.PermissionsAge).
func (r *Catalog) DefaultEncryption(ctx context.Context, bucket string) (sse.Mode, error) {
	return defaultEncryption.Run(ctx, r.db, &r.encryption, bucket, txn.ReadRecent)
}

var defaultEncryption = txn.CachedQuery[sse.Mode]{Table: txn.BucketTable, Absent: nil, Load: func(rows pebble.Reader, bucket string) (sse.Mode, int, error) {
	var document []byte
	_, err := txn.GetRow(rows, SettingKey(bucket, SettingEncryption), CodeSetting(&document))
	return ReadEncryption(document), len(document), err
}}

// ReadEncryption decodes the document of SettingEncryption, which may be empty.
func ReadEncryption(document []byte) sse.Mode {
	if len(document) == 0 {
		return sse.Mode{}
	}
	return sse.OfBucket(document[1:]) // after LaterForm
}

// NeedsForSetting declares the cluster version without which a node would not enforce a setting.
func NeedsForSetting(c *codec.Coder, s Setting, document []byte) {
	if s == SettingBlockedEncryption && len(document) > 0 || s == SettingEncryption && ReadEncryption(document).IsKMS() {
		txn.Needs(c, txn.Version9)
	}
}

// BucketsWith returns the document of the setting s for every bucket that has it, by bucket name.
func (r *Catalog) BucketsWith(ctx context.Context, s Setting) (documents map[string][]byte, err error) {
	documents = map[string][]byte{}
	err = r.db.Read(ctx, func(rows pebble.Reader) error { return collectSetting(rows, s, documents) })
	return documents, err
}

// BucketNamesWith returns the sorted names of the buckets that have the setting s.
func (r *Catalog) BucketNamesWith(ctx context.Context, s Setting) (names []string, err error) {
	err = r.db.Read(ctx, func(rows pebble.Reader) error {
		return txn.Scan(rows, []byte{txn.RowSetting}, func(k, _ []byte) error {
			if bucket, name, _ := strings.Cut(string(k[1:]), "\x00"); Setting(name) == s {
				names = append(names, bucket)
			}
			return nil
		})
	})
	return names, err
}

// LocalBucketsWith is like BucketsWith, but reads this node's rows, which may lag. It never waits.
func (r *Catalog) LocalBucketsWith(s Setting) (documents map[string][]byte, err error) {
	documents = map[string][]byte{}
	err = r.db.ReadLocal(func(rows pebble.Reader) error { return collectSetting(rows, s, documents) })
	return documents, err
}

func collectSetting(rows pebble.Reader, s Setting, documents map[string][]byte) error {
	return txn.Scan(rows, []byte{txn.RowSetting}, func(k, v []byte) error {
		bucket, name, _ := strings.Cut(string(k[1:]), "\x00")
		if Setting(name) != s {
			return nil
		}
		var document []byte
		err := codec.Decode(v, CodeSetting(&document))
		documents[bucket] = document
		return err
	})
}

// BucketPermissions is a bucket with the settings that are needed to authorize and serve a request. A setting that is
// not set is nil.
type BucketPermissions struct {
	Bucket
	ACL, Policy []byte
	// Public is the Block Public Access setting. It is loaded only if the bucket has an ACL or a policy, or if
	// Ownership enables ACLs.
	Public []byte
	CORS   []byte // the cross-origin rules for browsers
	// Lifecycle has the rules, so that a response can say when an object expires. Each request holds them, so large ones
	// are left out, and LargeLifecycle has their SHA-256 instead.
	Lifecycle      []byte
	LargeLifecycle [sha256.Size]byte
	Ownership      Ownership
	Mirror         []byte // the external site from which objects that the bucket lacks are fetched
	Logging        []byte // where requests are logged
	Website        []byte // the configuration for serving the bucket as a static website
}

// BucketPermissions returns a bucket and its settings. They may be out of date by up to one second
// (metadata.PermissionsAge), but ErrBucketNotFound is confirmed with a linearizable read. The byte slices in the result
// are shared with other callers and must not be modified.
//
// BucketPermissions also pins the bucket, which means that it records the bucket's owner and creation time in ctx. If
// the bucket is then deleted and another is created with its name, later calls with ctx fail; see txn.PinBuckets.
func (r *Catalog) BucketPermissions(ctx context.Context, name string) (BucketPermissions, error) {
	generation := r.db.Replica.Generations().Of(txn.BucketTable)
	b, err := BucketPermissionsQuery.Run(ctx, r.db, &r.permissions, name, txn.ReadRecent)
	// Pin fails if ctx has already pinned a different bucket with this name. This node's copy may just be stale,
	// so try again with a linearizable read.
	if err == nil && txn.Pin(ctx, b.identity(), generation) != nil {
		if b, err = BucketPermissionsQuery.Run(ctx, r.db, &r.permissions, name, txn.ReadCurrent); err == nil {
			err = txn.Pin(ctx, b.identity(), generation)
		}
	}
	if err != nil {
		return BucketPermissions{}, err
	}
	return *b, nil
}

// LocalBucketPermissions is like BucketPermissions, but reads this node's copy however old it is, and does not pin the
// bucket. It never waits.
func (r *Catalog) LocalBucketPermissions(name string) (*BucketPermissions, error) {
	return BucketPermissionsQuery.Local(r.db, &r.permissions, name)
}

// maxHeldLifecycle is the size above which BucketPermissions leaves out the lifecycle rules.
const maxHeldLifecycle = 16 << 10

func (b *BucketPermissions) decodeLifecycle(c *codec.Coder) {
	if document := c.Take(c.Count(0, MaxRulesSize)); len(document) > maxHeldLifecycle {
		b.LargeLifecycle = sha256.Sum256(document)
	} else {
		b.Lifecycle = bytes.Clone(document)
	}
}

// HasLifecycle reports whether document is the bucket's lifecycle setting.
func (b *BucketPermissions) HasLifecycle(document []byte) bool {
	if b.LargeLifecycle != [sha256.Size]byte{} {
		return sha256.Sum256(document) == b.LargeLifecycle
	}
	return bytes.Equal(b.Lifecycle, document)
}

var BucketPermissionsQuery = txn.CachedQuery[*BucketPermissions]{Table: txn.BucketTable, Absent: txn.ErrBucketNotFound, Load: loadBucketPermissions}

func loadBucketPermissions(rows pebble.Reader, name string) (*BucketPermissions, int, error) {
	b := &BucketPermissions{}
	if err := txn.Find(rows, txn.BucketKey(name), b.Bucket.Code, txn.ErrBucketNotFound); err != nil {
		return nil, 0, err
	}
	_, err := txn.GetRow(rows, SettingKey(name, SettingACL), CodeSetting(&b.ACL))
	_, err2 := txn.GetRow(rows, SettingKey(name, SettingPolicy), CodeSetting(&b.Policy))
	_, err3 := txn.GetRow(rows, SettingKey(name, SettingCORS), CodeSetting(&b.CORS))
	_, err4 := txn.GetRow(rows, SettingKey(name, SettingLifecycle), b.decodeLifecycle)
	var ownership []byte
	_, err5 := txn.GetRow(rows, SettingKey(name, SettingOwnership), CodeSetting(&ownership))
	b.Ownership = ReadOwnership(ownership)
	_, err6 := txn.GetRow(rows, SettingKey(name, SettingMirror), CodeSetting(&b.Mirror))
	_, err7 := txn.GetRow(rows, SettingKey(name, SettingLogging), CodeSetting(&b.Logging))
	_, err8 := txn.GetRow(rows, SettingKey(name, SettingWebsite), CodeSetting(&b.Website))
	if err = errors.Join(err, err2, err3, err4, err5, err6, err7, err8); err == nil && (b.ACL != nil || b.Policy != nil || b.Ownership.EnablesACLs()) {
		_, err = txn.GetRow(rows, SettingKey(name, SettingPublicAccess), CodeSetting(&b.Public))
	}
	return b, len(b.ACL) + len(b.Policy) + len(b.Public) + len(b.CORS) + len(b.Lifecycle) + len(b.Mirror) + len(b.Logging) + len(b.Website), err
}
