package catalog

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// incarnationGap is how far a restore advances the incarnation counter. A node takes a new incarnation number at
// each start, and uses it in the attempt IDs that name its chunks.
//
// The backup lacks the incarnations that were assigned after it was made, but their chunks are still on the
// drives. The gap keeps the restored registry from reusing the IDs of those chunks. Two restores of the same
// backup do assign the same incarnations. Their attempt IDs then differ in the sequence number.
const incarnationGap = 1 << 20

// firstTerm is the Raft term that is recorded in a restored registry. No leader can have a lower term.
const firstTerm = 1

// BeginHistory prepares restored or recovered rows for use with a new Raft log. It replaces the Raft configuration
// with servers and deletes the desired roles of the nodes. It advances the incarnation counter and the buckets'
// change numbers past any values that the lost log may have used. It also pauses the consumers of all change
// feeds, and blocks deleting versions in buckets with object lock (see objects.Machine.SkipLostVersions).
func BeginHistory(db *pebble.DB, servers []byte) (txn.Position, error) {
	m, err := OpenMachine(db)
	if err != nil {
		return txn.Position{}, err
	}
	m.Begin()
	m.Meta.Incarnation += layout.Incarnation(incarnationGap)
	err = errors.Join(m.DeleteKind(txn.RowDesiredRole), m.SetServers(servers), m.SkipLostVersions(), feeds.ControlAll(m.Machine, "", feeds.FeedPause))
	if err != nil {
		return txn.Position{}, errors.Join(err, m.Abandon())
	}
	err = m.Commit(m.Meta.Index, firstTerm)
	return m.Position(), err
}
