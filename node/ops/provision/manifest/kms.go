package manifest

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/internal/units"
)

// KMSKey is a named key for SSE-KMS.
type KMSKey struct {
	Item
	Transit  *string // [MOUNT/]KEY; "" for a key that is not in the key service
	Users    *[]string
	Access   string // one of the KMS constants
	Disabled *bool
}

// The values of KMSKey.Access.
const (
	KMSListedUsers = "users"
	KMSAllUsers    = "all-users"
	KMSPublic      = "public"
)

func readKMSKey(item Item, v value) KMSKey {
	k := KMSKey{Item: item}
	v.read(fields{
		"transit":  into(&k.Transit, value.optionalText),
		"users":    into(&k.Users, value.list),
		"access":   into(&k.Access, value.kmsAccess),
		"disabled": optional(&k.Disabled, value.boolean),
	})
	return k
}

func (v value) kmsAccess() string {
	text := strings.ReplaceAll(strings.ToLower(v.text()), "_", "-")
	if !slices.Contains([]string{"", KMSListedUsers, KMSAllUsers, KMSPublic}, text) {
		v.fail("expected %s, %s or %s", KMSListedUsers, KMSAllUsers, KMSPublic)
	}
	return text
}

// encryption reads the default encryption of a bucket into b.
func (v value) encryption(b *Bucket) {
	if b.Encryption = new(true); v.node.Kind == yaml.MappingNode {
		v.require(v.read(fields{"kms_key": optional(&b.KMSKey, value.kmsKeyID)}), "kms_key")
		return
	}
	switch text := v.text(); strings.ToLower(text) {
	case "sse-s3", "aes256":
	case "sse-kms", "aws:kms":
		b.KMSKey = new("")
	default:
		enabled, err := units.ParseBool(text)
		if b.Encryption = &enabled; err != nil && text != "" && !isNone(text) {
			v.fail("expected true, false, sse-s3, sse-kms or {kms_key: NAME}")
		}
	}
}

func (v value) kmsKeyID() string {
	id := v.text()
	if err := (sse.Mode{Algorithm: sse.KMS, KeyID: id}).Validate(); err != nil {
		v.fail("%v", err)
	}
	return id
}
