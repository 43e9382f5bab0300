package admin

import (
	"context"
	"net/http"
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

// MakeReplica turns an empty bucket into a replica. It succeeds if the bucket is one already.
func (c *Client) MakeReplica(ctx context.Context, bucket string) error {
	return c.callWith(ctx, "POST /v1/bucket/replica", replicaRequest{bucket}, nil)
}

func (h *handler) makeReplica(r *http.Request, req replicaModeRequest) (any, error) {
	if h.replicas == nil || req.Reuse && h.replication.ReuseAsReplica == nil {
		return noRoute(r)
	}
	auditDetail(r, "bucket", req.Bucket)
	if req.Reuse {
		auditDetail(r, "reuse", "true")
		return nil, h.replication.ReuseAsReplica(r.Context(), req.Bucket)
	}
	return nil, h.replicas.MakeReplica(r.Context(), req.Bucket)
}

// PromoteReplica lets clients write to a replica, and refuses its source from then on. It succeeds
// if the bucket has been promoted already.
func (c *Client) PromoteReplica(ctx context.Context, bucket string) error {
	return c.callWith(ctx, "POST /v1/bucket/promote", replicaRequest{bucket}, nil)
}

func (h *handler) promoteReplica(r *http.Request, req replicaRequest) (any, error) {
	if h.replicas == nil {
		return noRoute(r)
	}
	auditDetail(r, "bucket", req.Bucket)
	return nil, h.replicas.PromoteReplica(r.Context(), req.Bucket)
}
