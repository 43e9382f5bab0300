package objects

// Ownership is the S3 object ownership of a bucket, which decides whether S3 ACLs take effect
// in it. The zero value means that it was never set, and acts like OwnerEnforced.
type Ownership string

// These are the values of a bucket's ownership setting (SettingOwnership). They are stored and must not change.
const (
	OwnerEnforced    Ownership = "BucketOwnerEnforced"
	OwnerPreferred   Ownership = "BucketOwnerPreferred"
	ObjectWriter     Ownership = "ObjectWriter"
	OwnershipDeleted Ownership = "-" // a client deleted the setting; acts like OwnerEnforced, but reads report that it is not set
)

// ACLForm is the first byte of a stored ownership setting, and of a stored bucket ACL that was set through the S3
// API. It identifies the format of the remaining bytes. That format needs cluster version 7.
const ACLForm = PolicyForm

// EnablesACLs reports whether S3 ACLs take effect.
func (o Ownership) EnablesACLs() bool { return o == OwnerPreferred || o == ObjectWriter }

// Document returns the bytes that are stored for the setting. It returns nil for the default, OwnerEnforced.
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
