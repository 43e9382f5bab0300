package admin

import (
	"fmt"
	"time"

	"github.com/partstore/partstore/metadata"
)

// TakeoverTarget is the name of the target for the MinIO volume that a node runs on.
const TakeoverTarget = "minio-volume"

// The values of Takeover.State.
const (
	TakeoverCopying    = "copying"
	TakeoverPaused     = "paused"     // the copy waits for free space
	TakeoverIncomplete = "incomplete" // something cannot be copied without an operator
	TakeoverCopied     = "copied"     // every bucket is copied, and MinIO's files can be freed
	TakeoverChecking   = "checking"   // MinIO has run on the volume, and the node is looking for changes
	TakeoverChanged    = "changed"    // see Changes
	TakeoverResyncing  = "resyncing"
	TakeoverVerifying  = "verifying"
	TakeoverFreeing    = "freeing"
	TakeoverFreed      = "freed"
)

// Takeover is the state of a node that was started on a MinIO volume. Its lists of texts have at most 1,000 items.
type Takeover struct {
	Dir     string `json:"dir"`
	State   string `json:"state"`
	Problem string `json:"problem,omitempty"` // the node keeps trying
	Refusal string `json:"refusal,omitempty"` // why the last free or resync failed
	Advice  string `json:"advice,omitempty"`  // if set, it replaces the text of DescribeTakeover

	Buckets    int      `json:"buckets"`
	Finished   int      `json:"finished_buckets"`
	Incomplete []string `json:"incomplete_buckets,omitempty"`
	Total      Volume   `json:"total"`
	Left       Volume   `json:"left"`
	Failed     int64    `json:"failed"`   // versions of Left
	Verified   Volume   `json:"verified"` // by the running or last free

	Indexing         int   `json:"indexing_buckets,omitempty"`   // their clients get 503
	IndexSecondsLeft int64 `json:"index_seconds_left,omitempty"` // an estimate; 0 if it is unknown

	Changes  []string `json:"changes,omitempty"`  // by MinIO, since the node first started
	Warnings []string `json:"warnings,omitempty"` // settings, identities and changes that were not taken over
	Uncopied []string `json:"uncopied,omitempty"` // versions without a verified copy
	Kept     []string `json:"kept,omitempty"`     // files that free has left in Dir

	Conflicts      []string `json:"conflicts,omitempty"`        // versions whose keys both sides have changed
	Findings       int64    `json:"findings,omitempty"`         // all versions that Uncopied and Conflicts stand for
	DeletedByMinIO []string `json:"deleted_by_minio,omitempty"` // versions that only Partstore still has
	TooLarge       []string `json:"too_large,omitempty"`        // keys that do not fit even if the others are freed

	SpaceMissing int64  `json:"space_missing,omitempty"` // bytes that the copy lacks while MinIO's files are kept
	PartlyFreed  bool   `json:"partly_freed,omitempty"`  // MinIO no longer starts on the volume
	Backup       string `json:"backup,omitempty"`        // the last registry backup that free has made

	// LostAccess names the users, keys and S3 permissions that were not taken over, until an operator acknowledges them.
	LostAccess []string `json:"lost_access,omitempty"`
}

// NeedsAttention reports whether the copy may lack something that will not be copied without an operator.
func (t Takeover) NeedsAttention() bool {
	switch t.State {
	case TakeoverIncomplete, TakeoverPaused, TakeoverChecking, TakeoverChanged:
		return true
	}
	return t.Problem != "" || t.Failed > 0 || t.Findings > 0 || len(t.LostAccess) > 0
}

// DescribeTakeover explains a value of Takeover.State, and gives the next step.
func DescribeTakeover(state string) string {
	return map[string]string{
		TakeoverCopying: `the MinIO volume is being copied; "partctl migrate volume" shows the progress`,
		TakeoverPaused: `the copy of the MinIO volume is paused to leave free space for clients, and the rest is served from MinIO's files; ` +
			`enlarge the volume, or run "partctl migrate free --as-copied", after which you cannot go back to MinIO`,
		TakeoverIncomplete: `the copy of the MinIO volume is incomplete; "partctl migrate volume" shows what is missing`,
		TakeoverCopied:     `the MinIO volume is copied; check your applications, then delete MinIO's files with "partctl migrate free"`,
		TakeoverChecking:   "MinIO has run on the volume, and the node is looking for changes; make sure that MinIO is stopped",
		TakeoverChanged:    `MinIO has changed the volume, so the copy is not complete; stop MinIO, and take the changes over with "partctl migrate resync"`,
		TakeoverResyncing:  "the changes that MinIO made to the volume are being taken over",
		TakeoverVerifying:  "the copy of the MinIO volume is being verified, before MinIO's files are deleted",
		TakeoverFreeing:    "MinIO's files are being deleted as their copies are verified",
		TakeoverFreed:      "MinIO's files are deleted, and MinIO no longer starts on the volume",
	}[state]
}

// DescribeIndexTime explains a value of Takeover.IndexSecondsLeft.
func DescribeIndexTime(seconds int64) string {
	if seconds == 0 {
		return "the time left is not known yet"
	}
	return fmt.Sprintf("about %s left", time.Duration(seconds)*time.Second)
}

// OpenTakeover is a Takeover in a Status, until MinIO's files are freed. It has no names of objects or users.
type OpenTakeover struct {
	State          string `json:"state"`
	NeedsAttention bool   `json:"needs_attention"`
	Advice         string `json:"advice,omitempty"` // see Takeover
}

// FreeRequest is the request of FreeVolume.
type FreeRequest struct {
	// DiscardUncopied also deletes the versions without a verified copy that an earlier free has listed.
	DiscardUncopied bool `query:"discard_uncopied"`
	// AsCopied deletes the files of each key as soon as its copy is verified, so that a full volume can be copied.
	AsCopied bool `query:"as_copied"`
}

// ConflictSide is the store whose data wins a conflict.
type ConflictSide string

// The values of ConflictSide.
const (
	KeepMinIO     ConflictSide = "minio"
	KeepPartstore ConflictSide = "partstore"
)

// ResolveRequest is the request of ResolveVolume. It covers all listed conflicts, those of a bucket, or those of a key.
type ResolveRequest struct {
	Keep   ConflictSide `json:"keep"`
	Bucket string       `json:"bucket,omitempty"`
	Key    string       `json:"key,omitempty"`
}

// Check returns ErrInvalid if the request is malformed.
func (q ResolveRequest) Check() error {
	const maxName = 1024
	switch {
	case q.Keep != KeepMinIO && q.Keep != KeepPartstore:
		return fmt.Errorf("%w: keep must be %s or %s", ErrInvalid, KeepMinIO, KeepPartstore)
	case q.Key != "" && q.Bucket == "":
		return fmt.Errorf("%w: a key needs a bucket", ErrInvalid)
	case len(q.Key) > maxName || len(q.Bucket) > maxName:
		return fmt.Errorf("%w: the bucket or the key has more than %d bytes", ErrInvalid, maxName)
	}
	return nil
}

// The endpoints of the MinIO volume that a node runs on. All but the first return at once, and work in the background.
var (
	ShowTakeover = reveals[None, Takeover]("GET /v1/migration/volume")
	FreeVolume   = changes[FreeRequest, Takeover]("POST /v1/migration/volume/free", metadata.EventMigration, "verify the copy and delete MinIO's files", "discard_uncopied", "as_copied")
	ResyncVolume = changes[None, Takeover]("POST /v1/migration/volume/resync", metadata.EventMigration, "take over MinIO's changes")

	CopyMissingFromVolume = changes[None, Takeover]("POST /v1/migration/volume/copy-missing", metadata.EventMigration, "copy the missing versions of the MinIO volume")
	ResolveVolume         = changes[ResolveRequest, Takeover]("POST /v1/migration/volume/resolve", metadata.EventMigration, "resolve conflicts with the MinIO volume")
)
