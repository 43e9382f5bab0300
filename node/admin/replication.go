package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/metadata"
)

// ReviewRequest asks for one page of a command that works through the keys of a replicated bucket.
type ReviewRequest struct {
	Bucket string `json:"bucket"`
	Target string `json:"target"`
	Prefix string `json:"prefix,omitempty"`
	After  string `json:"after,omitempty"` // Next of the previous page
	DryRun bool   `json:"dry_run,omitempty"`
}

// ReviewPage says what a command has done with some keys, or would do.
type ReviewPage struct {
	Effects []ReviewEffect `json:"effects"` // up to 10,000; the counts include the others
	ReviewCounts
	Next string `json:"next,omitempty"` // absent on the last page
}

// ReviewCounts counts versions, or the objects of an ordinary bucket.
type ReviewCounts struct {
	Copy      int64 `json:"copy"`
	Delete    int64 `json:"delete"`
	Overwrite int64 `json:"overwrite"`
	Update    int64 `json:"update"`   // of tags, ACL or lock
	Conflict  int64 `json:"conflict"` // the command cannot be carried out for them
}

// ReviewEffect is what happens to one version. Its action is the JSON name of a count.
type ReviewEffect struct {
	Key       string `json:"key"`
	VersionID string `json:"version_id,omitempty"`
	Action    string `json:"action"`
	Reason    string `json:"reason,omitempty"`
}

// ReplicaStatus says what a replica knows about its source. A source of cluster version 7 reports
// nothing but its writes.
type ReplicaStatus struct {
	Bucket    string    `json:"bucket"`
	Replica   bool      `json:"replica"`
	Reports   bool      `json:"source_reports"` // false: it is unknown whether the first copy is complete
	LastHeard time.Time `json:"last_heard,omitzero"`
	Complete  time.Time `json:"first_copy_complete,omitzero"`
	Refusing  time.Time `json:"refusing_since,omitzero"` // a source whose history does not continue the replica's

	// SourceDefaults is absent until a source has reported them, which needs cluster version 9 on both sites.
	SourceDefaults *SourceDefaults `json:"source_defaults,omitempty"`
}

// The routes that resume and inspect replication.
var (
	PreviewResume = reveals[ReviewRequest, ReviewPage]("POST /v1/feed/resume/preview")
	Prune         = changes[ReviewRequest, ReviewPage]("POST /v1/feed/prune", metadata.EventSettings, "prune the destination")
	CopyBack      = changes[ReviewRequest, ReviewPage]("POST /v1/feed/copy-back", NoEvent, "copy back from a replica")
	ShowReplica   = shows[string, ReplicaStatus]("GET /v1/bucket/replica").parameter("bucket")
)

// PreviewResume returns one page of what ResumeFeed would change at a target.
func (c *Client) PreviewResume(ctx context.Context, req ReviewRequest) (ReviewPage, error) {
	return PreviewResume.Call(ctx, c, req)
}

// Prune deletes or overwrites one page of the objects that replication has kept at a target.
func (c *Client) Prune(ctx context.Context, req ReviewRequest) (ReviewPage, error) {
	return Prune.Call(ctx, c, req)
}

// CopyBack copies one page of the versions that only a replica has to its source.
func (c *Client) CopyBack(ctx context.Context, req ReviewRequest) (ReviewPage, error) {
	return CopyBack.Call(ctx, c, req)
}

// ReplicaStatus returns what a bucket knows about its source.
func (c *Client) ReplicaStatus(ctx context.Context, bucket string) (ReplicaStatus, error) {
	return ShowReplica.Call(ctx, c, bucket)
}
