package object

import (
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/policy"
)

// What the service refuses, besides the errors of metadata, layout, erasure and shares
// that it passes on.
var (
	// ErrInvalid reports a request that makes no sense.
	ErrInvalid = errors.New("invalid argument")
	// ErrDenied reports a caller who may not do what he asks for.
	ErrDenied = errors.New("permission denied")
	// ErrTooCostly reports a request for which too many long patterns in the settings of
	// its bucket would have to be compared.
	ErrTooCostly = policy.ErrTooCostly
	// ErrMayExist reports what was not found, and is not known to be absent.
	ErrMayExist = errors.New("not found, but a node with diverged metadata may have it")
	// ErrPrecondition reports an object that is not the one that was meant.
	ErrPrecondition = metadata.ErrPrecondition
	// ErrDeleteMarker reports a version ID that names a delete marker where an object is needed.
	ErrDeleteMarker = errors.New("the version is a delete marker")
	// ErrRange reports a range that has no byte of the object.
	ErrRange = errors.New("invalid range")
	// ErrBadDigest reports a payload that differs from its Content-MD5.
	ErrBadDigest = errors.New("payload differs from Content-MD5")
	// ErrBadSHA256 reports a payload that differs from the SHA-256 its client gave.
	ErrBadSHA256 = errors.New("payload differs from its SHA-256")
	// ErrOtherChecksum reports a part with a checksum by another algorithm than its upload
	// has.
	ErrOtherChecksum = errors.New("checksum algorithm differs from that of the upload")
	// ErrTooManyParts reports an object that no more can be appended to.
	ErrTooManyParts = errors.New("too many parts")
	// ErrTooManyBuckets reports a user who has as many as he may.
	ErrTooManyBuckets = errors.New("too many buckets")
	// ErrTooManyUploads reports a bucket that has as many open as it may.
	ErrTooManyUploads = errors.New("too many open uploads")
	// ErrNoSealingKey reports a node that cannot encrypt what it is asked to.
	ErrNoSealingKey = errors.New("cannot encrypt data keys: sealing_keys is not set on this node")
)

// Doubt returns err, unless it says that something is absent while that is not known. Each
// dialect asks before it answers.
func (s *Service) Doubt(err error) error {
	absent := errors.Is(err, metadata.ErrObjectNotFound) || errors.Is(err, metadata.ErrVersionNotFound) ||
		errors.Is(err, metadata.ErrUploadNotFound) || errors.Is(err, metadata.ErrBucketNotFound)
	if !absent || s.cfg.Split == nil {
		return err
	}
	if why := s.cfg.Split(); why != nil {
		return fmt.Errorf("%w: %v: %v", ErrMayExist, err, why) //nolint:errorlint // it is no such error any more
	}
	return err
}

// Refusal is an error of a known kind with a message fit for the client, whatever
// dialect he speaks.
type Refusal struct {
	Kind    error
	Message string
}

func (e *Refusal) Error() string { return fmt.Sprintf("%v: %s", e.Kind, e.Message) }
func (e *Refusal) Unwrap() error { return e.Kind }

// Refuse says no, and why, in words for the client.
func Refuse(kind error, format string, args ...any) error {
	return &Refusal{Kind: kind, Message: fmt.Sprintf(format, args...)}
}
