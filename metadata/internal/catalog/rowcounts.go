package catalog

import (
	"bytes"
	"context"
	"errors"
	"math"

	"github.com/cockroachdb/pebble/v2"
)

// countedRows is how many rows of a bookkeeping kind are counted before the rest is estimated.
const countedRows = 4096

// RowCounts counts the rows of this node's copy, at a cost that does not depend on the number of
// objects. Objects, versions, parts, garbage and feeds come from counters. If estimated is true, Memory
// and Internal were extrapolated from the size of their rows on disk.
//
// While the index is incomplete or damaged, it reads every row.
func (r *Catalog) RowCounts(ctx context.Context) (n RowCounts, estimated bool, err error) {
	db, err := r.replica.Acquire()
	if err != nil {
		return n, false, err
	}
	defer r.replica.Release(db)
	err = r.asTheyAre(func(rows pebble.Reader) error {
		complete, err := countersUsable(rows)
		if complete && err == nil {
			err = n.addCounters(rows)
		}
		if errors.Is(err, errIndexDamaged) || err == nil && !complete {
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

// addCounters adds the kinds of row that have a counter.
func (n *RowCounts) addCounters(rows pebble.Reader) error {
	garbage, err := garbageCount(rows)
	n.Garbage += int(garbage)
	return errors.Join(err, n.addFeeds(rows),
		eachShape(rows, func(_ shape, t tally) { n.Parts += int(t.Count) }),
		each(rows, rowUsage, (*usageRow).code, func(u usageRow) {
			n.Objects += int(u.Objects)
			n.Versions += int(u.NoncurrentObjects + u.DeleteMarkers)
		}))
}

func (n *RowCounts) addFeeds(rows pebble.Reader) error {
	consumers, err := readConsumers(rows, []byte{rowConsumer})
	for i := 0; i < len(consumers) && err == nil; i++ {
		c := &consumers[i]
		if n.Feed += int(c.retries.count); i == 0 || c.feedRef() != consumers[i-1].feedRef() {
			var feed feedRow
			feed, err = readFeed(rows, c.feedRef())
			n.Feed += int(feed.End.Entries - feed.Start.Entries)
		}
	}
	return err
}

// addKind adds the rows of a kind, unless it has a counter.
func (n *RowCounts) addKind(db Database, rows pebble.Reader, kind byte) (estimated bool, err error) {
	limit := math.MaxInt
	switch kind {
	case rowGarbage, rowPart, rowObject, rowMarker, rowVersion, rowEntry, rowRetry:
		return false, nil
	case rowAttempt, rowDone, rowRequest, rowExpiry, rowNames, rowRest, rowVersionID, rowStub, rowTrace, rowReference, rowPending:
		limit = countedRows
	}
	first, count := []byte{kind}, 0
	var next []byte // the first key that was not counted
	err = scan(rows, first, func(key, _ []byte) error {
		if count == limit {
			next = bytes.Clone(key)
			return errStop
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
	case rowAttempt, rowDone, rowRequest:
		n.Memory += count - counted
	default:
		n.Internal += count - counted
	}
	return next != nil, err
}
