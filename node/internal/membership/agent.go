package membership

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/internal/calls"
	"github.com/partstore/partstore/node/internal/events"
)

// Config is what an Agent needs.
type Config struct {
	Dir    *Dir
	Calls  *calls.Client
	Events *events.Recorder
	Now    func() time.Time
	Logger *slog.Logger

	// Reopen makes the node shut down with the given reason, so that it is opened again.
	Reopen func(reason error)

	Zone            string
	Seeds           []string
	BootstrapExpect int
	OutGrace        time.Duration
	DriveDirs       []string // the directories of the additional drives
	BackupDir       string   // empty if the settings name none

	// Secrets are what a node with a join token receives.
	Secrets datadir.Secrets
	// PrivateSecret says that this node generates the cluster secret, so no other node has it yet.
	PrivateSecret bool

	Advertise      string
	PeerTLS        bool
	PeerOnLoopback bool
}

// Agent represents a node toward its cluster for as long as the node runs, with or without a usable
// registry. It is safe for concurrent use.
type Agent struct {
	cfg       Config
	formation *formation
	run       layout.RequestID // identifies this process

	// member is set by Member.Activate. The requests of other nodes can arrive before that.
	member atomic.Pointer[Member]

	outdated    atomic.Pointer[string] // why the registry needs a newer release, or nil
	quarantined atomic.Pointer[string] // how the registry has diverged, or nil
	unusable    atomic.Pointer[string] // why the registry needs recovery, or nil
	diverged    divergedNodes
}

// NewAgent returns the Agent of a node. It contacts no other node yet.
func NewAgent(cfg Config) *Agent {
	a, dir, id := &Agent{cfg: cfg, run: layout.NewRequestID()}, cfg.Dir, cfg.Dir.Identity()
	a.formation = &formation{
		identityStore: dir.identityStore,
		self:          id.Node, name: id.Name, expect: cfg.BootstrapExpect, seeds: cfg.Seeds, grace: cfg.OutGrace,
		gossip: cfg.Calls.Gossip, call: a.callFormation, log: cfg.Logger,
		privateSecret: cfg.PrivateSecret, hostNamed: dir.hostNamed, nameIsSet: dir.cfg.Name != "", dataDir: dir.cfg.Path,
	}
	if len(cfg.Seeds) == 0 && cfg.BootstrapExpect == 0 {
		a.formation.expect = 1 // there are no other nodes to wait for
	}
	if id.Cluster.IsZero() {
		a.formation.drives = datadir.FindUsedDrives(dir.cfg.Path, cfg.DriveDirs)
		a.formation.before = a.previousUse()
	}
	return a
}

// FindCluster bootstraps or joins a cluster, and returns once the node belongs to one. A node whose
// release is too old for its data directory waits until ctx ends.
func (a *Agent) FindCluster(ctx context.Context) error {
	if err := a.cfg.Dir.Identity().CheckVersion(); err != nil {
		return a.awaitUpgrade(ctx, err)
	}
	if err := a.formation.run(ctx); err != nil {
		return fmt.Errorf("find cluster: %w", err)
	}
	return nil
}

// CheckForeignCluster returns an error if a node that has just restarted finds itself among the nodes
// of another cluster. It returns nil once that is ruled out.
func (a *Agent) CheckForeignCluster(ctx context.Context) error {
	return a.formation.checkForeignCluster(ctx)
}

// LogForeignClusters warns about nodes of other clusters until ctx ends.
func (a *Agent) LogForeignClusters(ctx context.Context) error {
	return a.formation.logForeignClusters(ctx)
}

func (a *Agent) callFormation(ctx context.Context, addr string, req formRequest) (formReply, error) {
	ctx, cancel := context.WithTimeout(ctx, formationTimeout)
	defer cancel()
	return calls.JSON[formRequest, formReply](ctx, req, func(ctx context.Context, b []byte) ([]byte, error) {
		return a.cfg.Calls.Peers.CallAddr(ctx, addr, calls.Form, b)
	})
}

// formationTimeout bounds one formation call.
const formationTimeout = 3 * time.Second

// HandleForm answers other nodes' formRequests.
func (a *Agent) HandleForm(ctx context.Context, from layout.NodeID, req formRequest) (formReply, error) {
	member := a.member.Load()
	switch {
	case req.Node != from:
		return formReply{}, fmt.Errorf("formation request of node %s for %s", from, req.Node)
	case req.Kind == formPromise:
		return a.formation.promise(req)
	case req.Kind == formDuplicate:
		return formReply{Process: a.processReply()}, nil
	case req.Kind == formRelease:
		return a.formation.released(), nil
	case req.Kind == formMinVersion, req.Kind == formHold:
		err := a.setMinVersion(ctx, req)
		return formReply{Accepted: err == nil}, err
	case req.Kind != formJoin && req.Kind != formOwners:
		return formReply{}, fmt.Errorf("formation request of unknown kind %q", req.Kind)
	case member == nil:
		return formReply{}, nil // not yet
	case req.Kind == formOwners:
		owners, err := member.findOwners(ctx, req.Drives)
		return formReply{Owners: owners}, err
	case req.Name != "":
		return member.checkName(ctx, req.Name, req.Node)
	case req.New:
		_, err := member.registry.Members(ctx) // the cluster of this node works, and is no remnant
		return formReply{Accepted: err == nil, Cluster: a.cfg.Dir.Cluster()}, err
	}
	return member.addMember(ctx, req.Node, max(1, req.Generation))
}
