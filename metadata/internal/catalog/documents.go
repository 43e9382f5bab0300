package catalog

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Setting names a document that a bucket's owner keeps with the bucket. What
// is in it is the business of the layer above.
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
	SettingEncryption   Setting = "encryption" // there if whatever is written to the bucket is to be encrypted
	SettingOwnership    Setting = "ownership"  // see Ownership
)

// LaterForm begins a document of a form that came with Version2. Older programs take
// every document for one of theirs.
const LaterForm = 2

// PolicyForm begins an S3 bucket policy in the format that came with Version7, in which
// every S3 action counts.
const PolicyForm = 7

// MaxSettingSize bounds one document, in bytes.
const MaxSettingSize = 128 << 10

func settingsPrefix(bucket string) []byte { return append(rowKey(rowSetting, []byte(bucket)), 0) }
func settingKey(bucket string, s Setting) []byte {
	return append(settingsPrefix(bucket), s...)
}

func codeSetting(document *[]byte) func(*codec.Coder) {
	return func(c *codec.Coder) { c.Bytes(document, MaxSettingSize) }
}

// changeSetting sets a bucket's document, or removes it if it is empty.
type changeSetting struct {
	Request  layout.RequestID
	Bucket   string
	Setting  Setting
	Document []byte
}

func (*changeSetting) kind() commandKind { return kindChangeSetting }
func (x *changeSetting) code(c *codec.Coder) {
	c.Fixed(x.Request[:])
	c.String(&x.Bucket, maxNameSize)
	c.String((*string)(&x.Setting), maxNameSize)
	c.Bytes(&x.Document, MaxSettingSize)
	if len(x.Document) > 0 && x.Document[0] == LaterForm {
		needs(c, Version2)
	}
	if len(x.Document) > 0 && (x.Document[0] == PolicyForm || x.Document[0] == SubscriptionForm) {
		needs(c, Version7)
	}
}

func (x *changeSetting) apply(m *Machine) (Result, error) {
	return m.once(x.Request, func() (Result, error) {
		if x.Setting == "" {
			return refuse(ErrInvalid), nil
		}
		if kind := slices.Index(subscribedSettings[:], x.Setting); kind > 0 { // its consumers must not outlive their document
			return (&subscribe{Bucket: x.Bucket, Kind: ConsumerKind(kind), Document: x.Document}).store(m)
		}
		if found, err := m.has(bucketKey(x.Bucket)); err != nil || !found {
			return refuse(ErrBucketNotFound), err
		}
		return Result{}, m.putSetting(x.Bucket, x.Setting, x.Document)
	})
}

func (m *Machine) putSetting(bucket string, s Setting, document []byte) error {
	if len(document) == 0 {
		return m.delete(settingKey(bucket, s))
	}
	return m.put(settingKey(bucket, s), codeSetting(&document))
}

// forgetSettings deletes what a bucket that ends was given.
func (m *Machine) forgetSettings(bucket string) error {
	var keys [][]byte
	err := scan(m.batch, settingsPrefix(bucket), func(k, _ []byte) error {
		keys = append(keys, append([]byte(nil), k...))
		return nil
	})
	domains, err2 := domainsOf(m.batch, bucket)
	for _, d := range domains {
		keys = append(keys, domainKey(d.Name))
	}
	err = errors.Join(err, err2)
	for _, key := range keys {
		err = errors.Join(err, m.delete(key))
	}
	return err
}

// ChangeSetting sets a document of a bucket, or removes it if it is empty. For the notification and
// replication settings it also removes their consumers; see Subscribe.
func (r *Catalog) ChangeSetting(ctx context.Context, bucket string, s Setting, document []byte) error {
	return r.do(ctx, &changeSetting{Request: layout.NewRequestID(), Bucket: bucket, Setting: s, Document: document})
}

// Setting returns a document of a bucket, nil if it is not set.
func (r *Catalog) Setting(ctx context.Context, bucket string, s Setting) (document []byte, err error) {
	err = r.read(ctx, func(rows pebble.Reader) error {
		if err := find(rows, bucketKey(bucket), nil, ErrBucketNotFound); err != nil {
			return err
		}
		_, err := getRow(rows, settingKey(bucket, s), codeSetting(&document))
		return err
	})
	return document, err
}

// Encrypts reports whether what is written to a bucket is to be encrypted, as of some
// instant up to RightsAge ago. A bucket that is not there does not ask for it.
func (r *Catalog) Encrypts(ctx context.Context, bucket string) (encrypts bool, err error) {
	return bucketEncrypts.run(ctx, r, &r.encrypts, bucket, ReadRecent)
}

var bucketEncrypts = cachedQuery[bool]{bucketTable, nil, func(rows pebble.Reader, bucket string) (bool, int, error) {
	encrypts, err := getRow(rows, settingKey(bucket, SettingEncryption), nil)
	return encrypts, 0, err
}}

// BucketsWith returns the documents of all buckets that have this one.
func (r *Catalog) BucketsWith(ctx context.Context, s Setting) (documents map[string][]byte, err error) {
	documents = map[string][]byte{}
	err = r.read(ctx, func(rows pebble.Reader) error {
		return scan(rows, []byte{rowSetting}, func(k, v []byte) error {
			bucket, name, _ := strings.Cut(string(k[1:]), "\x00")
			if Setting(name) != s {
				return nil
			}
			var document []byte
			err := codec.Decode(v, codeSetting(&document))
			documents[bucket] = document
			return err
		})
	})
	return documents, err
}

// BucketRights is a bucket with the documents that say who may do what in it;
// a document that was never set is nil.
type BucketRights struct {
	Bucket
	ACL, Policy []byte
	Public      []byte // what is closed to everybody; nil too if nothing can be public
	CORS        []byte // and what browsers may show to whom
	Lifecycle   []byte // so that a response can say when an object expires
	Ownership   Ownership
	Mirror      []byte // where missing objects are fetched from
	Logging     []byte // where requests are logged
}

// BucketRights finds a bucket and who may do what in it. A positive answer may be
// as old as RightsAge, a negative one is a fact. The documents are shared and must not be modified.
// It pins the bucket; see PinBuckets.
func (r *Catalog) BucketRights(ctx context.Context, name string) (BucketRights, error) {
	generation := r.replica.Generations().of(bucketTable)
	b, err := bucketRights.run(ctx, r, &r.rights, name, ReadRecent)
	if err == nil && pin(ctx, b.identity(), generation) != nil { // this node may not have the pinned bucket yet
		if b, err = bucketRights.run(ctx, r, &r.rights, name, ReadCurrent); err == nil {
			err = pin(ctx, b.identity(), generation)
		}
	}
	if err != nil {
		return BucketRights{}, err
	}
	return *b, nil
}

// LocalBucketRights is BucketRights from this node's copy, however old it is. It never waits.
func (r *Catalog) LocalBucketRights(name string) (*BucketRights, error) {
	return bucketRights.local(r, &r.rights, name)
}

var bucketRights = cachedQuery[*BucketRights]{bucketTable, ErrBucketNotFound, loadBucketRights}

func loadBucketRights(rows pebble.Reader, name string) (*BucketRights, int, error) {
	b := &BucketRights{}
	if err := find(rows, bucketKey(name), b.Bucket.code, ErrBucketNotFound); err != nil {
		return nil, 0, err
	}
	_, err := getRow(rows, settingKey(name, SettingACL), codeSetting(&b.ACL))
	_, err2 := getRow(rows, settingKey(name, SettingPolicy), codeSetting(&b.Policy))
	_, err3 := getRow(rows, settingKey(name, SettingCORS), codeSetting(&b.CORS))
	_, err4 := getRow(rows, settingKey(name, SettingLifecycle), codeSetting(&b.Lifecycle))
	var ownership []byte
	_, err5 := getRow(rows, settingKey(name, SettingOwnership), codeSetting(&ownership))
	b.Ownership = ReadOwnership(ownership)
	_, err6 := getRow(rows, settingKey(name, SettingMirror), codeSetting(&b.Mirror))
	_, err7 := getRow(rows, settingKey(name, SettingLogging), codeSetting(&b.Logging))
	if err = errors.Join(err, err2, err3, err4, err5, err6, err7); err == nil && (b.ACL != nil || b.Policy != nil || b.Ownership.EnablesACLs()) {
		_, err = getRow(rows, settingKey(name, SettingPublicAccess), codeSetting(&b.Public))
	}
	return b, len(b.ACL) + len(b.Policy) + len(b.Public) + len(b.CORS) + len(b.Lifecycle) + len(b.Mirror) + len(b.Logging), err
}
