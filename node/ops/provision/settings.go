package provision

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

// settings compiles the bucket settings that are items of their own. A new one needs a field in
// manifest.Bucket, a row here, and a function that stores it.
func (c *compiler) settings() []error {
	return slices.Concat(
		addSetting(c, "encryption", metadata.SettingEncryption, encryptionOf, c.encryption),
		addSetting(c, "lifecycle", metadata.SettingLifecycle, func(b manifest.Bucket) *[]byte { return b.Lifecycle }, lifecycle),
		addSetting(c, "notifications", metadata.SettingNotification, func(b manifest.Bucket) *[]manifest.Notification { return b.Notifications }, notifications),
		addSetting(c, "replication", metadata.SettingReplication, func(b manifest.Bucket) *[]manifest.Replication { return b.Replication }, replication),
		addSetting(c, "website", metadata.SettingWebsite, func(b manifest.Bucket) *manifest.Website { return b.Website }, website),
	)
}

// setting is what the document says about one setting of a bucket. The zero value removes it.
type setting struct {
	needs, sees []metadata.ProvisionID
	// store replaces the current document in row by the one that the bucket should have.
	store func(e *edit, row *metadata.BucketDocument) error
}

// addSetting adds an item for each bucket that has the field.
func addSetting[T any](c *compiler, kind string, name metadata.Setting, field func(manifest.Bucket) *T, compile func(T) setting) []error {
	buckets := slices.DeleteFunc(slices.Clone(c.buckets), func(b manifest.Bucket) bool { return field(b) == nil })
	return add(c, kind, buckets, func(b manifest.Bucket) (item, error) {
		s, unset := compile(*field(b)), metadata.BucketDocument{Bucket: b.Name, Setting: name}
		it := item{Item: b.Item, id: unset.ProvisionID(), source: field(b), needs: append(s.needs, bucketID(b.Name)), sees: s.sees}
		it.merge = func(e *edit) (metadata.ProvisionItem, error) {
			row, _ := current(e, e.id, unset)
			was := row.Document
			row.Owner = userID(cmp.Or(b.Owner, iam.RootID)).Name
			if s.store == nil {
				row.Document = nil
			} else if err := s.store(e, &row); err != nil {
				return nil, withoutCode(err)
			}
			if e.differs("rules", !bytes.Equal(was, row.Document)) && row.Document == nil {
				e.note = "removed"
			}
			e.creates = len(was) == 0 && len(row.Document) > 0
			return &row, nil
		}
		return it, nil
	})
}

// withoutCode removes the error code of the S3 API from a refusal.
func withoutCode(err error) error {
	if refusal := new(object.Refusal); errors.As(err, &refusal) {
		return errors.New(refusal.Message)
	}
	return err
}

func (c *compiler) encryption(m sse.Mode) setting {
	if !m.Encrypts() {
		return setting{}
	}
	if m.IsKMS() {
		return kmsEncryption(m)
	}
	return setting{store: func(_ *edit, row *metadata.BucketDocument) (err error) {
		if c.keys.Ring.First() == "" {
			return errors.New("encryption needs a key-encryption key; set sealing_keys (PARTSTORE_SEALING_KEYS), the same on every node")
		}
		if metadata.ReadEncryption(row.Document).Algorithm != sse.S3 { // all SSE-S3 documents have the same effect
			row.Document, err = s3.StoredEncryption()
		}
		return err
	}}
}

func lifecycle(body []byte) setting {
	if len(body) == 0 {
		return setting{}
	}
	return setting{store: func(e *edit, row *metadata.BucketDocument) (err error) {
		row.Document, err = s3.StoredLifecycle(body, row.Document, e.now)
		return err
	}}
}
