// Package manifest reads the provisioning document: its YAML structure, and the files and
// environment variables that it refers to. Package provision validates the values.
//
// An error names the line and the field. It quotes no text that could be a secret in the wrong place.
package manifest

import (
	"fmt"
	"time"
)

// Limits of a document.
const (
	MaxSize      = 2 << 20 // bytes of the document
	MaxFileSize  = 1 << 20 // bytes of one file or environment variable that it refers to
	MaxTotalSize = 3 << 20 // bytes of all its values, with aliases expanded and files read
	MaxItems     = 20_000
	MaxRevision  = 1<<63 - 1

	maxValues = 400_000 // with aliases expanded
	maxDepth  = 16
	maxErrors = 20 // that are reported
)

// Document is a provisioning document. A field that is nil or empty was omitted.
type Document struct {
	Revision  uint64
	Policies  []Policy
	Groups    []Group
	Providers []Provider
	Users     []User
	Roles     []Role
	Targets   []Target
	KMSKeys   []KMSKey
	Buckets   []Bucket
	Keys      []Key
}

// Item is the name and position of an entry.
type Item struct {
	Name string
	Line int `json:"-"` // so that a moved entry does not count as edited
}

// Policy is a named identity policy.
type Policy struct {
	Item
	Document []byte // compact JSON
}

// Group is a group of users.
type Group struct {
	Item
	Policies *[]string
}

// Provider is an OpenID Connect provider.
type Provider struct {
	Item
	Issuer            string
	Audiences         []string // nil if the field is absent
	Claims            *[]string
	AllowHTTP         *bool
	CAFile, TokenFile *string // paths on the nodes
	InternalURL       *string
	JWKSURL           *string
	JWKS              *[]byte // compact JSON; empty to remove it

	ClientID, ClientSecretFile *string
	Scopes                     *[]string
}

// User is a user.
type User struct {
	Item
	Restricted       *bool
	Quota            Quota
	Policies, Groups *[]string
}

// Role is a user that web identities can assume.
type Role struct {
	Item
	Policies, Groups *[]string
	Provider         string
	Trust            []map[string]string // rules, each with a pattern by claim
	MaxDuration      time.Duration
}

// Bucket is a bucket with its settings.
type Bucket struct {
	Item
	Owner       string
	Policy      []byte    // compact JSON
	PublicRead  *[]string // prefixes; "" is the whole bucket
	CORSOrigins *[]string
	ACLs        *bool
	Quota       Quota

	Versioning       *bool // false suspends it, if it is enabled
	ObjectLock       *bool
	DefaultRetention *Retention

	// An empty value removes the setting.
	CORS, Lifecycle *[]byte // XML, as in a request of the S3 API
	Encryption      *bool
	Notifications   *[]Notification
	Replication     *[]Replication
	Website         *Website

	// KMSKey is the key ID if Encryption is SSE-KMS, and "" for the default key. It is nil for SSE-S3.
	KMSKey *string
}

// Key is an access key. Its name is the access key ID.
type Key struct {
	Item
	Secret              Secret
	User                string
	Bucket, Prefix      string
	ReadOnly, WriteOnly bool
	Scope               []byte // compact JSON
	Expires             *Expiry
	Description         *string
}

// Secret is the secret of an access key or a target. It is hidden when printed.
type Secret string

// Format implements fmt.Formatter.
func (Secret) Format(f fmt.State, _ rune) { fmt.Fprint(f, "(hidden)") }

// Expiry says when a key expires. The zero value means never.
type Expiry struct {
	At    time.Time
	After time.Duration // counted from the key's creation
}

// Time returns the expiry of a key that was created at the given time, or zero for never.
func (e Expiry) Time(created time.Time) time.Time {
	if e.After > 0 {
		return created.Add(e.After)
	}
	return e.At
}
