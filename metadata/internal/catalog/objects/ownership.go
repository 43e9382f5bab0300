package objects

// Ownership is the S3 object ownership of a bucket, which decides whether S3 ACLs take effect
// in it. The zero value means that it was never set, and acts like OwnerEnforced.
type Ownership string

// The values of SettingOwnership. They are stored and must not change.
const (
	OwnerEnforced    Ownership = "BucketOwnerEnforced"
	OwnerPreferred   Ownership = "BucketOwnerPreferred"
	ObjectWriter     Ownership = "ObjectWriter"
	OwnershipDeleted Ownership = "-" // acts like OwnerEnforced, but clients are told that there is none
)

// ACLForm is the first byte of a stored SettingOwnership document, and of a bucket ACL that was set through the S3
// API. It marks their format, which needs cluster version 7.
const ACLForm = PolicyForm

// EnablesACLs reports whether S3 ACLs take effect.
func (o Ownership) EnablesACLs() bool { return o == OwnerPreferred || o == ObjectWriter }

// Document returns the stored form, which is nil for the default.
func (o Ownership) Document() []byte {
	if o == "" || o == OwnerEnforced {
		return nil
	}
	return append([]byte{ACLForm}, o...)
}

// ReadOwnership decodes the result of Document.
func ReadOwnership(document []byte) Ownership {
	if len(document) == 0 {
		return ""
	}
	return Ownership(document[1:])
}
