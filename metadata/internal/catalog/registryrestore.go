package catalog

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
)

// incarnationGap is how far a restore advances the incarnation counter. A node takes a new incarnation number from
// that counter at each start. The attempt IDs that name the node's chunks contain the incarnation and a sequence
// number.
//
// The backup lacks the incarnations that were assigned after it was made, but their chunks are still on the
// drives. The gap keeps the restored registry from reusing the IDs of those chunks. If the same backup is restored
// twice, both restored registries assign the same incarnations. Their attempt IDs still differ, because the
// sequence number begins at a random value at each start of a node.
const incarnationGap = 1 << 20

// firstTerm is the Raft term that is recorded in a restored registry. No leader can have a lower term.
const firstTerm = 1

// BeginHistory prepares a database that was restored from a backup, or recovered after a loss of quorum, for use
// with a new Raft log. The old log may have had later entries, which are lost. BeginHistory makes these changes:
//
//   - It replaces the Raft configuration with the argument `servers`, and deletes the roles (voter, non-voter or
//     removed) that operators had requested for nodes.
//   - It advances the incarnation counter and each bucket's change number, which numbers the bucket's object
//     versions and feed entries. This avoids reusing values that the lost log entries may have assigned.
//   - It pauses the consumers of all change feeds. Otherwise replication would delete every object at the
//     destination that is missing from the restored registry.
//   - If any bucket has object lock, it blocks the permanent deletion of versions in such buckets, because the
//     lost log entries may have locked those versions. This gives the operator time to set the locks again.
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

// LeaveMachines prepares a database that was restored from a backup for other machines. It removes the nodes and
// drives, which leaves every part awaiting its data, and forgets the last backup, which protected the old cluster.
func LeaveMachines(db *pebble.DB) error {
	m, err := OpenMachine(db)
	if err != nil {
		return err
	}
	m.Begin()
	err = errors.Join(m.raiseVersion(txn.Version10), topology.ForgetMachines(m.Machine.Machine.Machine), m.DeleteKind(txn.RowLastBackup))
	err = errors.Join(err, m.DeleteKind(txn.RowBackupSchedule), m.DeleteKind(txn.RowBackupRuns)) // its timer stays behind
	if err != nil {
		return errors.Join(err, m.Abandon())
	}
	return m.Commit(m.Meta.Index, m.Meta.Term)
}

// ForgetBackups prepares a database that was restored from a backup; see maintenance.ForgetBackups.
func ForgetBackups(db *pebble.DB) error {
	m, err := OpenMachine(db)
	if err != nil {
		return err
	}
	m.Begin()
	if err := maintenance.ForgetBackups(m.Machine); err != nil {
		return errors.Join(err, m.Abandon())
	}
	return m.Commit(m.Meta.Index, m.Meta.Term)
}

// AmendCredentials writes users and keys into a database that was restored from a backup. They must be changed
// copies of its rows, or belong to the root user, who needs no row.
func AmendCredentials(db *pebble.DB, users []access.User, keys []access.AccessKey) error {
	m, err := OpenMachine(db)
	if err != nil {
		return err
	}
	m.Begin()
	for _, u := range users {
		err = errors.Join(err, m.Put(access.UserKey(u.ID), u.Code))
	}
	for _, k := range keys {
		if k.User == access.RootUser {
			err = errors.Join(err, m.RegisterRoot(k.Created))
		}
		err = errors.Join(err, m.Put(access.AccessKeyKey(k.ID), k.Code))
	}
	if err != nil {
		return errors.Join(err, m.Abandon())
	}
	return m.Commit(m.Meta.Index, m.Meta.Term)
}
