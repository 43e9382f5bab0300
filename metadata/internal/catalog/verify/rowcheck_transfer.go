package verify

import (
	"cmp"
	"slices"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// comparisonsRow checks the row with the results of comparing a bucket with buckets in other object stores.
func (k *rowCheck) comparisonsRow(key, value []byte) error {
	k.compared = append(k.compared, string(key))
	return codec.Decode(value, new(transfer.Comparisons).Code)
}

func (k *rowCheck) finishComparisons() {
	for _, bucket := range k.compared {
		if !k.buckets[bucket] {
			k.problem("bucket %q has comparison results but does not exist", bucket)
		}
	}
}

// history checks the row with the checkpoints that a bucket has sent to its replicas in other clusters.
func (k *rowCheck) history(key, value []byte) error {
	ref, rest, err := objects.SplitFeedKey(key)
	if len(rest) > 0 {
		return codec.ErrMalformed
	}
	k.histories = append(k.histories, ref)
	return cmp.Or(err, codec.Decode(value, new(transfer.History).Code))
}

// replica checks the row with the state of a replica, which is a read-only copy of a bucket in another cluster.
func (k *rowCheck) replica(key, value []byte) error {
	k.replicas = append(k.replicas, string(key))
	return codec.Decode(value, new(transfer.ReplicaState).Code)
}

// finishReplicas checks that each replica state and checkpoint history belongs to an existing bucket. A history
// may outlive its bucket while the bucket's change feed is still being delivered.
func (k *rowCheck) finishReplicas() {
	for _, name := range k.replicas {
		if !k.buckets[name] {
			k.problem("bucket %q has a replica state, but does not exist", name)
		}
	}
	for _, ref := range k.histories {
		if !k.buckets[ref.Bucket] && k.feeds[ref] == nil {
			k.problem("bucket %q has a replication history, but does not exist", ref.Bucket)
		}
	}
}

// restore decodes the row of a bucket's point-in-time restore. These rows sort before the buckets, so restoreOf
// checks them later.
func (k *rowCheck) restore(key, value []byte) error {
	var r transfer.BucketRestore
	if err := codec.Decode(value, r.Code); err != nil || r.Bucket != string(key) {
		return cmp.Or(err, codec.ErrMalformed)
	}
	k.restores = append(k.restores, r)
	return nil
}

// restoreOf checks that a bucket is marked as Restoring if and only if its restore is running.
func (k *rowCheck) restoreOf(b *objects.Bucket) {
	running := false
	if i := slices.IndexFunc(k.restores, func(r transfer.BucketRestore) bool { return r.Bucket == b.Name }); i >= 0 {
		running = k.restores[i].State == transfer.RestoreRunning
		k.restores = slices.Delete(k.restores, i, i+1)
	}
	if running != b.Restoring {
		k.problem("bucket %q and its restore disagree on whether it is running", b.Name)
	}
}
