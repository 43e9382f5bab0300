package replicate

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

// pageSize is the number of source versions that one step of a scan reads.
const pageSize = 1000

// extrasPhase begins the positions of a scan that has passed all keys of the source, and now lists an
// unsorted destination. No key sorts after it.
const extrasPhase = "\xff"

// scanner is what the scan of an ordinary bucket remembers between its pages. If that is lost, the
// listing of an unsorted destination starts again.
type scanner struct {
	unsorted bool // this scan has found that the destination does not list in byte order
	position string
	next     remote.Position // continues the listing at position
}

// compare returns the keys of the next page that may differ. Sync finds out with a HEAD request.
func (s *scanner) compare(ctx context.Context, l link) (keys []string, after string, done bool, err error) {
	start := l.consumer.Scan.After
	if strings.HasPrefix(start, extrasPhase) {
		return s.findExtras(ctx, l)
	}
	var theirs remote.Page
	if s.unsorted = s.unsorted && start != ""; !s.unsorted {
		theirs, err = l.dest.List(ctx, l.plan.prefix(), start)
		if s.unsorted = errors.Is(err, remote.ErrOrder); err != nil && !s.unsorted {
			return nil, "", false, fmt.Errorf("cannot list the destination: %w", err)
		}
	}
	keys, after, done, err = l.merge(ctx, theirs) // without a listing, that is every key of the source
	if done && s.unsorted {
		return keys, extrasPhase, false, err
	}
	return keys, after, done, err
}

// findExtras returns the keys in the next page of the destination that the source has deleted.
func (s *scanner) findExtras(ctx context.Context, l link) (keys []string, after string, done bool, err error) {
	start := l.consumer.Scan.After
	q := remote.Query{Prefix: l.plan.prefix()}
	if s.position == start {
		q.Position = s.next
	}
	page, err := l.dest.Browse(ctx, q)
	if err != nil {
		return nil, "", false, fmt.Errorf("cannot list the destination: %w", err)
	}
	expires, err := l.expiry(ctx)
	for i := 0; i < len(page.Entries) && err == nil; i++ {
		key := page.Entries[i].Key
		var g goal
		if g, err = l.wanted(ctx, key); g.absent && !expires(key) {
			keys = append(keys, key)
		}
	}
	if err != nil {
		return nil, "", false, err
	}
	pages, _ := strconv.Atoi(strings.TrimPrefix(start, extrasPhase)) // none at first
	s.position, s.next = fmt.Sprintf("%s%012d", extrasPhase, pages+1), page.Next
	return keys, s.position, !page.Truncated, nil
}

// merge compares one page of each listing, up to the key at which the shorter one ends.
func (l link) merge(ctx context.Context, theirs remote.Page) (keys []string, after string, done bool, err error) {
	prefix, start := l.plan.prefix(), l.consumer.Scan.After
	expires, err := l.expiry(ctx)
	if err != nil {
		return nil, "", false, err
	}
	ours, from, err := l.list(ctx, metadata.VersionQuery{Prefix: prefix, Marker: start, Limit: pageSize})
	if err != nil {
		return nil, "", false, err
	}
	end := ours.NextKey
	if theirs.Truncated && (end == "" || theirs.NextKey < end) {
		end = theirs.NextKey
	}
	versions, copies := ours.Versions, theirs.Entries
	for after = start; len(versions) > 0 || len(copies) > 0; {
		var key string
		if len(copies) == 0 || len(versions) > 0 && versions[0].Key < copies[0].Key {
			key = versions[0].Key
		} else {
			key = copies[0].Key
		}
		if end != "" && key > end {
			break
		}
		var have *remote.Entry
		if len(copies) > 0 && copies[0].Key == key {
			have, copies = &copies[0], copies[1:]
		}
		var own []metadata.ListedVersion
		own, versions = cutKey(versions, key)
		g, found := l.plan.goal(from, key, own)
		if !found && key == ours.NextKey || l.differs(g, have) && !(g.absent && expires(key)) { // the page may have cut off the version that counts
			keys = append(keys, key)
		}
		after = key
	}
	return keys, max(after, end), end == "", nil
}

func (l link) differs(g goal, have *remote.Entry) bool {
	if g.object == nil {
		return g.absent && have != nil
	}
	return have == nil || have.Size != g.object.Size || have.ETag != g.object.ETag || missedByFeed(l.consumer, g.object)
}
