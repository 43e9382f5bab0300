package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// This file handles a damaged copy of the registry. There are three outcomes:
//
//   - If there are other voters, the node discards its copy and resyncs from them (see discardregistry.go).
//   - If the node is the only voter, it rebuilds the registry from intact files, mirrors and backups, provided
//     that the rebuild provably loses nothing.
//   - If the node is the only voter and a rebuild might lose data, the node leaves the files untouched, and waits
//     for an operator to run "partctl registry recover".
//
// Two fields of the node's identity (node.json) record the state across restarts. Unusable describes the damage of
// a copy that the node still has, and must rebuild before opening it. Damage describes why the node discarded its
// previous copy, and stays set until the new copy has resynced.

// errUnusable reports a damaged registry that the node can neither rebuild nor discard.
var errUnusable = errors.New("the registry is damaged and cannot be rebuilt automatically")

// openOrRebuild opens the node's registry. If markUnusable has marked the registry, openOrRebuild first rebuilds
// it.
//
// If the returned error wraps errRebuild, the node should restart and try a rebuild. If the error wraps only
// metadata.ErrDamaged, the node should discard its copy.
func (a *Agent) openOrRebuild(ctx context.Context, cfg metadata.Config, incoming net.Listener) (*metadata.Raft, error) {
	if why := a.cfg.Dir.Identity().Unusable; why != "" {
		if err := a.rebuildRegistry(ctx, cfg, why); err != nil {
			return nil, err
		}
	}
	cfg.Raft = raftStreams{incoming, a.registryPeers()}
	registry, err := metadata.Open(cfg)
	switch lost := errors.Is(err, metadata.ErrLost); {
	case lost && a.hasPeers():
		err = fmt.Errorf("%w: if other nodes serve the registry, resync it from them: partctl registry discard --data-dir %s; "+
			"if they do not, follow \"partctl health\" on another node, whose copy is newer than a backup. If no other node is left, see docs/guides/recover-quorum.md",
			err, terminal.Word(a.cfg.Dir.cfg.Path))
	case lost:
		err = fmt.Errorf("%w: if its drive is mounted, recover it from a backup: %s", err, a.recoverCommandLine())
	case errors.Is(err, metadata.ErrDamaged):
		// The failed metadata.Open has closed the Raft listener, so Open cannot be called a second time. The node
		// therefore restarts within its process, and rebuilds the registry then.
		err = errors.Join(err, errRebuild)
	}
	return registry, err
}

// errRebuild marks an error after which the node tries to rebuild its registry before it considers discarding it.
var errRebuild = errors.New("the node will rebuild it or resync it from other nodes")

// keepsDamaged reports whether the node should keep a registry that failed with err, and try to rebuild it. It
// returns true if the damage was found while opening the registry, or if the registry was open and had no other
// voter.
func (a *Agent) keepsDamaged(registry *metadata.Raft, err error) bool {
	if errors.Is(err, errRebuild) {
		return true
	}
	return errors.Is(err, metadata.ErrDamaged) && registry != nil &&
		!metadata.Voting(registry.Status().Servers, nil).HasOtherVoter(a.cfg.Dir.self)
}

// markUnusable records in node.json that the registry must be rebuilt or recovered before it is opened again.
func (a *Agent) markUnusable(reason error) error {
	why, _, _ := strings.Cut(reason.Error(), "\n")
	return a.cfg.Dir.Update(func(id *datadir.Identity) { id.Unusable = why })
}

// rebuildRegistry rebuilds the damaged registry. The argument `why` describes the damage. It returns
// metadata.ErrDamaged if the node should instead discard its copy and resync from other nodes. It returns
// errUnusable if a rebuild might lose data.
func (a *Agent) rebuildRegistry(ctx context.Context, cfg metadata.Config, why string) (err error) {
	dir, id := a.cfg.Dir.cfg.Path, a.cfg.Dir.Identity()
	// The damaged copy is the replacement for a discarded copy, and was still resyncing. Other nodes have the
	// registry, so discard this copy too.
	if id.Damage != "" {
		return fmt.Errorf("%w: %s", metadata.ErrDamaged, why)
	}
	if err := datadir.FinishRebuild(dir); err != nil {
		return err
	}
	s, err := a.salvage(ctx, cfg)
	if errors.Is(err, metadata.ErrDamaged) || errors.Is(err, metadata.ErrInvalid) {
		return fmt.Errorf("%w: %s; nothing intact was found", errUnusable, why)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	report := s.Report()
	peers, _ := datadir.LoadPeers(dir) // without them, a leader must confirm that there are other voters
	switch {
	case !s.OnlyVoter() && (report.Complete || len(peers) > 0):
		return fmt.Errorf("%w: %s", metadata.ErrDamaged, why)
	case report.Last < report.Stored:
		return fmt.Errorf("%w: %s; log entries %d to %d are lost", errUnusable, why, report.Last+1, report.Stored)
	case !report.Complete:
		return fmt.Errorf("%w: %s; log entries after %d may be lost", errUnusable, why, report.Last)
	}
	if err := datadir.RebuildRegistry(dir, func(dir string) error { return s.Rebuild(ctx, dir) }); err != nil {
		if EndsGeneration(err) { // a failed attempt must not discard the only copy
			err = errors.Join(err, errRebuild)
		}
		return fmt.Errorf("rebuild registry: %w", err)
	}
	a.cfg.Logger.Warn("rebuilt the damaged registry without loss; check the drive",
		"damage", why, "from", report.Source, "damaged_copy", filepath.Join(dir, datadir.DamagedDir))
	a.cfg.Events.RecordEvent(metadata.Event{Kind: metadata.EventRegistryRebuilt, Node: a.cfg.Dir.self, Reason: why})
	return a.cfg.Dir.Update(func(id *datadir.Identity) { id.Unusable = "" })
}

func (a *Agent) salvage(ctx context.Context, cfg metadata.Config) (*metadata.Survivor, error) {
	sources := datadir.SalvageSources(a.cfg.Dir.cfg.Path, a.cfg.Dir.Identity(), a.cfg.BackupDir)
	// Replace the mirror paths from node.json with the current ones, because the drives may now be mounted
	// elsewhere.
	sources.Mirrors = cfg.Mirrors.Dirs()
	return metadata.Salvage(ctx, cfg, sources)
}

// isOnlyVoter reports whether the readable files of the closed registry show no other voter.
func (a *Agent) isOnlyVoter(ctx context.Context) bool {
	s, err := a.salvage(ctx, a.registryConfig)
	if err != nil {
		return !a.hasPeers()
	}
	defer func() { _ = s.Close() }() // it was only read
	// An incomplete copy may predate the other voters, but two nodes always have only one.
	peers, err := datadir.LoadPeers(a.cfg.Dir.cfg.Path)
	return s.OnlyVoter() && (s.Report().Complete || err == nil && len(peers) < 2)
}

// awaitRecovery keeps a node with an unusable registry running, so that "partctl health" can tell the operator
// what to do. Meanwhile it tries the rebuild again, because files that it could not read may be intact.
//
// The node may be wrong about being the only voter, because the intact part of its registry can be too old to list
// the other voters. It therefore keeps asking any other nodes to add it with a new, empty copy. If a leader
// agrees, awaitRecovery returns metadata.ErrDamaged, which makes the node discard the damaged copy.
func (a *Agent) awaitRecovery(ctx context.Context, why error) error {
	text := why.Error()
	a.unusable.Store(&text)
	a.cfg.Logger.Error("the registry needs recovery; stop the node and run the command", "err", why, "command", a.recoverCommandLine())
	backoff := tick.Backoff{First: time.Second, Max: maxRebuildPause}
	for pause := backoff.First; !a.awaitAcceptance(ctx, pause); pause = backoff.Next(pause) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		switch err := a.rebuildRegistry(ctx, a.registryConfig, a.cfg.Dir.Identity().Unusable); {
		case err == nil:
			return fmt.Errorf("the registry was rebuilt after a temporary %w", metadata.ErrDiskFault)
		case !errors.Is(err, errUnusable):
			return err
		}
	}
	return fmt.Errorf("%w: %s", metadata.ErrDamaged, text)
}

// maxRebuildPause limits the pause between attempts to rebuild the registry, each of which reads all its files.
const maxRebuildPause = 10 * time.Minute

// awaitAcceptance reports whether a leader adds this node with an empty copy before the timeout.
func (a *Agent) awaitAcceptance(ctx context.Context, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return a.joinAs(ctx, a.cfg.Dir.Identity().CurrentGeneration()+1, func(accepted bool) bool { return accepted })
}

// needsRecovery returns an error while the node waits in awaitRecovery.
func (a *Agent) needsRecovery() error {
	if why := a.unusable.Load(); why != nil {
		return fmt.Errorf("%w: %s; stop the node and run: %s", metadata.ErrUnavailable, *why, a.recoverCommandLine())
	}
	return nil
}

// recoverCommand returns the command and arguments with which an operator recovers this node's copy of the
// registry.
func (a *Agent) recoverCommand() []string {
	abs := func(path string) string {
		if full, err := filepath.Abs(path); err == nil {
			return full
		}
		return path
	}
	words := []string{"partctl", "registry", "recover", "--data-dir", abs(a.cfg.Dir.cfg.Path)}
	if dir := a.cfg.BackupDir; dir != "" {
		words = append(words, "--backup-dir", abs(dir))
	}
	return words
}

func (a *Agent) recoverCommandLine() string { return terminal.Command(a.recoverCommand()) }

// UnusableStatus returns the status that the admin API reports while the node waits in awaitRecovery. At other
// times it returns nil.
func (a *Agent) UnusableStatus() *admin.Status {
	why := a.unusable.Load()
	if why == nil {
		return nil
	}
	self := admin.NodeRef{ID: a.cfg.Dir.self, Name: a.formation.name}
	return &admin.Status{
		Cluster: a.cfg.Dir.Cluster(), Node: self, Version: version.String(), Damaged: []admin.NodeRef{self},
		Recovery: &admin.Recovery{Node: self, Reason: *why, Others: a.hasPeers(), Command: a.recoverCommand()},
	}
}

// Recovery returns recovery instructions if the registry has no leader because its only voter has no usable copy.
// In all other cases it returns nil. s is the status of the cluster, and the argument `nodes` holds the status of
// each node.
//
// The instructions can include a command with which the operator recovers the registry from this node's copy. They
// include it if the damaged voter is another node, because this node's copy can replace the voter's. They omit it
// if the damaged voter is this node and the cluster has other nodes, because the other nodes' copies may be
// better.
func (a *Agent) Recovery(s admin.Status, nodes []admin.Node) *admin.Recovery {
	if s.Leader != nil {
		return nil
	}
	if damage := a.cfg.Dir.Identity().Damage; damage != "" && !s.Quorum().Known() && !a.hasPeers() {
		// This node has no peers, and has discarded the only copy of the registry. That happens only if an older
		// release performed the discard.
		return &admin.Recovery{Node: s.Node, Reason: damage, Command: a.recoverCommand()}
	}
	for _, node := range nodes {
		if node.Damage == "" || !s.Quorum().Single() || s.Voters[0].ID != node.ID {
			continue
		}
		r := &admin.Recovery{Node: node.Ref(), Reason: node.Damage, Others: len(nodes) > 1}
		if node.ID != a.cfg.Dir.self {
			r.Command = a.recoverCommand()
		}
		return r
	}
	return nil
}

// hasPeers reports whether peers.json lists other nodes. If the file cannot be read, hasPeers assumes that it
// does.
func (a *Agent) hasPeers() bool {
	peers, err := datadir.LoadPeers(a.cfg.Dir.cfg.Path)
	return err != nil || len(peers) > 0
}
