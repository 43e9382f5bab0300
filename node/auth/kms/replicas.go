package kms

import (
	"context"
	"math"
	"time"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
)

const (
	replicaPageSize   = 1000
	replicaAttempts   = 10
	replicaRetryDelay = 10 * time.Second
)

// ReplicaRegistry is the part of *metadata.Raft that WatchReplicas uses.
type ReplicaRegistry interface {
	Buckets(ctx context.Context, q metadata.BucketQuery) (page []metadata.Bucket, total int, err error)
	ObjectVersions(ctx context.Context, bucket string, q metadata.VersionQuery) (metadata.VersionPage, error)
	MarkVersionDamaged(ctx context.Context, o *metadata.Object) error
}

// NoteDataLoss tells WatchReplicas that a key was deleted although data may have needed it.
func (k *Keys) NoteDataLoss() { tick.Wake(k.dataLoss) }

// WatchReplicas runs until ctx ends. After each NoteDataLoss, it lets the source of every affected replica know.
func (k *Keys) WatchReplicas(ctx context.Context, r ReplicaRegistry) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-k.dataLoss:
		}
		err := k.markReplicas(ctx, r)
		for try := 1; err != nil && try < replicaAttempts && tick.Sleep(ctx, replicaRetryDelay) == nil; try++ {
			err = k.markReplicas(ctx, r)
		}
		if err != nil {
			k.cfg.Logger.Warn("cannot check whether replicas used a deleted KMS key; run partctl bucket verify at their sources", "err", err)
		}
	}
}

func (k *Keys) markReplicas(ctx context.Context, r ReplicaRegistry) error {
	buckets, _, err := r.Buckets(ctx, metadata.BucketQuery{Limit: math.MaxInt})
	if err != nil {
		return err
	}
	for _, b := range buckets {
		if !b.Replica {
			continue
		}
		if err := k.markReplica(ctx, r, b.Name); err != nil {
			return err
		}
	}
	return nil
}

// markReplica marks the first version whose key is lost as damaged. That makes the source compare the whole bucket.
func (k *Keys) markReplica(ctx context.Context, r ReplicaRegistry, bucket string) error {
	intact := map[sse.VersionID]bool{}
	q := metadata.VersionQuery{Limit: replicaPageSize}
	for {
		page, err := r.ObjectVersions(ctx, bucket, q)
		if err != nil {
			return err
		}
		for _, v := range page.Versions {
			h, _, isKMS := sse.SplitDataKey(v.DataKey)
			if !isKMS || v.Damaged || intact[h.Version] {
				continue
			}
			switch lost, err := k.Lost(ctx, h); {
			case err != nil:
				return err
			case lost:
				return r.MarkVersionDamaged(ctx, &v.Object)
			}
			intact[h.Version] = true
		}
		if page.NextKey == "" {
			return nil
		}
		q.Marker, q.VersionMarker = page.NextKey, page.NextVersion
	}
}
