package datadir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

// Identity is the content of node.json. It records which node and cluster a data directory belongs to, which
// drives ("stores") the node has, and the state of the node's copy of the registry (the metadata store that Raft
// replicates).
//
// Some fields track bootstrap. To bootstrap a cluster, one node, the proposer, picks a cluster ID and collects
// promises to join from other nodes. The proposer then either forms the cluster or withdraws the proposal.
//
// Other fields concern a restored cluster. Such a cluster has a new ID, but reuses the nodes and drives of an old
// cluster whose registry was restored from a backup or from a surviving copy.
type Identity struct {
	// Version is the node's minimum version. The node has promised never again to run a release that does not
	// support this cluster version.
	Version metadata.Version `json:"version"`
	Node    layout.NodeID    `json:"node"`
	Name    string           `json:"name"`

	// Held is true while an operator forbids raising Version, in order to keep a downgrade possible.
	Held bool `json:"held,omitempty"`

	// Cluster is the cluster that the node belongs to or, while Formed is false, has promised to join. It is zero
	// if there is no such cluster yet.
	Cluster layout.ClusterID `json:"cluster"`
	// Formed is true once the cluster exists. From then on, Cluster changes only if the node moves to a restored
	// cluster.
	Formed bool `json:"formed"`
	// Proposer is the node that proposed Cluster. Only that node decides whether the cluster is formed. Proposer
	// is zero if this node joined a cluster that was already formed.
	Proposer layout.NodeID `json:"proposer"`
	// Promised is set only on the proposer. It lists the nodes that had promised to join when the cluster was
	// formed. The initial Raft voters are chosen from them.
	Promised []layout.NodeID `json:"promised,omitempty"`
	// Bootstrapped is set only on the proposer. It is true once the proposer has given Raft the initial voters.
	Bootstrapped bool `json:"bootstrapped,omitempty"`
	// Drive is the drive inside the data directory. It is set during the node's first start. If it is zero in a
	// node that has completed its first start, the data directory has no drive and stores no chunks.
	Drive layout.DriveID `json:"store"`
	// Retired is set to the value of Store while that drive is marked dead and no placement group uses it.
	// Otherwise it is zero.
	Retired layout.DriveID `json:"retired_store,omitzero"`
	// Drives lists the node's drives other than Store; see OpenDrives.
	Drives []KnownDrive `json:"stores,omitempty"`
	// NewDrive is the ID of a drive that is being created and is not yet recorded in Store or Stores.
	NewDrive layout.DriveID `json:"new_store,omitzero"`
	// Generation numbers the successive copies of the registry that the node has had. When a copy is damaged, the
	// node discards it, increments Generation, and resyncs a new copy from the other nodes. Generation thus
	// identifies the current copy, or the copy that the node is about to create. Both 0 and 1 mean the first copy.
	// The incremented number is made durable before an empty registry is opened in place of a discarded one.
	Generation metadata.Generation `json:"generation,omitempty"`
	// Registry is the latest generation for which the node has created a registry in the directory. If this field
	// is lower than Generation, the node has yet to create the current copy. Once the two fields are equal, a
	// missing registry is an error.
	Registry metadata.Generation `json:"registry,omitempty"`
	// Damage is the reason why the previous copy of the registry was discarded. It is cleared when the new copy
	// has caught up with the other nodes.
	Damage string `json:"damage,omitempty"`
	// Unusable, if set, is the reason why the current copy of the registry must not be opened. The node sets it
	// instead of Damage when it does not discard a damaged copy but keeps it to rebuild the registry from it, for
	// example because the node is the only voter. The copy stays in place until it is rebuilt, recovered or
	// discarded.
	Unusable string `json:"registry_unusable,omitempty"`
	// RestoreHold is set when the registry is restored or recovered, or when the node joins a restored cluster.
	// The registry may then lack the records of recent chunks that are still needed, so the node deletes no chunks
	// until an operator clears RestoreHold.
	//
	// GCPausedUntil is the end of a pause in garbage collection that an operator has requested. The node deletes
	// no chunks before that time either.
	RestoreHold   bool      `json:"restore_hold,omitempty"`
	GCPausedUntil time.Time `json:"gc_paused_until,omitzero"`
	// PauseFeeds is set when the node is recovered from its mirror (see Mirror.Recover). It tells the node to
	// pause the change feeds, from which notifications and replication read. It is cleared once the node has
	// paused them.
	PauseFeeds bool `json:"pause_feeds,omitempty"`
	// Gossip is this node's last gossip address that worked, which the next start prefers. By then, the
	// address may have been reassigned to another node.
	Gossip string `json:"gossip,omitempty"`
	// Released lists the cluster IDs that this node proposed and then withdrew. Those clusters were never formed.
	Released []layout.ClusterID `json:"released,omitempty"`
	// Predecessors lists the clusters that Cluster was restored from, oldest first.
	Predecessors []layout.ClusterID `json:"predecessors,omitempty"`
	// RestoredFrom is the backup that this node last restored, if that is known.
	RestoredFrom RestorePoint `json:"restored_from,omitzero"`
	// LeftBehind lists the predecessors whose drives were given up, because a backup was restored to other machines.
	LeftBehind []layout.ClusterID `json:"left_behind,omitempty"`
	// FromBackup is true from CreateFromBackup until the node's first start. The directory then has a registry
	// although Registry is zero, and Name may be empty.
	FromBackup bool `json:"from_backup,omitempty"`
	// UsedKeys lists the IDs of the key-encryption keys in secrets.json that the node has run with, since release 0.8.
	// Only these are erased without an operator's command.
	UsedKeys []string `json:"used_keys,omitempty"`
	// SpareKeys lists the IDs of the keys that the node generated while its settings had another. Unless UsedKeys also
	// lists such a key, it has never encrypted anything.
	SpareKeys []string `json:"spare_keys,omitempty"`
	// RestoredKeys lists the IDs of the keys in secrets.json that the settings lacked during RestoreHold. They decrypt
	// until they are erased, because the restored registry may be older than a rotation.
	RestoredKeys []string `json:"restored_keys,omitempty"`
	// Diverged lists the other nodes that have reported a diverged registry.
	Diverged []DivergedCopy `json:"diverged,omitempty"`
	// RestoredCluster, if not nil, is the restored cluster that the directory is being moved into. The node does not
	// start until the move is finished.
	RestoredCluster *RestoredCluster `json:"successor,omitempty"`
}

// DivergedCopy identifies another node's copy of the registry. It is of no account in a cluster that was restored since.
type DivergedCopy struct {
	Cluster    layout.ClusterID    `json:"cluster"`
	Node       layout.NodeID       `json:"node"`
	Generation metadata.Generation `json:"generation"`
}

// CheckVersion returns an error if this release does not support the node's minimum version.
func (id Identity) CheckVersion() error {
	if id.Version > metadata.Known {
		return fmt.Errorf("%w: node %s was upgraded beyond what this release supports; install the release that the other nodes run", metadata.ErrNewer, id.Name)
	}
	return nil
}

// CurrentGeneration returns the generation of the node's registry, which is at least 1.
func (id Identity) CurrentGeneration() metadata.Generation { return max(1, id.Generation) }

// Made reports whether the registry of the current generation has been created.
func (id Identity) Made() bool {
	if id.Registry == 0 && id.CurrentGeneration() == 1 {
		return !id.Drive.IsZero() // older releases did not set id.Registry, but set id.Store only after creating the registry
	}
	return id.Registry == id.CurrentGeneration()
}

// Predecessor returns the cluster that Cluster was most recently restored from, or zero if Cluster is not a
// restored cluster.
func (id Identity) Predecessor() (p layout.ClusterID) {
	if n := len(id.Predecessors); n > 0 {
		p = id.Predecessors[n-1]
	}
	return p
}

// Release records that this node has withdrawn its proposal of id.Cluster.
func (id *Identity) Release() { id.Released = append(slices.Clone(id.Released), id.Cluster) }

// IdentityFile is the name of the file in a data directory that holds the Identity.
const IdentityFile = "node.json"

// Load reads the identity in dir.
//
// If dir has no identity, Load returns a new identity without saving it, because an empty directory may be the
// mount point of a drive that is not mounted. The caller saves the identity once the node has a cluster.
//
// The argument `name` is the node's configured name. If it is empty, the node keeps its previous name, and a new
// node is named after its ID. If it is not empty, Load rejects a directory whose node has a different name. That
// check keeps two nodes from starting if their directories were accidentally swapped.
//
// Load also rejects a directory whose move to a restored cluster is unfinished. It does not check the minimum
// version; use CheckVersion for that.
func Load(dir, name string) (Identity, error) {
	id, err := read(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		t, found, err := FindTrace(dir)
		if vfs.Inconclusive(err) {
			return Identity{}, fmt.Errorf("cannot check whether a node has used %s before: %w", dir, err)
		}
		if name == "" && found {
			name = t.Name
		}
		return newIdentity(name), nil
	case err != nil:
		return Identity{}, err
	case name != "" && id.Name != "" && id.Name != name:
		return Identity{}, fmt.Errorf("directory %s belongs to node %q (ID %s), not to %q; check data_dir and the node name, and that two drives were not swapped", dir, id.Name, id.Node, name)
	case id.RestoredCluster != nil:
		return Identity{}, fmt.Errorf("directory %s %w", dir, id.RestoredCluster.unfinishedError())
	}
	return id, nil
}

func newIdentity(name string) Identity {
	id := layout.NewNodeID()
	return Identity{Version: metadata.Version1, Node: id, Name: cmp.Or(name, "node-"+id.String()[:8])}
}

// HasCluster reports whether the node in dir belongs to a formed cluster. It also returns true if the identity is
// damaged or unreadable, because the node may then belong to a cluster.
func HasCluster(dir string) bool {
	id, err := read(dir)
	return id.Formed || err != nil && !errors.Is(err, os.ErrNotExist)
}

// read reads node.json. The error matches os.ErrNotExist only if the file is missing and there is no intact backup
// copy next to it (see filecopies.go).
func read(dir string) (Identity, error) {
	path := filepath.Join(dir, IdentityFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) && hasCopy(dir, IdentityFile) {
		return Identity{}, fmt.Errorf("%s is missing; %s", path, RestoreAdvice(dir, IdentityFile))
	}
	if err != nil {
		return Identity{}, err
	}
	id, err := parseIdentity(b)
	if err != nil {
		return Identity{}, fmt.Errorf("%s %w: %w; %s", path, errDamaged, err, RestoreAdvice(dir, IdentityFile))
	}
	return id, nil
}

func parseIdentity(b []byte) (id Identity, err error) {
	switch err := decodeChecked(b, &id); {
	case err != nil:
		return Identity{}, err
	case id.Version < metadata.Version1:
		return Identity{}, errors.New("no version")
	case id.Node.IsZero():
		return Identity{}, errors.New("no node ID")
	}
	return id, nil
}

// Save durably replaces the identity in dir. It writes and syncs a temporary file, renames the file, and syncs the
// directory.
func Save(dir string, id Identity) error {
	if err := writeChecked(dir, IdentityFile, id); err != nil {
		return fmt.Errorf("save identity: %w", err)
	}
	return nil
}

func writeJSON(dir, name string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return writeFile(dir, name, append(b, '\n'))
}

func writeFile(dir, name string, b []byte) error {
	return vfs.ReplaceFile(vfs.OS{}, filepath.Join(dir, name), b)
}

func syncDir(dir string) error { return vfs.OS{}.SyncDir(dir) }
