package miniovolume

import (
	"errors"
	"fmt"
	"io/fs"
)

// Errors of Open.
var (
	ErrNotVolume     = errors.New("not a MinIO volume")
	ErrSeveralDrives = errors.New("the volume is one of several MinIO drives")
	ErrKey           = errors.New("cannot decrypt the MinIO volume")
)

// Errors of reading.
var (
	ErrNoBucket = errors.New("no such bucket in the MinIO volume")
	ErrNotFound = fmt.Errorf("no such object in the MinIO volume: %w", fs.ErrNotExist)
	ErrRange    = errors.New("the range is outside the object")
)

// Reason says why an object cannot be read.
type Reason string

// The reasons of an UnreadableError.
const (
	ReasonSSEC        Reason = "sse-c"       // only the client has the key
	ReasonKES         Reason = "kes"         // an external key service has the key
	ReasonKey         Reason = "key"         // the static KMS key is missing or wrong
	ReasonTiered      Reason = "tiered"      // the data is in a remote tier
	ReasonDamaged     Reason = "damaged"     // a file is missing, truncated, malformed or fails its checksum
	ReasonUnsupported Reason = "unsupported" // an unknown format, a symbolic link, or input above a limit
	ReasonIO          Reason = "io"          // the operating system returned an error; a retry may succeed
)

// UnreadableError names an object, or one of its versions, that cannot be read.
type UnreadableError struct {
	Bucket, Key string
	VersionID   string // empty if the whole key is affected
	Reason      Reason
	Err         error
}

func (e *UnreadableError) Error() string {
	name := fmt.Sprintf("%q", e.Bucket+"/"+e.Key)
	if e.VersionID != "" && e.VersionID != NullVersion {
		name += " version " + e.VersionID
	}
	return fmt.Sprintf("cannot read %s from the MinIO volume (%s): %v", name, e.Reason, e.Err)
}

func (e *UnreadableError) Unwrap() error { return e.Err }

// failure returns an UnreadableError that does not name its object yet.
func failure(reason Reason, format string, args ...any) error {
	return &UnreadableError{Reason: reason, Err: fmt.Errorf(format, args...)}
}

// nameFailure names the object that err is about. An error without a reason is taken for damage,
// unless it comes from the operating system.
func nameFailure(bucket, key, versionID string, err error) *UnreadableError {
	named := &UnreadableError{Bucket: bucket, Key: key, VersionID: versionID, Reason: ReasonDamaged, Err: err}
	if known, ok := errors.AsType[*UnreadableError](err); ok {
		named.Reason, named.Err = known.Reason, known.Err
	} else if _, ok := errors.AsType[*fs.PathError](err); ok {
		named.Reason = ReasonIO
	}
	return named
}

// IsIOError reports whether a read failed with ReasonIO, which says nothing about the stored bytes.
func IsIOError(err error) bool { return err != nil && nameFailure("", "", "", err).Reason == ReasonIO }
