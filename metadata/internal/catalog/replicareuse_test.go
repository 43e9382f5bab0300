package catalog

import (
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

func TestReplicaReusesItsData(t *testing.T) {
	w := newReplicaBucket(t, false)
	w.b.must(&RaiseVersion{To: txn.Version9})
	current := func(key string) objects.Object { return w.version("r", key, objects.NullVersion) }
	write := func(op transfer.ReplicaOp, key string, size int64, complete func(*transfer.ReplicaWrite)) error {
		x := w.replicaWrite(op, objects.Object{Bucket: "r", Key: key, Size: size, ETag: "etag", Modified: testClock})
		x.Versioning = objects.Unversioned
		complete(&x)
		defer w.b.mustVerify()
		return w.WriteReplica(t.Context(), x)
	}
	link := func(key string, from objects.Object, remove, swap bool) error {
		return write(transfer.ReplicaLink, key, from.Size, func(x *transfer.ReplicaWrite) {
			x.From, _ = transfer.NewLinkSource(from, nil, remove)
			x.From.Swap = swap
		})
	}
	grow := func(key string, by, to int64) error {
		return write(transfer.ReplicaAppend, key, to, func(x *transfer.ReplicaWrite) {
			x.Content = &objects.Content{ID: x.Seen.ID, Part: w.part(by)}
			x.Content.Part.Number = 1
		})
	}
	w.ok(write(transfer.ReplicaPut, "a", 5, func(*transfer.ReplicaWrite) {}))
	w.ok(write(transfer.ReplicaPut, "b", 7, func(*transfer.ReplicaWrite) {}))
	short := current("a")
	w.is(grow("a", 3, 9), txn.ErrInvalid)
	w.ok(grow("a", 3, 8))
	w.is(grow("a", 3, 11), txn.ErrNotAppendable) // the part number is taken
	w.is(link("c", short, true, false), txn.ErrObjectChanged)
	w.is(link("c", current("a"), true, true), txn.ErrInvalid) // there is nothing to swap
	w.is(link("a", current("a"), true, false), txn.ErrInvalid)

	w.ok(link("c", current("a"), true, false))
	w.ok(link("b", current("c"), true, true))
	w.ok(link("c", current("c"), false, false))
	w.equal([]int64{current("b").Size, current("c").Size}, []int64{8, 7})
	w.equal(w.counters("r").Usage, objects.Usage{Objects: 2, Bytes: 15})

	w.ok(link("d", current("c"), false, false))
	w.is(grow("d", 1, 8), txn.ErrNotAppendable) // its parts are shared
	w.equal(w.counters("r").Usage, objects.Usage{Objects: 3, Bytes: 22})
}
