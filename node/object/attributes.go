package object

import (
	"cmp"
	"crypto/subtle"
	"iter"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// Attributes are the metadata stored with an object or upload, such as its content type, storage class and
// user-defined metadata. Standard HTTP headers are stored under their lower-case names. The S3 and QingStor APIs
// have different header names for the other attributes, so they access those through the methods of this type.
type Attributes metadata.Headers

// The names under which attributes other than standard HTTP headers are stored in the registry. Most of them are
// QingStor header names, but both APIs use them. They must not change, because existing data contains them.
const (
	classAttribute     = "x-qs-storage-class"
	userAttribute      = "x-qs-meta-" // prefix for user-defined metadata
	algorithmAttribute = "x-qs-encryption-customer-algorithm"
	keyMD5Attribute    = "x-qs-encryption-customer-key-md5"
	renameAttribute    = "partstore-rename" // lets Service.Rename recognize a retry of the rename that created the object; never sent to clients
)

// HTTPAttributes lists the standard HTTP headers that are stored with an object.
var HTTPAttributes = []string{"cache-control", "content-disposition", "content-encoding", "content-type", "expires"}

// WebsiteRedirect is the name of the header, and of the attribute, that holds the location to which a bucket's
// website redirects requests for the object.
const WebsiteRedirect = "x-amz-website-redirect-location"

// Storage classes. A class is only a label; all data is stored in the same way.
const (
	Standard         = "STANDARD"
	InfrequentAccess = "STANDARD_IA"
)

// ContentType returns the object's content type, or application/octet-stream if it has none.
func (a Attributes) ContentType() string {
	return cmp.Or(a["content-type"], "application/octet-stream")
}

// StorageClass returns the class that the client specified, or Standard if it specified none.
func (a Attributes) StorageClass() string {
	return cmp.Or(a[classAttribute], Standard)
}

// NamedStorageClass returns the class that the client specified, or "" if it specified none.
func (a Attributes) NamedStorageClass() string { return a[classAttribute] }

// SetStorageClass sets the storage class. An empty class removes the attribute.
func (a Attributes) SetStorageClass(class string) {
	if class == "" {
		delete(a, classAttribute)
	} else {
		a[classAttribute] = class
	}
}

// User yields the user-defined metadata as lower-case names and their values.
func (a Attributes) User() iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for name, value := range a {
			if own, ok := strings.CutPrefix(name, userAttribute); ok && !yield(own, value) {
				return
			}
		}
	}
}

// UserValue returns one value of the user-defined metadata, or "" if it is not set.
func (a Attributes) UserValue(name string) string { return a[userAttribute+name] }

// SetUser sets one value of the user-defined metadata. name must be in lower case.
func (a Attributes) SetUser(name, value string) { a[userAttribute+name] = value }

// Encrypted reports whether the object is encrypted with a customer-provided key (SSE-C). It is false for an
// object that is encrypted with a key that the server manages (SSE-S3).
func (a Attributes) Encrypted() bool { return a[algorithmAttribute] != "" }

// KeyMD5 returns the base64 MD5 digest of the object's SSE-C key, or "" if it has none.
func (a Attributes) KeyMD5() string { return a[keyMD5Attribute] }

// setKey records that the object is encrypted with the SSE-C key k, or without SSE-C if k is nil. Only the key's
// digest is stored.
func (a Attributes) setKey(k *CustomerKey) {
	if k == nil {
		delete(a, algorithmAttribute)
		delete(a, keyMD5Attribute)
	} else {
		a[algorithmAttribute], a[keyMD5Attribute] = KeyAlgorithm, k.MD5()
	}
}

// Admits returns nil if k is the object's SSE-C key, or if k is nil and the object does not use SSE-C. It returns
// ErrDenied if the key is missing or wrong, and ErrInvalid if a key is given for an object without SSE-C.
func (a Attributes) Admits(k *CustomerKey) error { return a.checkKey(k, ErrDenied) }

// checkKey is like Admits, but for a missing or wrong key it returns an error that wraps the argument `kind`
// instead of ErrDenied.
func (a Attributes) checkKey(k *CustomerKey, kind error) error {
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

// IsListed reports whether a plain listing of either API needs the attribute.
func IsListed(name string) bool {
	return name == "content-type" || name == classAttribute || name == algorithmAttribute
}
