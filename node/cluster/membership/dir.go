package membership

import (
	"context"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/node/datadir"
)

// DirConfig holds the arguments of OpenDir.
type DirConfig struct {
	Path string
	Lock *os.File // the lock on Path, which the caller holds
	Name string   // the "name" setting; may be empty

	// Standalone is true if the node knows of no other nodes to join or wait for, either from the operator's
	// settings or from what it saved in its data directory when it joined a cluster.
	Standalone bool
	// ForgetDeleted lets the node start a new cluster if its data directory was deleted. It is like Standalone,
	// but considers only the operator's settings: it is true if they refer to no other nodes.
	ForgetDeleted bool
	// Temporary is true if Path is deleted when the process ends. The node then writes no trace file. A trace file
	// is a marker outside Path that shows that a node has used the directory; see unmounted.go.
	Temporary bool
	// NewSecrets, if not nil, are cluster secrets that are not in the data directory yet. The Dir saves them the
	// first time that it writes node.json, the node's identity file, just before that write.
	NewSecrets *datadir.Secrets

	// Mirror copies the directory's files to its mirror on another drive. It is called after a file has changed,
	// and before anything relies on the change.
	Mirror func()
	// Announce publishes a newly saved identity to the other nodes.
	Announce func(datadir.Identity) error
	Logger   *slog.Logger
}

// Dir is the data directory of a running node: its identity, secrets, admin token and known peers.
// It is safe for concurrent use.
type Dir struct {
	*identityStore
	cfg       DirConfig
	log       *slog.Logger
	self      layout.NodeID // the node's ID when the directory was opened
	hostNamed bool          // true if the node has the default name, which is derived from the host name

	fresh      atomic.Bool                    // true if the directory had no node.json when it was opened, until saveIdentity writes one
	secrets    *datadir.Secrets               // DirConfig.NewSecrets until they are saved, then nil; guarded by identityStore.mu
	knownPeers atomic.Pointer[[]datadir.Peer] // the other members, including offline ones
	traceMu    sync.Mutex                     // serializes writes of the trace file
	vote       datadir.Vote                   // for the trace file; guarded by traceMu
	token      adminToken
}

// OpenDir reads the node's identity from node.json. For a new node, it generates an identity but does not save it
// yet.
func OpenDir(cfg DirConfig) (*Dir, error) {
	d := &Dir{cfg: cfg, log: cfg.Logger, secrets: cfg.NewSecrets}
	if err := d.forgetDeleted(); err != nil {
		return nil, err
	}
	id, err := datadir.Load(cfg.Path, cfg.Name)
	if err != nil {
		return nil, err
	}
	if id.Name == "" {
		id.Name = d.nameOfRestored(id.Node)
	}
	d.hostNamed = d.nameAfterHost(&id) && !onNewDisk(d.cfg.Path) // a replacement keeps the name
	d.identityStore, d.self = &identityStore{id: id, save: d.saveIdentity}, id.Node
	if id.Formed {
		d.loadPeers()
	}
	d.fresh.Store(datadir.LacksIdentity(cfg.Path))
	d.log = cfg.Logger.With("node", id.Name)
	return d, nil
}

// saveIdentity writes id to node.json durably, and then announces it. It fails if another file system has been
// mounted over the directory. The caller must hold d.mu.
func (d *Dir) saveIdentity(id datadir.Identity) error {
	if err := datadir.Covered(d.cfg.Path, d.cfg.Lock, d.fresh.Load()); err != nil {
		return err
	}
	d.fresh.Store(false)
	if d.secrets != nil {
		if err := datadir.SaveSecrets(d.cfg.Path, *d.secrets); err != nil {
			return err
		}
		d.secrets = nil
	}
	if err := datadir.Save(d.cfg.Path, id); err != nil {
		return err
	}
	d.cfg.Mirror()
	if id.Node != d.self {
		// The node had lost its data directory, and id is the former identity that it has just recovered (see
		// lostdatadir.go). This process still runs under the temporary ID d.self, so the node announces id only
		// after it has restarted.
		return nil
	}
	return d.cfg.Announce(id)
}

// ChangeSecrets applies change to the secrets that are stored in the data directory, and saves the result.
func (d *Dir) ChangeSecrets(change func(*datadir.Secrets)) error {
	d.mu.Lock() // saveIdentity also writes the secrets under this lock
	defer d.mu.Unlock()
	kept, err := datadir.LoadSecrets(d.cfg.Path)
	if err != nil {
		return err
	}
	change(&kept)
	if err := datadir.SaveSecrets(d.cfg.Path, kept); err != nil {
		return err
	}
	d.cfg.Mirror()
	return nil
}

// dirInterval is how often Watch checks the data directory.
const dirInterval = 500 * time.Millisecond

// Watch runs until ctx ends. It returns an error if the path of the data directory now leads to a different
// directory, usually because a drive was mounted over it. The error makes the node restart within its process, and
// use the new directory.
func (d *Dir) Watch(ctx context.Context) error {
	return tick.Every(ctx, dirInterval, func() error {
		return datadir.Covered(d.cfg.Path, d.cfg.Lock, d.fresh.Load())
	})
}
