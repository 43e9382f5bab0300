// Package sse describes how the server encrypts an object: not at all, with SSE-S3, or with SSE-KMS. It reads and
// writes that description in S3 headers, in a bucket's configuration, and in a stored data key. It has no keys and
// does no I/O.
//
// SSE-C is not described here, because the server stores no key for it.
package sse

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

// Algorithm is a value of the header x-amz-server-side-encryption.
type Algorithm string

// The algorithms.
const (
	None Algorithm = ""
	S3   Algorithm = "AES256"
	KMS  Algorithm = "aws:kms"
)

// Limits in bytes.
const (
	MaxKeyName = 128
	MaxKeyID   = 255
	MaxContext = 2048
)

// DefaultKey is the name of the key for requests that ask for SSE-KMS without a key ID.
const DefaultKey = "aws/s3"

// Mode is the server-side encryption of an object, or the one that a request asks for. The zero value means none.
type Mode struct {
	Algorithm Algorithm

	// The other fields are set only for SSE-KMS.

	// KeyID identifies the key as the client spelled it, because tools compare what they read back with what they
	// sent. In a request it may be empty, for the default key.
	KeyID     string
	Context   string // the encryption context, a JSON object of strings; "" if there is none
	BucketKey bool   // has no effect, and is only reported back
}

// Encrypts reports whether m is SSE-S3 or SSE-KMS.
func (m Mode) Encrypts() bool { return m.Algorithm != None }

// IsKMS reports whether m is SSE-KMS.
func (m Mode) IsKMS() bool { return m.Algorithm == KMS }

// KeyName returns the name of the key, or "" if m has no key ID.
func (m Mode) KeyName() string { return KeyName(m.KeyID) }

// Satisfies reports whether data that is stored with m has everything that a request asks for.
func (m Mode) Satisfies(requested Mode) bool {
	return !requested.Encrypts() || m.Algorithm == requested.Algorithm &&
		(requested.KeyID == "" || m.KeyName() == requested.KeyName()) && (requested.Context == "" || m.Context == requested.Context)
}

// KeyName returns the name in a key ID. An ID is NAME or alias/NAME, Amazon's arn:aws:kms:REGION:ACCOUNT:key/NAME
// or ...:alias/NAME, or MinIO's arn:aws:kms:NAME. The region and the account are ignored.
func KeyName(id string) string {
	if strings.HasPrefix(id, "arn:") {
		id = id[strings.LastIndexByte(id, ':')+1:]
	}
	if name, ok := strings.CutPrefix(id, "key/"); ok {
		return name
	}
	return strings.TrimPrefix(id, "alias/")
}

var (
	keyName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_./-]*$`)
	keyID   = regexp.MustCompile(`^(arn:[a-z-]+:kms:([A-Za-z0-9_-]*:[A-Za-z0-9_-]*:)?)?[A-Za-z0-9_./-]+$`)
)

// CheckKeyName returns an error if a key cannot have this name.
func CheckKeyName(name string) error {
	if len(name) > MaxKeyName || !keyName.MatchString(name) || KeyName(name) != name {
		return fmt.Errorf(`a KMS key name must have 1 to %d letters, digits, "-", "_", "." or "/", start with a letter or digit, and not start with "alias/" or "key/"`, MaxKeyName)
	}
	return nil
}

// Errors of Validate.
var (
	ErrAlgorithm   = errors.New("the encryption algorithm must be AES256 or aws:kms")
	ErrUnsupported = errors.New("dual-layer encryption (aws:kms:dsse) is not supported; use aws:kms")
)

// Validate checks a Mode that a client has sent. The error is meant for that client.
func (m Mode) Validate() error {
	switch {
	case m.Algorithm == "aws:kms:dsse":
		return ErrUnsupported
	case m.Algorithm != None && m.Algorithm != S3 && !m.IsKMS():
		return ErrAlgorithm
	case !m.IsKMS() && (m.KeyID != "" || m.Context != ""):
		return errors.New("a KMS key ID or an encryption context needs the encryption algorithm aws:kms")
	case m.KeyID != "" && (len(m.KeyID) > MaxKeyID || !keyID.MatchString(m.KeyID) || CheckKeyName(m.KeyName()) != nil):
		return fmt.Errorf("the KMS key ID must be a key name, an alias or an ARN of at most %d bytes", MaxKeyID)
	case len(m.Context) > MaxContext:
		return fmt.Errorf("the encryption context is longer than %d bytes", MaxContext)
	}
	var pairs map[string]string
	if m.Context != "" && (!utf8.ValidString(m.Context) || json.Unmarshal([]byte(m.Context), &pairs) != nil || pairs == nil) {
		return errContext
	}
	return nil
}

var errContext = errors.New("the encryption context must be a JSON object of strings, encoded in base64")

// OfBucket returns the default encryption in a ServerSideEncryptionConfiguration document. Releases before SSE-KMS
// treated any document as SSE-S3, so OfBucket does that too unless the document asks for SSE-KMS.
func OfBucket(document []byte) Mode {
	var config struct {
		Algorithm Algorithm `xml:"Rule>ApplyServerSideEncryptionByDefault>SSEAlgorithm"`
		KeyID     string    `xml:"Rule>ApplyServerSideEncryptionByDefault>KMSMasterKeyID"`
		BucketKey bool      `xml:"Rule>BucketKeyEnabled"`
	}
	if xml.Unmarshal(document, &config) != nil || config.Algorithm != KMS {
		return Mode{Algorithm: S3}
	}
	return Mode{Algorithm: KMS, KeyID: config.KeyID, BucketKey: config.BucketKey}
}
