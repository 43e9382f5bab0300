package admin

import (
	"errors"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

var (
	// ErrKMSKeyInUse reports that data or a bucket still needs the key that was to be deleted, and that
	// KMSKeyDeletion.AllowDataLoss overrides this.
	ErrKMSKeyInUse = errors.New("KMS key is in use")
	// ErrKMSKeyLocked reports that a version under retention or a legal hold needs the key. Nothing overrides this.
	ErrKMSKeyLocked = errors.New("KMS key cannot be deleted")
)

// The codes of ErrKMSKeyInUse and ErrKMSKeyLocked in an Error.
const (
	CodeKMSKeyInUse  = "kms_key_in_use"
	CodeKMSKeyLocked = "kms_key_locked"
)

// KMSAccess says who may use a KMS key. The root user always may.
type KMSAccess string

// The values of KMSAccess.
const (
	KMSListedUsers KMSAccess = "users"     // the users in KMSKey.Users
	KMSAllUsers    KMSAccess = "all-users" // every signed request
	KMSPublic      KMSAccess = "public"    // anonymous requests too
)

// KMSKey describes a named key for SSE-KMS, without its secrets.
type KMSKey struct {
	Name     string    `json:"name"`
	Disabled bool      `json:"disabled"`
	Access   KMSAccess `json:"access"`
	Users    []string  `json:"users"` // IDs
	// Transit is the MOUNT/KEY in Vault or OpenBao that encrypts the key. Without it, the key-encryption keys do.
	Transit  string    `json:"transit,omitempty"`
	Versions int       `json:"versions"`
	Created  time.Time `json:"created"`
	Rotated  time.Time `json:"rotated,omitzero"`
	// Default is set for the key that encrypts when a request or a bucket asks for SSE-KMS without a key ID.
	Default bool     `json:"default"`
	UsedBy  []string `json:"used_by"` // buckets whose default encryption uses the key
	// A Stale key is not encrypted with the first key-encryption key of the responding node.
	Stale bool `json:"stale"`
	// Problem is why the responding node could not decrypt the key when it last tried.
	Problem string `json:"problem,omitempty"`
	// OldBackups may still hold the key, encrypted only with the key-encryption key. It is set only in the response
	// to the rotation that moves a key into the key service.
	OldBackups []BackupFiles `json:"old_backups,omitempty"`
}

// BackupFiles are registry backups on one node.
type BackupFiles struct {
	Node  NodeRef  `json:"node"`
	Files []string `json:"files,omitempty"`
	Fault string   `json:"fault,omitempty"` // why the node may have more
}

// KMSKeyList is the response to "kms list". It is sorted by name.
type KMSKeyList struct {
	Keys []KMSKey `json:"keys"`
	// KeyService reports whether the responding node has vault_address.
	KeyService bool `json:"key_service"`
}

// KMSKeyRequest creates a key.
type KMSKeyRequest struct {
	Name    string    `json:"name"`
	Transit string    `json:"transit,omitempty"` // [MOUNT/]KEY
	Access  KMSAccess `json:"access,omitempty"`  // default: KMSListedUsers
	Users   []string  `json:"users,omitempty"`   // IDs
}

// KMSKeyChange changes who may use a key, or enables or disables it. An absent field changes nothing.
type KMSKeyChange struct {
	Name     string    `json:"name"`
	Access   KMSAccess `json:"access,omitempty"`
	Grant    []string  `json:"grant,omitempty"`  // user IDs to add
	Revoke   []string  `json:"revoke,omitempty"` // user IDs to remove
	Disabled *bool     `json:"disabled,omitempty"`
}

// KMSKeyRotation adds a version to a key.
type KMSKeyRotation struct {
	Name string `json:"name"`
	// Transit moves the key to this [MOUNT/]KEY, or out of the key service if it is "". If it is absent, the key
	// stays where it is.
	Transit *string `json:"transit,omitempty"`
}

// KMSKeyDeletion asks for a few seconds of the scan that precedes the deletion of a key. Repeat the request until
// the response has Deleted.
type KMSKeyDeletion struct {
	Name          string `query:"name,required"`
	AllowDataLoss bool   `query:"allow_data_loss,omitzero"`
	Attempts      int    `query:"attempts,omitzero"` // from the previous response; 0 in the first request
}

// KMSKeyDeletionProgress is the response to a KMSKeyDeletion.
type KMSKeyDeletionProgress struct {
	Name    string `json:"name"`
	Deleted bool   `json:"deleted"`
	Checked int    `json:"checked"` // versions and uploads, in this request
	// Attempts counts how often the scan has started or was interrupted. The node refuses to continue after a few.
	Attempts int `json:"attempts"`
}

// The routes for KMS keys. DeleteKMSKey leaves an audit record only if it fails or deletes the key.
var (
	ListKMSKeys = shows[None, KMSKeyList]("GET /v1/kms/keys").inConsole(policy.ManageAccess).
			loads(metadata.AllItems | metadata.AllBuckets)
	ShowKMSKey   = shows[string, KMSKey]("GET /v1/kms/key").parameter("name,required").inConsole(policy.ManageAccess)
	CreateKMSKey = changes[KMSKeyRequest, KMSKey]("POST /v1/kms/keys", metadata.EventKey, "create KMS key").inConsole(policy.ManageAccess)
	ChangeKMSKey = changes[KMSKeyChange, KMSKey]("POST /v1/kms/key", metadata.EventKey, "change KMS key").inConsole(policy.ManageAccess)
	RotateKMSKey = changes[KMSKeyRotation, KMSKey]("POST /v1/kms/key/rotate", metadata.EventKey, "rotate KMS key").inConsole(policy.ManageAccess)
	DeleteKMSKey = changes[KMSKeyDeletion, KMSKeyDeletionProgress]("DELETE /v1/kms/key", metadata.EventKey, "delete KMS key", "name", "allow_data_loss").
			inConsole(policy.ManageAccess)
)
