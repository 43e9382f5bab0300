package datadir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/metadata"
)

// Identity is who a data directory belongs to. It is kept in node.json and
// changes only while a node finds its cluster, or is taken over by another.
type Identity struct {
	// Version is the version of a cluster that the node has pledged: no program that
	// does not know it may run here again.
	Version metadata.Version `json:"version"`
	Node    layout.NodeID    `json:"node"`
	Name    string           `json:"name"`

	// Held is true while an operator wants no later version to be pledged.
	Held bool `json:"held,omitempty"`

	// Cluster is the cluster the node belongs to, or has promised to be part
	// of while Formed is false. Zero: none yet.
	Cluster layout.ClusterID `json:"cluster"`
	// Formed is true once the cluster exists. From then on nothing changes.
	Formed bool `json:"formed"`
	// Proposer is the node that proposed Cluster and alone decides whether it
	// comes to exist. Zero for a node that joined a formed cluster.
	Proposer layout.NodeID `json:"proposer"`
	// Promised are the nodes that had promised when the proposer, this node,
	// formed the cluster; the first voters are among them.
	Promised []layout.NodeID `json:"promised,omitempty"`
	// Bootstrapped is true once this node, the proposer, told Raft the first
	// voters.
	Bootstrapped bool `json:"bootstrapped,omitempty"`
	// Store is the store in the data directory, from the node's first start on. Zero
	// after that: the data directory stores no chunks.
	Store layout.StoreID `json:"store"`
	// Retired equals Store while that is marked dead and has no slots left.
	Retired layout.StoreID `json:"retired_store,omitzero"`
	// Stores are those in directories of their own; see OpenStores.
	Stores []KnownStore `json:"stores,omitempty"`
	// NewStore is the next one while it is being made.
	NewStore layout.StoreID `json:"new_store,omitzero"`
	// Generation is that of the registry the node has, or is to have; 0 is the
	// first, as 1 is. It is taken, durably, before an empty registry is opened
	// in place of one that was given up.
	Generation metadata.Generation `json:"generation,omitempty"`
	// Registry is the generation whose registry was made in the directory. From
	// then on it must not be missing.
	Registry metadata.Generation `json:"registry,omitempty"`
	// Damage is why the generation before was given up, until the node has
	// caught up with the others again.
	Damage string `json:"damage,omitempty"`
	// Unusable is why the registry of this generation must not be opened as it is. Unlike one
	// that was given up, it stays in place until it is rebuilt or recovered.
	Unusable string `json:"registry_unusable,omitempty"`
	// RestoreHold is true from a restore, recovery or adoption until an operator releases it.
	// The node frees no chunk meanwhile, nor before GCPausedUntil.
	RestoreHold   bool      `json:"restore_hold,omitempty"`
	GCPausedUntil time.Time `json:"gc_paused_until,omitzero"`
	// PauseFeeds is true from a recovery from the mirror until the node has paused the change feeds.
	PauseFeeds bool `json:"pause_feeds,omitempty"`
	// Gossip is the address at which others reached the node last. Another of them may have it
	// by now.
	Gossip string `json:"gossip,omitempty"`
	// Released are proposals of this node that it gave up and never formed.
	Released []layout.ClusterID `json:"released,omitempty"`
	// Predecessors are the clusters that Cluster succeeded, oldest first.
	Predecessors []layout.ClusterID `json:"predecessors,omitempty"`
	// Successor is the cluster that the directory is being taken over into, step
	// by step. Until it is, the node does not start.
	Successor *Successor `json:"successor,omitempty"`
}

// CheckVersion returns nil if this program may run the node.
func (id Identity) CheckVersion() error {
	if id.Version > metadata.Known {
		return fmt.Errorf("%w: node %s was upgraded beyond what this release supports; install the release that the other nodes run", metadata.ErrNewer, id.Name)
	}
	return nil
}

// CurrentGeneration is the generation of the node's registry.
func (id Identity) CurrentGeneration() metadata.Generation { return max(1, id.Generation) }

// Made reports whether the registry of the current generation was formatted.
func (id Identity) Made() bool {
	if id.Registry == 0 && id.CurrentGeneration() == 1 {
		return !id.Store.IsZero() // as older programs marked it
	}
	return id.Registry == id.CurrentGeneration()
}

// Predecessor is the cluster that Cluster succeeded; zero if it is the first.
func (id Identity) Predecessor() (p layout.ClusterID) {
	if n := len(id.Predecessors); n > 0 {
		p = id.Predecessors[n-1]
	}
	return p
}

// Release gives up this node's proposal.
func (id *Identity) Release() { id.Released = append(slices.Clone(id.Released), id.Cluster) }

// ErrInUse reports a directory that a running process has locked.
var ErrInUse = errors.New("is in use by another process")

// IdentityFile is the file in a data directory that says whose it is.
const IdentityFile = "node.json"

const lockFile = "LOCK"

// Load reads the identity in dir. For an empty directory it makes one, which is kept
// once the node has found its cluster: nothing is written to what may be the mount
// point of a drive. It refuses a directory of another node: names are how an operator tells directories
// apart, and two swapped ones must not start. Without a name, the node has the one it had,
// and a new one is named for its ID. It refuses one that is half-way
// into a successor cluster, too. Whether this program may use the registry there is for
// CheckVersion to say.
func Load(dir, name string) (Identity, error) {
	id, err := read(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		if t, found, err := FindTrace(dir); name == "" && found && err == nil {
			name = t.Name
		}
		return newIdentity(name), nil
	case err != nil:
		return Identity{}, err
	case name != "" && id.Name != name:
		return Identity{}, fmt.Errorf("directory %s belongs to node %q (ID %s), not to %q; check data_dir and the node name, and that two drives were not swapped", dir, id.Name, id.Node, name)
	case id.Successor != nil:
		return Identity{}, fmt.Errorf("directory %s %w", dir, id.Successor.halfWay())
	}
	return id, nil
}

func newIdentity(name string) Identity {
	id := layout.NewNodeID()
	return Identity{Version: metadata.Version1, Node: id, Name: cmp.Or(name, "node-"+id.String()[:8])}
}

// HasCluster reports whether the node of a directory has a cluster, or may have one.
func HasCluster(dir string) bool {
	id, err := read(dir)
	return id.Formed || err != nil && !errors.Is(err, os.ErrNotExist)
}

// read reads node.json. It returns os.ErrNotExist if there is neither the file nor its copy.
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

// Save returns when the identity would survive power loss: write
// temporary, sync file, rename, sync directory.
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
	path := filepath.Join(dir, name)
	if err := writeSynced(path+".tmp", b); err != nil {
		return err
	}
	if err := os.Rename(path+".tmp", path); err != nil {
		return err
	}
	return syncDir(dir)
}

func writeSynced(path string, b []byte) (err error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if _, err := f.Write(b); err != nil {
		return err
	}
	return f.Sync()
}

func syncDir(dir string) error { return vfs.OS{}.SyncDir(dir) }

// Lock makes sure no other process uses dir until the file is closed. It refuses a
// directory that cannot hold a registry (CheckMmap).
func Lock(dir string) (*os.File, error) {
	if runtime.GOOS == "windows" {
		return nil, fmt.Errorf("open the data directory %s: %w on Windows; use Linux", dir, errors.ErrUnsupported)
	}
	f, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, explain(dir, err)
	}
	if err := checkMmap(dir, f); err != nil {
		return nil, errors.Join(fmt.Errorf("%w; %s", err, MmapAdvice), f.Close())
	}
	if err := vfs.TryLock(f.Fd()); err != nil {
		return nil, errors.Join(fmt.Errorf("directory %s %w: %w", dir, ErrInUse, err), f.Close())
	}
	return f, nil
}

// ErrCovered reports a directory in whose place another is since it was locked.
var ErrCovered = errors.New("the directory was replaced while in use, probably because a drive was mounted on it")

// Covered returns ErrCovered if dir is not the directory any more in which lock was
// taken. Fresh says that the process has kept no identity there.
func Covered(dir string, lock *os.File, fresh bool) error {
	covered := fmt.Errorf("%s: %w", dir, ErrCovered)
	if _, err := os.Stat(filepath.Join(dir, IdentityFile)); fresh && err == nil {
		return covered
	}
	mine, err := lock.Stat()
	if err != nil {
		return err
	}
	path := filepath.Join(dir, lockFile)
	if there, err := os.Stat(path); err != nil || os.SameFile(mine, there) {
		return nil
	}
	// Some file systems number their files anew. But no lock is had twice.
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	if vfs.TryLock(f.Fd()) != nil {
		return nil
	}
	return covered
}
