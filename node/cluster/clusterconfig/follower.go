package clusterconfig

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/peer/calls"
)

// Follower puts the registry's cluster values into effect on this node. It is safe for concurrent use.
type Follower struct {
	registry *metadata.Raft
	live     *clustersettings.Live
	log      *slog.Logger

	seen atomic.Pointer[uint64] // a version of the topology whose values are in effect

	peerEncrypts atomic.Bool // another node has default_encryption in its own settings, or Config.EncryptedBefore is set

	mu      sync.Mutex
	applied metadata.ClusterSettings
}

// NewFollower applies the values of the node's own copy of the registry, which needs no quorum.
func NewFollower(registry *metadata.Raft, live *clustersettings.Live, log *slog.Logger) *Follower {
	f := &Follower{registry: registry, live: live, log: log}
	if err := f.applyLocal(); err != nil {
		log.Warn("cannot read the cluster settings; will retry", "err", err)
	}
	return f
}

// Run applies each change that reaches the node's copy, until ctx ends.
func (f *Follower) Run(ctx context.Context) error {
	for {
		_, version := f.registry.LocalTopology()
		var retry <-chan time.Time
		if f.applyLocal() != nil { // the registry reports its own faults
			retry = time.After(time.Second)
		}
		select {
		case <-f.registry.TopologyChanged(version):
		case <-retry:
		case <-ctx.Done():
			return nil
		}
	}
}

// Sync applies every change that was acknowledged before the call. It fails without a quorum.
func (f *Follower) Sync(ctx context.Context) error {
	stored, err := f.registry.ClusterSettings(ctx)
	if err != nil {
		return err
	}
	f.apply(stored)
	return nil
}

// CatchUp puts values into effect that are at most metadata.PermissionsAge old. It asks the leader only if the node's copy may
// be older. A request's permission check would then have to ask, and now need not.
func (f *Follower) CatchUp(ctx context.Context) error {
	if f.registry.IsRecent() {
		return f.applyLocal()
	}
	return f.Sync(ctx)
}

// Await repeats CatchUp for as long as the registry is unavailable.
func (f *Follower) Await(ctx context.Context) error {
	for {
		if err := f.CatchUp(ctx); !errors.Is(err, metadata.ErrUnavailable) && ctx.Err() == nil {
			return err
		}
		if tick.Sleep(ctx, calls.StartRetry) != nil {
			return context.Cause(ctx)
		}
	}
}

func (f *Follower) applyLocal() error {
	_, version := f.registry.LocalTopology()
	if seen := f.seen.Load(); seen != nil && *seen == version {
		return nil
	}
	stored, err := f.registry.LocalClusterSettings()
	if err == nil {
		f.apply(stored)
		f.seen.Store(new(version))
	}
	return err
}

func (f *Follower) apply(stored metadata.ClusterSettings) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if stored.Revision <= f.applied.Revision {
		return
	}
	f.putInEffect(stored)
	f.log.Info("applied the cluster settings", "revision", stored.Revision)
}

// inheritEncryption turns default_encryption on until the cluster has a value for it.
func (f *Follower) inheritEncryption() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.peerEncrypts.Store(true)
	f.putInEffect(f.applied)
}

// inheritsEncryption reports whether inheritEncryption has been called, and no command has chosen a value in stored.
func (f *Follower) inheritsEncryption(stored metadata.ClusterSettings) bool {
	return f.peerEncrypts.Load() && !isChosen(stored)
}

// putInEffect needs f.mu.
func (f *Follower) putInEffect(stored metadata.ClusterSettings) {
	values := map[string]string{}
	if f.inheritsEncryption(stored) {
		values[encryptionKey] = "true"
	}
	maps.Copy(values, stored.Values)
	if err := f.live.SetCluster(values); err != nil {
		f.log.Warn("some cluster settings do not apply to this node", "err", err)
	}
	f.applied = stored
}

// current returns the record that is in effect. The caller must not modify it.
func (f *Follower) current() metadata.ClusterSettings {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.applied
}
