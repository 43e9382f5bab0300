package admin

import (
	"context"
	"fmt"
	"time"
)

// The values of VerifyRequest.Compare and Verification.Compared.
const (
	CompareVersions = "versions" // all versions and delete markers, by their IDs
	CompareCurrent  = "current"  // current objects only
)

// The values of Verification.Result.
const (
	VerifyEqual        = "equal"
	VerifyDifferent    = "different"
	VerifyInconclusive = "inconclusive" // no difference was found, but some objects could not be compared, or there were none
)

// The values of VerifyFinding.Kind. All but the last are differences.
const (
	FoundMissingHere        = "missing_here"
	FoundMissingAtTarget    = "missing_at_target"
	FoundNotCopied          = "not_copied" // a migration has not copied its data yet
	FoundContentDiffers     = "content_differs"
	FoundCurrentDiffers     = "current_differs"   // the version is current on one side only
	FoundAttributesDiffer   = "attributes_differ" // metadata, tags, retention or legal hold
	FoundUnreadableHere     = "unreadable_here"
	FoundUnreadableAtTarget = "unreadable_at_target"
	FoundChanged            = "changed" // a client replaced it here during the comparison
	FoundNotCompared        = "not_compared"
)

// MaxVerifyPrefix is the longest prefix of a VerifyRequest, in bytes.
const MaxVerifyPrefix = 1024

// VerifyRequest asks for a bucket to be compared with the bucket of an S3 target.
type VerifyRequest struct {
	Bucket  string `json:"bucket"`
	Target  string `json:"target"`
	Prefix  string `json:"prefix,omitempty"`
	Compare string `json:"compare,omitempty"` // "" chooses by the kind of target
	Bytes   bool   `json:"bytes,omitempty"`   // read all data on both sides
}

func (q VerifyRequest) validate() error {
	switch {
	case q.Bucket == "" || q.Target == "":
		return fmt.Errorf("%w: bucket and target are required", ErrInvalid)
	case len(q.Prefix) > MaxVerifyPrefix:
		return fmt.Errorf("%w: the prefix can have at most %d bytes", ErrInvalid, MaxVerifyPrefix)
	case q.Compare != "" && q.Compare != CompareVersions && q.Compare != CompareCurrent:
		return fmt.Errorf("%w: compare must be %s or %s", ErrInvalid, CompareVersions, CompareCurrent)
	}
	return nil
}

// Verification is the result of a comparison that ran to its end.
type Verification struct {
	Target   string    `json:"target"`
	Location string    `json:"location"` // the target's URL and bucket at that time
	Started  time.Time `json:"started"`
	Finished time.Time `json:"finished"`
	Compared string    `json:"compared"`
	Bytes    bool      `json:"bytes"` // all data was read
	Result   string    `json:"result"`

	Equal       int64 `json:"equal"`
	Differences int64 `json:"differences"`
	NotCompared int64 `json:"not_compared"`
}

// VerifyReport ends a comparison.
type VerifyReport struct {
	Bucket string `json:"bucket"`
	Prefix string `json:"prefix,omitempty"`
	Verification
	Reason    string `json:"reason"`     // why versions or only current objects were compared
	BytesRead int64  `json:"bytes_read"` // from the target
	Stored    bool   `json:"stored"`
	NotStored string `json:"not_stored,omitempty"` // why not

	// Attributes says that metadata, tags and locks were compared. Release 0.4 does not compare them.
	Attributes bool `json:"attributes"`
}

// VerifyFinding is an object or version that differs, or that could not be compared.
type VerifyFinding struct {
	Kind      string `json:"kind"`
	Key       string `json:"key"`                  // "" for the objects that a MinIO server counts but does not list
	RawKey    []byte `json:"key_base64,omitempty"` // only if the key is not valid UTF-8
	VersionID string `json:"version_id,omitempty"`
	Detail    string `json:"detail,omitempty"`
}

// VerifyProgress says how far a comparison is.
type VerifyProgress struct {
	Here      int64 `json:"here"`      // entries of the bucket that were compared
	AtTarget  int64 `json:"at_target"` // entries of the target that were looked up here; this comes second
	BytesRead int64 `json:"bytes_read"`
}

// VerifyObserver follows a running comparison. An error of Found ends it.
type VerifyObserver struct {
	Found    func(VerifyFinding) error
	Progress func(VerifyProgress)
}

// ListVerifications returns the results of a bucket's verifications.
var ListVerifications = shows[string, []Verification]("GET /v1/bucket/verify").parameter("bucket,required")

// Verifications returns the last result for each target of a bucket, the most recent first.
func (c *Client) Verifications(ctx context.Context, bucket string) ([]Verification, error) {
	return ListVerifications.Call(ctx, c, bucket)
}
