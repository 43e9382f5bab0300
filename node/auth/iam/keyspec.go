package iam

import (
	"encoding/base32"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/metadata"
)

// KeySpec describes a new access key.
type KeySpec struct {
	User       string // ID of the owner; AddKey defaults to the owner of Bucket
	ID, Secret string // both to import a key, or neither to generate one

	// Either Bucket, Prefix and Access generate the scope, or Scope is its document.
	// Bucket and Prefix are literal text.
	Bucket, Prefix string
	MoreBuckets    []string // get the same Prefix and Access as Bucket
	Access         Access
	Scope          []byte

	Expires     time.Time // zero for never
	Description string
}

// Validate returns an InvalidError if no key can be made of k. It does not check User, and accepts
// an expiry in the past.
func (k KeySpec) Validate(allowShortSecrets bool) error {
	if _, err := k.ScopeDocument(); err != nil {
		return err
	}
	switch {
	case len(k.Description) > maxDescriptionSize || !isText(k.Description):
		return invalid("the description must be one line of UTF-8 text, with at most %d bytes", maxDescriptionSize)
	case !k.Expires.IsZero() && (k.Expires.Unix() <= 0 || k.Expires.UTC().Year() > 9999):
		return invalid("the expiry must be between the years 1970 and 9999")
	case k.ID == "" && k.Secret == "":
		return nil
	case k.ID == "" || k.Secret == "":
		return invalid("to import a key, give both its ID and its secret")
	}
	if err := checkKeyID(k.ID); err != nil {
		return err
	}
	return checkSecret(k.Secret, allowShortSecrets)
}

// ScopeDocument returns the validated scope of the key, or nil if it has none.
func (k KeySpec) ScopeDocument() ([]byte, error) {
	generated := k.Bucket != "" || k.Prefix != "" || k.Access != ReadWrite || len(k.MoreBuckets) > 0
	g, known := grants[k.Access]
	buckets := append([]string{k.Bucket}, k.MoreBuckets...)
	misnamed := slices.IndexFunc(buckets, func(name string) bool { return !IsBucketName(name) })
	switch {
	case k.Scope != nil && generated:
		return nil, invalid("a scope document cannot be combined with a bucket, a prefix, read-only or write-only")
	case k.Scope != nil: // an empty document is an error, and not the absence of a scope
		_, err := checkDocument("scope", k.Scope)
		return k.Scope, err
	case !generated:
		return nil, nil
	case !known:
		return nil, invalid("unknown kind of access %d", k.Access)
	case k.Bucket == "":
		return nil, invalid("a prefix, read-only and write-only require a bucket")
	case misnamed >= 0:
		return nil, invalid("invalid bucket name %.100q: use 3 to 63 lowercase letters, digits, dots and hyphens, with a letter or digit at each end", buckets[misnamed])
	case k.Access == Replication && k.Prefix != "":
		return nil, invalid("a key for replication cannot have a prefix")
	case len(k.Prefix) > maxPrefixSize || !utf8.ValidString(k.Prefix):
		return nil, invalid("the prefix must be UTF-8 text, with at most %d bytes", maxPrefixSize)
	}
	scope := g.scope(buckets, k.Prefix)
	if len(scope) > metadata.MaxPolicySize {
		return nil, invalid("the scope would have %d bytes, and at most %d are allowed; use fewer buckets or a shorter prefix", len(scope), metadata.MaxPolicySize)
	}
	return scope, nil
}

// Warnings describes likely mistakes in the prefix or the scope of a valid key.
func (k KeySpec) Warnings() (warnings []string) {
	if strings.HasPrefix(k.Prefix, "/") || strings.Contains(k.Prefix, "*") {
		warnings = append(warnings, fmt.Sprintf("the prefix is literal text, so this key works only for objects whose names start with %q", k.Prefix))
	}
	if k.Scope != nil {
		inScope, _ := checkDocument("scope", k.Scope) // Validate reports the error
		for _, w := range inScope {
			warnings = append(warnings, "scope: "+w)
		}
	}
	return warnings
}

// BuildKey validates spec, which must name a user, and returns the row of the key with its
// secret. It does not access the registry.
func (s *Service) BuildKey(spec KeySpec) (_ metadata.AccessKey, secret string, err error) {
	if err := spec.Validate(s.AllowShortSecrets); err != nil {
		return metadata.AccessKey{}, "", err
	}
	k := metadata.AccessKey{ID: spec.ID, User: spec.User, Created: time.Now(), Expires: spec.Expires, Description: spec.Description}
	switch secret = spec.Secret; {
	case k.User == "":
		return metadata.AccessKey{}, "", invalid("a key needs a user or a bucket")
	case k.ID == "":
		k.ID, secret = "PS"+base32.StdEncoding.EncodeToString(randomBytes(12))[:18], newSecret()
	case k.ID == s.RootKeyID:
		return metadata.AccessKey{}, "", invalid("%s is the ID of the root key in this node's settings; choose another ID", k.ID)
	}
	if k.Scope, err = spec.ScopeDocument(); err == nil {
		k.Sealed, err = s.Ring.Seal(k.ID, secret)
	}
	if errors.Is(err, sealing.ErrNoKey) {
		err = RefusedError("sealing_keys is not set on this node")
	}
	if err != nil {
		return metadata.AccessKey{}, "", err
	}
	return k, secret, nil
}

// newSecret returns a secret access key. It never begins with a dash, which programs would take for a flag.
func newSecret() string {
	for {
		if secret := base64.RawURLEncoding.EncodeToString(randomBytes(30)); secret[0] != '-' {
			return secret
		}
	}
}
