package object

import (
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// These are the errors with which a Service refuses requests. A Service also passes on errors from the packages
// metadata, layout, erasure and shares.
var (
	// ErrInvalid reports a request with an invalid argument.
	ErrInvalid = errors.New("invalid argument")
	// ErrDenied reports that the caller lacks a required permission.
	ErrDenied = errors.New("permission denied")
	// ErrTooCostly reports that matching a request against the patterns in the bucket's settings, such as its
	// policy, would take too much work.
	ErrTooCostly = policy.ErrTooCostly
	// ErrMayExist replaces a not-found error while the absence is uncertain; see Service.Doubt.
	ErrMayExist = errors.New("not found, but a node with diverged metadata may have it")
	// ErrPrecondition reports that a condition of the request, such as If-Match, does not hold.
	ErrPrecondition = metadata.ErrPrecondition
	// ErrDeleteMarker reports a version ID that names a delete marker where an object is needed.
	ErrDeleteMarker = errors.New("the version is a delete marker")
	// ErrRange reports a range that includes no byte of the object.
	ErrRange = errors.New("invalid range")
	// ErrBadDigest reports a payload that differs from its Content-MD5.
	ErrBadDigest = errors.New("payload differs from Content-MD5")
	// ErrBadSHA256 reports a payload that differs from the SHA-256 digest that the client declared.
	ErrBadSHA256 = errors.New("payload differs from its SHA-256")
	// ErrOtherChecksum reports a part whose checksum algorithm differs from the algorithm of its upload.
	ErrOtherChecksum = errors.New("checksum algorithm differs from that of the upload")
	// ErrTooManyParts reports an append to an object that already has the maximum number of parts.
	ErrTooManyParts = errors.New("too many parts")
	// ErrTooManyBuckets reports that a user has reached Limits.Buckets.
	ErrTooManyBuckets = errors.New("too many buckets")
	// ErrTooManyUploads reports that a bucket has reached Limits.OpenUploads.
	ErrTooManyUploads = metadata.ErrTooManyUploads
	// ErrNoSealingKey reports that SSE-S3 is required, but this node has no key-encryption key.
	ErrNoSealingKey = errors.New("cannot encrypt data keys: sealing_keys is not set on this node")
)

// Doubt replaces a not-found error with ErrMayExist while Config.Split reports diverged metadata. Metadata has
// diverged if another node's registry has changes that this node's registry lacks, and that Raft will not deliver.
// The missing object, version, upload or bucket may then exist on the other node. Doubt returns other errors
// unchanged. Each API calls Doubt before it responds with an error.
func (s *Service) Doubt(err error) error {
	absent := errors.Is(err, metadata.ErrObjectNotFound) || errors.Is(err, metadata.ErrVersionNotFound) ||
		errors.Is(err, metadata.ErrUploadNotFound) || errors.Is(err, metadata.ErrBucketNotFound)
	if !absent || s.cfg.Split == nil {
		return err
	}
	if why := s.cfg.Split(); why != nil {
		return fmt.Errorf("%w: %v: %v", ErrMayExist, err, why) //nolint:errorlint // the result must not match the not-found error
	}
	return err
}

// Refusal is an error with a message for the client that suits both the S3 and the QingStor API. Kind is the
// sentinel error that determines the API's error code.
type Refusal struct {
	Kind    error
	Message string
}

func (e *Refusal) Error() string { return fmt.Sprintf("%v: %s", e.Kind, e.Message) }
func (e *Refusal) Unwrap() error { return e.Kind }

// Refuse returns a *Refusal of the given kind, with a formatted message for the client.
func Refuse(kind error, format string, args ...any) error {
	return &Refusal{Kind: kind, Message: fmt.Sprintf(format, args...)}
}
