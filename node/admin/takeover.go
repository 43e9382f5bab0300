package admin

import "github.com/partstore/partstore/metadata"

// TakeoverTarget is the name of the target for the MinIO volume that a node runs on.
const TakeoverTarget = "minio-volume"

// The values of Takeover.State.
const (
	TakeoverCopying    = "copying"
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

	Buckets    int      `json:"buckets"`
	Finished   int      `json:"finished_buckets"`
	Incomplete []string `json:"incomplete_buckets,omitempty"`
	Total      Volume   `json:"total"`
	Left       Volume   `json:"left"`
	Failed     int64    `json:"failed"`   // versions of Left
	Verified   Volume   `json:"verified"` // by the running or last free

	Changes  []string `json:"changes,omitempty"`  // by MinIO, since the node first started
	Warnings []string `json:"warnings,omitempty"` // settings, identities and changes that were not taken over
	Uncopied []string `json:"uncopied,omitempty"` // found by the last verification
	Kept     []string `json:"kept,omitempty"`     // files that free has left in Dir

	// LostAccess names the users, keys and S3 permissions that were not taken over, until an operator acknowledges them.
	LostAccess []string `json:"lost_access,omitempty"`
}

// NeedsAttention reports whether the copy may lack something that will not be copied without an operator.
func (t Takeover) NeedsAttention() bool {
	return t.Problem != "" || t.Failed > 0 || len(t.LostAccess) > 0 || t.State == TakeoverIncomplete || t.State == TakeoverChecking || t.State == TakeoverChanged
}

// DescribeTakeover explains a value of Takeover.State, and gives the next step.
func DescribeTakeover(state string) string {
	return map[string]string{
		TakeoverCopying:    `the MinIO volume is being copied; "partctl migrate volume" shows the progress`,
		TakeoverIncomplete: `the copy of the MinIO volume is incomplete; "partctl migrate volume" shows what is missing`,
		TakeoverCopied:     `the MinIO volume is copied; check your applications, then delete MinIO's files with "partctl migrate free"`,
		TakeoverChecking:   "MinIO has run on the volume, and the node is looking for changes; make sure that MinIO is stopped",
		TakeoverChanged:    `MinIO has changed the volume, so the copy is not complete; stop MinIO, and take the changes over with "partctl migrate resync"`,
		TakeoverResyncing:  "the changes that MinIO made to the volume are being taken over",
		TakeoverVerifying:  "the copy of the MinIO volume is being verified, before MinIO's files are deleted",
		TakeoverFreeing:    "the copy of the MinIO volume is verified, and MinIO's files are being deleted",
		TakeoverFreed:      "MinIO's files are deleted, and MinIO no longer starts on the volume",
	}[state]
}

// OpenTakeover is a Takeover in a Status, until MinIO's files are freed. It has no names of objects or users.
type OpenTakeover struct {
	State          string `json:"state"`
	NeedsAttention bool   `json:"needs_attention"`
}

// awaitsFree reports whether all that is left to do is to free MinIO's files.
func (t OpenTakeover) awaitsFree() bool {
	return !t.NeedsAttention && (t.State == TakeoverCopied || t.State == TakeoverVerifying || t.State == TakeoverFreeing)
}

// FreeRequest is the request of FreeVolume.
type FreeRequest struct {
	// DiscardUncopied also deletes the objects and identities that have no verified copy.
	DiscardUncopied bool `query:"discard_uncopied"`
}

// The endpoints of the MinIO volume that a node runs on. The last two return at once, and work in the background.
var (
	ShowTakeover = reveals[None, Takeover]("GET /v1/migration/volume")
	FreeVolume   = changes[FreeRequest, Takeover]("POST /v1/migration/volume/free", metadata.EventMigration, "verify the copy and delete MinIO's files", "discard_uncopied")
	ResyncVolume = changes[None, Takeover]("POST /v1/migration/volume/resync", metadata.EventMigration, "take over MinIO's changes")
)
