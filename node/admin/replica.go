package admin

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/metadata"
)

// ReplicaService starts and ends the replica mode of buckets.
type ReplicaService interface {
	// MakeReplica turns an empty bucket into a replica, which only replication may write to.
	MakeReplica(ctx context.Context, bucket string) error

	// PromoteReplica turns a replica into an ordinary bucket, permanently.
	PromoteReplica(ctx context.Context, bucket string) error
}

// replicaRequest names the bucket whose mode changes.
type replicaRequest struct {
	Bucket string `json:"bucket"`
}

// replicaModeRequest names the bucket that becomes a replica.
type replicaModeRequest struct {
	replicaRequest
	Reuse bool `json:"reuse,omitempty"` // it need not be empty
}

var (
	makeReplica    = changes[replicaModeRequest, None]("POST /v1/bucket/replica", metadata.EventSettings, "make bucket a replica")
	promoteReplica = changes[replicaRequest, None]("POST /v1/bucket/promote", metadata.EventSettings, "promote replica")
)

// MakeReplica turns an empty bucket into a replica. It succeeds if the bucket is one already.
func (c *Client) MakeReplica(ctx context.Context, bucket string) error {
	return makeReplica.do(ctx, c, replicaModeRequest{replicaRequest{bucket}, false})
}

func (h *handler) makeReplica(ctx context.Context, req replicaModeRequest) error {
	if req.Reuse && h.cfg.Replication.ReuseAsReplica == nil {
		return fmt.Errorf("%w: this server does not support reuse", ErrInvalid)
	}
	AuditDetail(ctx, "bucket", req.Bucket)
	if req.Reuse {
		AuditDetail(ctx, "reuse", "true")
		return h.cfg.Replication.ReuseAsReplica(ctx, req.Bucket)
	}
	return h.cfg.Replicas.MakeReplica(ctx, req.Bucket)
}

// PromoteReplica lets clients write to a replica, and refuses its source from then on. It succeeds
// if the bucket has been promoted already.
func (c *Client) PromoteReplica(ctx context.Context, bucket string) error {
	return promoteReplica.do(ctx, c, replicaRequest{bucket})
}

func (h *handler) promoteReplica(ctx context.Context, req replicaRequest) error {
	AuditDetail(ctx, "bucket", req.Bucket)
	return h.cfg.Replicas.PromoteReplica(ctx, req.Bucket)
}

// SourceDefaults is how the source of a replica protects new objects, and what of that the replica lacks.
type SourceDefaults struct {
	Retention  Retention `json:"default_retention"`
	Encryption bool      `json:"default_encryption"`
	KMSKey     string    `json:"default_kms_key,omitempty"` // the key ID, if the default encryption is SSE-KMS

	LacksRetention  bool `json:"replica_lacks_retention"`  // it has none, or a shorter or weaker one
	LacksEncryption bool `json:"replica_lacks_encryption"` // it has none, or SSE-S3 in place of SSE-KMS
}
