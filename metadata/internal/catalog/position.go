package catalog

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// successorSample is how many rows MissingRow looks for.
const successorSample = 1000

// MissingRow returns the key of a row that must have survived from before to after but has not, or
// nil. after has later entries, up to registry time then. Results and ended uploads stay for
// AttemptLifetime, their names are random, and nothing but time takes them away: if the latest of
// them are there, so is all that came before.
func MissingRow(before, after pebble.Reader, then layout.RegistryTime) (missing []byte, err error) {
	it, err := before.NewIter(&pebble.IterOptions{LowerBound: []byte{txn.RowExpiry}, UpperBound: []byte{txn.RowExpiry + 1}})
	if err != nil {
		return nil, err
	}
	for ok, n := it.Last(), 0; ok && n < successorSample; ok, n = it.Prev(), n+1 {
		key := it.Key()
		if len(key) < 10 || layout.RegistryTime(binary.BigEndian.Uint64(key[1:])) <= then {
			break // it may be gone by now, as those before it
		}
		if there, err := txn.GetRow(after, key, nil); err != nil {
			return nil, errors.Join(err, it.Close())
		} else if !there {
			missing = bytes.Clone(key[9:])
			break
		}
	}
	return missing, it.Close()
}

// incarnationGap is how far a restore moves the incarnations on. Those given
// after the backup was made are not in it, and the chunks of their attempts are
// still on the drives: an attempt of the restored registry must not have the ID
// of one of them. Another restore of the same backup gives the same incarnations;
// there it is the sequence numbers of the attempts that differ.
const incarnationGap = 1 << 20

// firstTerm is the term of the rows a history begins with. Its first leader has
// no earlier one.
const firstTerm = 1

// BeginHistory changes the rows that are of the old history alone: who the
// servers are, what was wished of them, and how far incarnations and versions went. It also
// pauses the consumers of all feeds.
func BeginHistory(db *pebble.DB, servers []byte) (txn.Position, error) {
	m, err := OpenMachine(db)
	if err != nil {
		return txn.Position{}, err
	}
	m.Begin()
	m.Meta.Incarnation += layout.Incarnation(incarnationGap)
	err = errors.Join(m.DeleteKind(txn.RowWish), m.SetServers(servers), m.SkipLostVersions(), feeds.ControlAll(m.Machine, "", feeds.FeedPause))
	if err != nil {
		return txn.Position{}, errors.Join(err, m.Abandon())
	}
	err = m.Commit(m.Meta.Index, firstTerm)
	return m.Position(), err
}
