package miniovolume

import "time"

// SystemBucket is the folder that holds MinIO's own files.
const SystemBucket = ".minio.sys"

// NullVersion is the ID of a version that was written without versioning.
const NullVersion = "null"

// Keys are the secrets that MinIO ran with. Each is needed only if the volume is encrypted with it.
type Keys struct {
	// KMSSecretKey is MINIO_KMS_SECRET_KEY (NAME:BASE64) or the older MINIO_KMS_MASTER_KEY (NAME:HEX).
	KMSSecretKey           string
	RootUser, RootPassword string
}

// Format is the layout of a volume.
type Format string

// The formats that can be read.
const (
	FormatXL Format = "xl-single"
	FormatFS Format = "fs"
)

// Bucket is a bucket and its settings. A setting is the document that MinIO stored, or nil.
type Bucket struct {
	Name    string
	Created time.Time

	Policy, Quota                                                        []byte // JSON
	Versioning, ObjectLock, Lifecycle, Encryption, Tagging, Notification []byte // XML
	Replication                                                          []byte // XML

	// Unreadable is set if the settings cannot be read. The objects may still be readable.
	Unreadable *UnreadableError
}

// Object is a key and its versions. They may be shared with other callers, and must not be changed.
type Object struct {
	Key      string
	Versions []Version // newest first; empty only if Unreadable or Leftover is set

	// Unreadable is set if the versions are unknown. If a folder cannot be listed, Key is its prefix.
	Unreadable *UnreadableError

	// Leftover is a folder, relative to the volume, with data of a key that has no xl.meta. MinIO leaves one
	// if it is killed during an upload. Such a key is no object, and only WalkAll yields it.
	Leftover string

	hidden []*storedVersion // the versions that MinIO does not show
	places map[string]int   // of the IDs in Versions; only a cached object has them
}

// Version is one version of an object, or a delete marker, as MinIO would show it to a client.
type Version struct {
	Bucket, Key  string
	ID           string // a UUID, or NullVersion
	DeleteMarker bool
	ModTime      time.Time
	Size         int64  // after decryption and decompression
	ETag         string // without quotes
	// PlaceholderETag is set for a file in FS mode that has no recorded ETag. ETag is then the constant
	// that MinIO shows, and says nothing about the content.
	PlaceholderETag bool

	// Headers has the stored HTTP headers under lower-case names: content-type, cache-control,
	// x-amz-meta-*, x-amz-storage-class and so on. It has nothing that has a field of its own.
	Headers map[string]string
	Tags    string // URL-encoded, as in the x-amz-tagging header

	RetentionMode string // GOVERNANCE, COMPLIANCE or empty
	RetainUntil   time.Time
	LegalHold     string // ON, OFF or empty

	Encryption string // AES256 for SSE-S3, aws:kms for SSE-KMS, SSE-C, or empty
	// With SSE-KMS, these are the name of the key and the encryption context in base64, if it has one.
	KMSKey, KMSContext string

	Compressed bool
	Multipart  bool
	Parts      []Part // at least one, unless the version is a delete marker or unreadable
	Checksum   Checksum

	// Unreadable is set if the metadata shows that the data cannot be read. Size and ETag may then be
	// inexact. Damaged data is found only by reading it.
	Unreadable *UnreadableError

	stored *storedVersion
}

// Part is one part of a version.
type Part struct {
	Number   int
	Size     int64  // after decryption and decompression
	Checksum string // base64, in the algorithm of the version's Checksum; may be empty
}

// Checksum is the x-amz-checksum-* value of a version. It is the zero value if there is none.
type Checksum struct {
	Algorithm string // CRC32, CRC32C, CRC64NVME, SHA1 or SHA256
	Value     string // base64; a composite checksum ends with -PARTS
	Composite bool
}
