package membership

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/events"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer/calls"
)

// Config holds the dependencies and settings of an Agent.
type Config struct {
	Dir    *Dir
	Calls  *calls.Client
	Events *events.Recorder
	Now    func() time.Time
	Logger *slog.Logger

	// Reopen shuts the node down with the given reason. The node is then opened again in the same process.
	Reopen func(reason error)
	// BeforeJoin is called on a member before it accepts a join token or a new node. After an error, the new node tries again.
	BeforeJoin func(context.Context) error

	Zone            string
	Seeds           []string
	BootstrapExpect int
	SeedsAreRunning bool
	OutGrace        tunable.Duration
	OwnOutGrace     bool     // the node overrides the cluster's out_grace
	DriveDirs       []string // the directories of the drives outside the data directory
	BackupDir       string   // the directory for registry backups; empty if none is configured

	// Secrets are the cluster's secrets, such as the cluster secret with which nodes authenticate each other. They
	// are sent to a new node that presents a join token, a temporary secret that an operator has created for it.
	Secrets datadir.Secrets
	// PrivateSecret is true if the node has neither seeds (addresses of other nodes) nor a configured cluster
	// secret. The node then generates the cluster secret itself, so no other node has that secret before the
	// cluster is bootstrapped.
	PrivateSecret bool

	Advertise      string
	PeerTLS        bool
	PeerOnLoopback bool
}

// Agent finds the node's cluster, opens the registry and handles the membership requests of other nodes. It exists
// for as long as the node runs, even if the registry is not usable. It is safe for concurrent use.
type Agent struct {
	// Opening is set once the node has begun to open its drives and its registry, unless that has failed.
	Opening atomic.Bool

	cfg       Config
	formation *formation
	// a random ID that distinguishes this process from one that was started from a copy of its data directory
	run layout.RequestID

	// member handles the requests that need an open registry. It is nil until Member.Activate is called, and
	// requests from other nodes can arrive before then.
	member atomic.Pointer[Member]

	outdated    atomic.Pointer[string] // why this release is too old for the node's registry; nil if it is not
	quarantined atomic.Pointer[string] // how this copy of the registry has diverged from the other nodes' copies; nil if it has not
	// describes the damage while the node waits for an operator to recover its copy of the registry; nil otherwise
	unusable atomic.Pointer[string]
	diverged divergedNodes

	registryConfig metadata.Config // set by OpenRegistry
}

// NewAgent returns the Agent for a node. It does not contact other nodes.
func NewAgent(cfg Config) *Agent {
	a, dir, id := &Agent{cfg: cfg, run: layout.NewRequestID()}, cfg.Dir, cfg.Dir.Identity()
	a.formation = &formation{
		identityStore: dir.identityStore,
		self:          id.Node, name: id.Name, expect: cfg.BootstrapExpect, seeds: cfg.Seeds,
		grace: cfg.OutGrace.Get(), ownGrace: cfg.OwnOutGrace,
		gossip: cfg.Calls.Gossip, call: a.callFormation, log: cfg.Logger, secrets: digestSecrets(cfg.Secrets),
		privateSecret: cfg.PrivateSecret, hostNamed: dir.hostNamed, nameIsSet: dir.cfg.Name != "", dataDir: dir.cfg.Path,
	}
	a.diverged.load(id)
	if len(cfg.Seeds) == 0 && cfg.BootstrapExpect == 0 {
		a.formation.expect = 1 // there are no other nodes to wait for
	}
	if cfg.SeedsAreRunning {
		a.formation.unreached = cfg.Calls.Gossip.MissingSeeds
	}
	if id.Cluster.IsZero() {
		a.formation.drives = datadir.FindUsedDrives(dir.cfg.Path, cfg.DriveDirs)
		a.formation.previousUse = a.previousUse()
	}
	return a
}

// FindCluster bootstraps or joins a cluster, and returns once the node belongs to it. If this release is too old
// for the data directory, FindCluster blocks until ctx ends.
func (a *Agent) FindCluster(ctx context.Context) error {
	if err := a.cfg.Dir.Identity().CheckVersion(); err != nil {
		return a.awaitUpgrade(ctx, err)
	}
	if err := a.formation.run(ctx); err != nil {
		return fmt.Errorf("find cluster: %w", err)
	}
	return nil
}

// CheckForeignCluster watches gossip for a short time after a restart. It returns an error if the node sees only
// members of another cluster. It also returns an error if it sees a cluster that was restored from a backup of the
// node's cluster, and so has replaced that cluster.
func (a *Agent) CheckForeignCluster(ctx context.Context) error {
	return a.formation.checkForeignCluster(ctx)
}

// LogForeignClusters periodically logs a warning if gossip shows nodes of another cluster. It runs until ctx ends.
func (a *Agent) LogForeignClusters(ctx context.Context) error {
	return a.formation.logForeignClusters(ctx)
}

// callFormation sends a membership request to the node at addr. That node serves it in HandleForm.
func (a *Agent) callFormation(ctx context.Context, addr string, req formRequest) (formReply, error) {
	ctx, cancel := context.WithTimeout(ctx, formationTimeout)
	defer cancel()
	req.Knows = metadata.Known
	return calls.JSON[formRequest, formReply](ctx, req, func(ctx context.Context, b []byte) ([]byte, error) {
		return a.cfg.Calls.Peers.CallAddr(ctx, addr, calls.Form, b)
	})
}

// formationTimeout is the timeout for one formRequest.
const formationTimeout = 3 * time.Second

// admitNew accepts a node that has no cluster yet. Nodes that bootstrap a cluster together were each set up by themselves,
// so none of them prepares for the others.
func (a *Agent) admitNew(ctx context.Context) (formReply, error) {
	if a.cfg.BootstrapExpect <= 1 {
		if err := a.cfg.BeforeJoin(ctx); err != nil {
			return formReply{}, err
		}
	}
	return a.formation.admitNew(), nil
}

// HandleForm handles a bootstrap, join or other membership request from another node, whose ID is `from`. The
// kinds of request are defined in protocol.go.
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
		return formReply{}, nil // the registry is not open yet; the caller will retry
	case req.Kind == formOwners:
		owners, err := member.findOwners(ctx, req.Drives)
		return formReply{Owners: owners}, err
	case req.Name != "":
		return member.checkName(ctx, req.Name, req.Node)
	case req.New:
		// The sender has no cluster yet, and asks only for the cluster ID. Accept the request only if this cluster
		// has a quorum. The call to Members tests that, because it is a linearizable read.
		if _, err := member.registry.Members(ctx); err != nil {
			return formReply{}, err
		}
		if err := checkRelease(req.Knows, member.registry.Version()); err != nil {
			return formReply{}, err
		}
		return a.admitNew(ctx)
	case a.formation.sentByOldNode(req):
		return formReply{Removed: true}, nil
	case req.Generation > 1 && a.sentByDuplicate(ctx, req):
		return formReply{}, errDuplicate
	}
	return member.addMember(ctx, req.Node, max(1, req.Generation))
}
