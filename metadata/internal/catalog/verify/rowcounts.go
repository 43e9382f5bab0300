package verify

import (
	"bytes"
	"context"
	"errors"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// countedRows is how many rows (key-value pairs) of one kind addKind counts before it estimates the number of
// remaining rows. The limit applies only to kinds of bookkeeping rows that can be very numerous, such as index
// entries and stored command results.
const countedRows = 4096

// RowCounts counts the rows in this node's copy of the registry. Its cost normally does not depend on the number
// of objects, because the numbers of objects, versions, parts, garbage entries and feed entries come from stored
// counters. Bookkeeping rows, which are reported in n.Memory and n.Internal, have no counters. If there are many,
// their number is extrapolated from their size on disk, and estimated is true.
//
// Some of the counters are part of the registry's secondary index. While that index is incomplete or damaged,
// RowCounts reads every row instead.
func (r *Catalog) RowCounts(ctx context.Context) (n RowCounts, estimated bool, err error) {
	db, err := r.db.Replica.Acquire()
	if err != nil {
		return n, false, err
	}
	defer r.db.Replica.Release(db)
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		complete, err := maintenance.CountersUsable(rows)
		if complete && err == nil {
			err = n.addCounters(rows)
		}
		if errors.Is(err, objects.ErrIndexDamaged) || err == nil && !complete {
			n = RowCounts{}
			return CountRows(ctx, rows, &n)
		}
		for kind := 0; kind < math.MaxUint8 && err == nil; kind++ {
			var partly bool
			partly, err = n.addKind(db, rows, byte(kind))
			estimated = estimated || partly
		}
		return err
	})
	return n, estimated, err
}

// addCounters adds to n the number of rows of each kind that has a stored counter.
func (n *RowCounts) addCounters(rows pebble.Reader) error {
	garbage, err := objects.GarbageCount(rows)
	n.Garbage += int(garbage)
	return errors.Join(err, n.addFeeds(rows),
		objects.EachShape(rows, func(_ objects.Shape, t objects.Tally) { n.Parts += int(t.Count) }),
		txn.Each(rows, txn.RowUsage, (*objects.UsageRow).Code, func(u objects.UsageRow) {
			n.Objects += int(u.Objects)
			n.Versions += int(u.NoncurrentObjects + u.DeleteMarkers)
		}))
}

func (n *RowCounts) addFeeds(rows pebble.Reader) error {
	consumers, err := feeds.ReadConsumers(rows, []byte{txn.RowConsumer})
	for i := 0; i < len(consumers) && err == nil; i++ {
		c := &consumers[i]
		if n.Feed += int(c.Retries.Count); i == 0 || c.FeedRef() != consumers[i-1].FeedRef() {
			var feed objects.FeedRow
			feed, err = objects.ReadFeed(rows, c.FeedRef())
			n.Feed += int(feed.End.Entries - feed.Start.Entries)
		}
	}
	return err
}

// addKind counts or estimates the rows of one kind, which is the first byte of their keys. It skips the kinds that
// addCounters covers.
func (n *RowCounts) addKind(db txn.Database, rows pebble.Reader, kind byte) (estimated bool, err error) {
	limit := math.MaxInt
	switch kind {
	case txn.RowGarbage, txn.RowPart, txn.RowObject, txn.RowMarker, txn.RowVersion, txn.RowEntry, txn.RowRetry:
		return false, nil
	case txn.RowAttempt, txn.RowDone, txn.RowRequest, txn.RowExpiry, txn.RowRefCount, txn.RowRest, txn.RowVersionID, txn.RowStub, txn.RowTrace, txn.RowReference, txn.RowPending:
		limit = countedRows
	}
	first, count := []byte{kind}, 0
	var next []byte // the first key that was not counted
	err = txn.Scan(rows, first, func(key, _ []byte) error {
		if count == limit {
			next = bytes.Clone(key)
			return txn.ErrStop
		}
		count++
		n.add(key)
		return nil
	})
	counted := count
	if err == nil && next != nil {
		sample, sampleErr := db.EstimateDiskUsage(first, next)
		all, allErr := db.EstimateDiskUsage(first, []byte{kind, 0xff, 0xff})
		if err = errors.Join(sampleErr, allErr); sample > 0 && all > sample {
			count = int(float64(count) * float64(all) / float64(sample))
		}
	}
	switch kind {
	case txn.RowAttempt, txn.RowDone, txn.RowRequest:
		n.Memory += count - counted
	default:
		n.Internal += count - counted
	}
	return next != nil, err
}
