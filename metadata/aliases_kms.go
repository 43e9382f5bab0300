package metadata

import (
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// Types that describe the named keys of SSE-KMS.
//
//nolint:revive // each is documented at its declaration
type (
	KMSAccess          = access.KMSAccess
	KMSKey             = access.KMSKey
	KMSKeyDeletionStep = objects.KMSKeyDeletionStep
	KMSKeyInUseError   = objects.KMSKeyInUseError
	KMSKeyVersion      = access.KMSKeyVersion
)

// These constants belong to the types above.
const (
	KMSAllUsers       = access.KMSAllUsers
	KMSListedUsers    = access.KMSListedUsers
	KMSPublic         = access.KMSPublic
	MaxKMSKeyUsers    = access.MaxKMSKeyUsers
	MaxKMSKeyVersions = access.MaxKMSKeyVersions
	ProvisionKMSKey   = access.ProvisionKMSKey
)

// Errors about KMS keys.
var (
	ErrKMSKeyDisabled = txn.ErrKMSKeyDisabled
	ErrKMSKeyExists   = txn.ErrKMSKeyExists
	ErrKMSKeyNotFound = txn.ErrKMSKeyNotFound
)

// ReadEncryption decodes the stored value of the bucket setting SettingEncryption, which may be empty.
func ReadEncryption(document []byte) sse.Mode { return objects.ReadEncryption(document) }
