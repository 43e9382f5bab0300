package replicate

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/remote"
)

// pageSize is the number of source versions that one step of a scan reads.
const pageSize = 1000

// compare merges one page of each listing, up to the key at which the shorter one ends. It may
// return keys that need nothing: Sync finds that out with a HEAD request.
func (l link) compare(ctx context.Context) (keys []string, after string, done bool, err error) {
	prefix, start := l.plan.prefix(), l.consumer.Scan.After
	theirs, err := l.dest.List(ctx, prefix, start)
	if err != nil {
		return nil, "", false, fmt.Errorf("cannot list the destination: %w", err)
	}
	ours, from, err := l.list(ctx, metadata.VersionQuery{ListQuery: metadata.ListQuery{Prefix: prefix, Marker: start, Limit: pageSize}})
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
		if !found && key == ours.NextKey || l.differs(g, have) { // the page may have cut off the version that counts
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
