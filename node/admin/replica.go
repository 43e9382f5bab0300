package admin

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// ReplicaRequest names the bucket whose mode changes.
type ReplicaRequest struct {
	Bucket string `json:"bucket"`
}

// ReplicaModeRequest names the bucket that becomes a replica.
type ReplicaModeRequest struct {
	ReplicaRequest
	Reuse bool `json:"reuse,omitempty"` // it need not be empty
}

// The routes that begin and end the role of a replica.
var (
	MakeReplica    = changes[ReplicaModeRequest, None]("POST /v1/bucket/replica", metadata.EventSettings, "make bucket a replica")
	PromoteReplica = changes[ReplicaRequest, None]("POST /v1/bucket/promote", metadata.EventSettings, "promote replica")
)

// MakeReplica turns an empty bucket into a replica. It succeeds if the bucket is one already.
func (c *Client) MakeReplica(ctx context.Context, bucket string) error {
	return MakeReplica.do(ctx, c, ReplicaModeRequest{ReplicaRequest{bucket}, false})
}

// PromoteReplica lets clients write to a replica, and refuses its source from then on. It succeeds
// if the bucket has been promoted already.
func (c *Client) PromoteReplica(ctx context.Context, bucket string) error {
	return PromoteReplica.do(ctx, c, ReplicaRequest{bucket})
}

// SourceDefaults is how the source of a replica protects new objects, and what of that the replica lacks.
type SourceDefaults struct {
	Retention  Retention `json:"default_retention"`
	Encryption bool      `json:"default_encryption"`
	KMSKey     string    `json:"default_kms_key,omitempty"` // the key ID, if the default encryption is SSE-KMS

	LacksRetention  bool `json:"replica_lacks_retention"`  // it has none, or a shorter or weaker one
	LacksEncryption bool `json:"replica_lacks_encryption"` // it has none, or SSE-S3 in place of SSE-KMS
}
