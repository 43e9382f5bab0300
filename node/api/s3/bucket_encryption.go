package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"slices"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

// The encryption configuration is two settings: the default encryption and the blocked types. A
// request changes only those that it names.

// bucketEncryption is the encryption of writes that request none. sse.OfBucket reads its stored form too.
type bucketEncryption struct {
	XMLName xml.Name         `xml:"ServerSideEncryptionConfiguration"`
	Space   string           `xml:"xmlns,attr"`
	Rules   []encryptionRule `xml:"Rule"`
}

type encryptionRule struct {
	Default   *defaultEncryption `xml:"ApplyServerSideEncryptionByDefault"`
	BucketKey bool               `xml:"BucketKeyEnabled"` // of no meaning here, but tools compare what they get with what they set
	Blocked   *struct {
		Types []string `xml:"EncryptionType"`
	} `xml:"BlockedEncryptionTypes,omitempty"`
}

type defaultEncryption struct {
	Algorithm string `xml:"SSEAlgorithm"`
	KeyID     string `xml:"KMSMasterKeyID,omitempty"`
}

// The values of BlockedEncryptionTypes.
const (
	blockNone         = "NONE"
	blockCustomerKeys = "SSE-C"
)

func encryptionOf(rule encryptionRule) bucketEncryption {
	return bucketEncryption{Space: namespace, Rules: []encryptionRule{rule}}
}

func (c *call) getEncryption(ctx context.Context) error {
	blocked, err := c.blockingRule(ctx)
	if err != nil {
		return err
	}
	document, err := c.kept(ctx)
	if blocked != nil && errors.Is(err, unset[c.route.params]) {
		return c.xml(encryptionOf(*blocked))
	}
	if err != nil {
		return err
	}
	var d bucketEncryption
	if err := readKept(document, &d); err != nil {
		return err
	}
	if blocked != nil && len(d.Rules) > 0 {
		d.Rules[0].Blocked = blocked.Blocked
	}
	return c.xml(d)
}

// blockingRule returns the rule that last set the blocked types, without its default, or nil.
func (c *call) blockingRule(ctx context.Context) (*encryptionRule, error) {
	document, err := c.Registry.Setting(ctx, c.bucket.Name, metadata.SettingBlockedEncryption)
	if err != nil || len(document) == 0 {
		return nil, err
	}
	rule := &encryptionRule{}
	return rule, xml.Unmarshal(metadata.ReadBlockedEncryption(document).Rule, rule)
}

// putEncryption sets the default encryption of a bucket. It refuses a configuration that would make all writes
// fail.
func (c *call) putEncryption(ctx context.Context) error {
	var d bucketEncryption
	if err := c.readXML(&d); err != nil {
		return err
	}
	if len(d.Rules) != 1 {
		return object.Refuse(errMalformedXML, "The encryption configuration has %d rules; it must have exactly one", len(d.Rules))
	}
	rule := d.Rules[0]
	if err := rule.check(); err != nil {
		return err
	}
	if rule.Default == nil {
		return api.Empty(c.w, http.StatusOK, c.keepBlocked(ctx, rule))
	}
	if err := c.checkDefaultSSE(ctx, rule.Default.mode()); err != nil {
		return err
	}
	if len(orZero(rule.Blocked).Types) > 0 {
		switch err := c.keepBlocked(ctx, rule); {
		case err == nil:
			rule.Blocked = nil
		case !errors.Is(err, metadata.ErrNotYet) || rule.blocksCustomerKeys(): // before Version9, NONE is stored with the default
			return err
		}
	}
	return c.keepXML(ctx, encryptionOf(rule), http.StatusOK)
}

// checkDefaultSSE returns an error if the caller could not write with this encryption.
func (c *call) checkDefaultSSE(ctx context.Context, m sse.Mode) error {
	if !m.IsKMS() {
		return c.Objects.CanEncrypt()
	}
	_, err := c.Objects.ResolveKMSKey(ctx, m)
	return err
}

func (d defaultEncryption) mode() sse.Mode {
	return sse.Mode{Algorithm: sse.Algorithm(d.Algorithm), KeyID: d.KeyID}
}

func (r encryptionRule) blocksCustomerKeys() bool {
	return slices.Contains(orZero(r.Blocked).Types, blockCustomerKeys)
}

func (r encryptionRule) check() error {
	types := orZero(r.Blocked).Types
	for _, name := range types {
		if name != blockNone && name != blockCustomerKeys || name != types[0] {
			return object.Refuse(errMalformedXML, "BlockedEncryptionTypes must be either %s or %s", blockCustomerKeys, blockNone)
		}
	}
	m := orZero(r.Default).mode()
	if r.Default == nil && len(types) > 0 {
		return nil
	}
	if !m.Encrypts() || m.Algorithm == sse.S3 && m.KeyID != "" {
		return object.Refuse(errMalformedXML, "The rule must specify the algorithm %s without a KMS key, or %s", sse.S3, sse.KMS)
	}
	return sseError(m.Validate())
}

// keepBlocked stores the blocked types of a rule.
func (c *call) keepBlocked(ctx context.Context, rule encryptionRule) error {
	rule.Default = nil
	text, err := xml.Marshal(rule)
	if err != nil {
		return err
	}
	blocked := metadata.BlockedEncryption{CustomerKeys: rule.blocksCustomerKeys(), Rule: text}
	return c.Objects.PutSetting(ctx, object.Setting{Bucket: c.bucket.Name, Name: metadata.SettingBlockedEncryption, Document: blocked.Document()})
}

// deleteEncryption removes the default encryption and the blocked types.
func (c *call) deleteEncryption(ctx context.Context) error {
	if err := c.Objects.PutSetting(ctx, object.Setting{Bucket: c.bucket.Name, Name: metadata.SettingBlockedEncryption}); err != nil {
		return err
	}
	return c.deleteSetting(ctx)
}
