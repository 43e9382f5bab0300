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

// DirConfig says which data directory to open.
type DirConfig struct {
	Path string
	Lock *os.File // the caller's lock on Path
	Name string   // the setting "name"; may be empty

	// Standalone says that the settings name no other nodes.
	Standalone bool
	// ForgetDeleted lets the node start a new cluster if its data directory was deleted. It is like
	// Standalone, but ignores the seeds that were saved when the node joined.
	ForgetDeleted bool
	// Temporary says that Path is deleted when the process ends, so no marker is written outside it.
	Temporary bool
	// NewSecrets, unless nil, are saved together with the first change of the identity.
	NewSecrets *datadir.Secrets

	// Mirror is called after a file in the directory has changed, before anything relies on the change.
	Mirror func()
	// Announce tells the other nodes about an identity that has just been saved.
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
	hostNamed bool          // the node is named after its host by default

	fresh      atomic.Bool                    // node.json has not been written yet
	secrets    *datadir.Secrets               // not saved yet, or nil; guarded by mu
	knownPeers atomic.Pointer[[]datadir.Peer] // the other members, including offline ones
	tracing    sync.Mutex                     // orders the writes of the marker file
	token      ownToken
}

// OpenDir reads the node's identity. For a new node, it makes one without saving it.
func OpenDir(cfg DirConfig) (*Dir, error) {
	d := &Dir{cfg: cfg, log: cfg.Logger, secrets: cfg.NewSecrets}
	if err := d.forgetDeleted(); err != nil {
		return nil, err
	}
	id, err := datadir.Load(cfg.Path, cfg.Name)
	if err != nil {
		return nil, err
	}
	d.hostNamed = d.nameAfterHost(&id)
	d.identityStore, d.self = &identityStore{id: id, save: d.saveIdentity}, id.Node
	if id.Formed {
		d.loadPeers()
	}
	d.fresh.Store(datadir.LacksIdentity(cfg.Path))
	d.log = cfg.Logger.With("node", id.Name)
	return d, nil
}

// saveIdentity makes an identity durable, then announces it.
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
		return nil // it is announced when the node is opened again
	}
	return d.cfg.Announce(id)
}

// ChangeSecrets changes what the data directory keeps.
func (d *Dir) ChangeSecrets(change func(*datadir.Secrets)) error {
	d.mu.Lock() // as saveIdentity is called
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

// dirInterval is how often a node looks whether its data directory is still there.
const dirInterval = 500 * time.Millisecond

// Watch ends the node if a drive was mounted over its data directory. Opened
// again, it uses what is there.
func (d *Dir) Watch(ctx context.Context) error {
	return tick.Every(ctx, dirInterval, func() error {
		return datadir.Covered(d.cfg.Path, d.cfg.Lock, d.fresh.Load())
	})
}
