package object

import (
	"cmp"
	"crypto/subtle"
	"iter"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// Attributes are what a client gave to be kept with an object or an upload. Headers that
// HTTP itself has are kept under their names in lower case; for all else each dialect has
// words of its own.
type Attributes metadata.Headers

// The names of other attributes in rows. Rows of every release have them, so they stay.
const (
	classAttribute     = "x-qs-storage-class"
	userAttribute      = "x-qs-meta-" // before the name that the client chose
	algorithmAttribute = "x-qs-encryption-customer-algorithm"
	keyMD5Attribute    = "x-qs-encryption-customer-key-md5"
	renameAttribute    = "partstore-rename" // recognizes the retry of a Rename; never shown
)

// HTTPAttributes are the headers of HTTP that are kept.
var HTTPAttributes = []string{"cache-control", "content-disposition", "content-encoding", "content-type", "expires"}

// WebsiteRedirect is the header, and the attribute, with the location to which a website redirects
// requests for the object.
const WebsiteRedirect = "x-amz-website-redirect-location"

// Storage classes. Both are kept alike.
const (
	Standard         = "STANDARD"
	InfrequentAccess = "STANDARD_IA"
)

// ContentType is the type of the payload.
func (a Attributes) ContentType() string {
	return cmp.Or(a["content-type"], "application/octet-stream")
}

// StorageClass is the class the client asked for, or Standard.
func (a Attributes) StorageClass() string {
	return cmp.Or(a[classAttribute], Standard)
}

// NamedStorageClass is the class that the client asked for, "" if it named none.
func (a Attributes) NamedStorageClass() string { return a[classAttribute] }

// SetStorageClass changes the class; "" is as if the client had named none.
func (a Attributes) SetStorageClass(class string) {
	if class == "" {
		delete(a, classAttribute)
	} else {
		a[classAttribute] = class
	}
}

// User yields the names, in lower case, and values that the client chose.
func (a Attributes) User() iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for name, value := range a {
			if own, ok := strings.CutPrefix(name, userAttribute); ok && !yield(own, value) {
				return
			}
		}
	}
}

// UserValue returns the value of one name that the client chose, or "".
func (a Attributes) UserValue(name string) string { return a[userAttribute+name] }

// SetUser keeps a value under a name that the client chose, in lower case.
func (a Attributes) SetUser(name, value string) { a[userAttribute+name] = value }

// Encrypted reports whether it takes a customer's key to read the object.
func (a Attributes) Encrypted() bool { return a[algorithmAttribute] != "" }

// KeyMD5 is that of the customer's key.
func (a Attributes) KeyMD5() string { return a[keyMD5Attribute] }

// setKey notes the customer's key, or that there is none.
func (a Attributes) setKey(k *CustomerKey) {
	if k == nil {
		delete(a, algorithmAttribute)
		delete(a, keyMD5Attribute)
	} else {
		a[algorithmAttribute], a[keyMD5Attribute] = KeyAlgorithm, k.MD5()
	}
}

// Admits returns nil if a key, nil for none, is the one that an object is encrypted with.
func (a Attributes) Admits(k *CustomerKey) error { return a.judge(k, ErrDenied) }

// judge is Admits, where a missing or another key is the given kind of error. A key for
// something plain is a mistake everywhere.
func (a Attributes) judge(k *CustomerKey, kind error) error {
	switch {
	case k == nil && !a.Encrypted():
		return nil
	case k == nil:
		return Refuse(kind, "The object or upload is encrypted with a customer-provided key (SSE-C); send that key with the request")
	case !a.Encrypted():
		return Refuse(ErrInvalid, "A customer-provided key was sent, but the object or upload is not encrypted with one")
	case subtle.ConstantTimeCompare([]byte(k.MD5()), []byte(a.KeyMD5())) != 1:
		return Refuse(kind, "The customer-provided key does not match the key used for encryption")
	}
	return nil
}
