package verify

import (
	"cmp"
	"slices"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// This file is part of rowCheck (rowcheck.go), which reads all rows (key-value pairs) of the registry in key order
// and reports those that contradict each other. The first byte of a key gives the kind of row. Each kind has a
// method that receives the rest of the key, and the value. The methods whose names start with finish run after the
// last row.

// comparisonsRow checks the row with a bucket's results of "partctl bucket verify", which compares the bucket with
// a bucket in another object store.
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

// history checks the row with the history of a bucket that is replicated to other clusters. The history lists the
// checkpoints (positions in the bucket's sequence of changes) that the bucket last sent to its replicas.
func (k *rowCheck) history(key, value []byte) error {
	ref, rest, err := objects.SplitFeedKey(key)
	if len(rest) > 0 {
		return codec.ErrMalformed
	}
	k.histories = append(k.histories, ref)
	return cmp.Or(err, codec.Decode(value, new(transfer.History).Code))
}

// replica checks the row with the state of a replica. A replica is a read-only bucket in this cluster that is a
// copy of a bucket in another cluster.
func (k *rowCheck) replica(key, value []byte) error {
	k.replicas = append(k.replicas, string(key))
	return codec.Decode(value, new(transfer.ReplicaState).Code)
}

// finishReplicas checks that each replica state and each history belongs to an existing bucket. As an exception,
// the history of a deleted bucket may exist as long as the bucket's change feed does.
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

// restore decodes the row of a bucket's point-in-time restore, which returns the bucket's objects to their state
// at an earlier time. The buckets have not been read yet, so restoreOf checks the row later.
func (k *rowCheck) restore(key, value []byte) error {
	var r transfer.BucketRestore
	if err := codec.Decode(value, r.Code); err != nil || r.Bucket != string(key) {
		return cmp.Or(err, codec.ErrMalformed)
	}
	k.restores = append(k.restores, r)
	return nil
}

// restoreOf checks that b.Restoring is set if and only if a point-in-time restore of the bucket is running.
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
