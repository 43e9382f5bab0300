package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/version"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// A node gives up a damaged registry only if other voters can refill it (see rejoin.go). The only
// voter rebuilds it from what is intact, if that provably loses nothing. Otherwise it leaves the
// files as they are, and waits for an operator to run "partctl registry recover".

// errUnusable reports a damaged registry that the node can neither rebuild nor give up.
var errUnusable = errors.New("the registry is damaged and cannot be rebuilt automatically")

// openOrRebuild opens the node's registry, and rebuilds it first if it is damaged. It returns
// metadata.ErrDamaged if the copy is to be given up.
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
		// The registry has closed its listener, so the rebuild follows when the node is opened again.
		err = errors.Join(err, errRebuild)
	}
	return registry, err
}

// errRebuild marks damage after which the node tries a rebuild before it gives up its copy.
var errRebuild = errors.New("the node will rebuild it or resync it from other nodes")

// keepsDamaged reports whether the node keeps a registry that ended with err, to rebuild it.
func (a *Agent) keepsDamaged(registry *metadata.Raft, err error) bool {
	if errors.Is(err, errRebuild) {
		return true
	}
	return errors.Is(err, metadata.ErrDamaged) && registry != nil &&
		!slices.ContainsFunc(registry.Status().Servers, func(s metadata.Server) bool { return s.Voter && s.Node != a.cfg.Dir.self })
}

// markUnusable records durably that the registry must not be opened as it is.
func (a *Agent) markUnusable(reason error) error {
	why, _, _ := strings.Cut(reason.Error(), "\n")
	return a.cfg.Dir.Update(func(id *datadir.Identity) { id.Unusable = why })
}

// rebuildRegistry replaces a registry that was found damaged for the given reason.
func (a *Agent) rebuildRegistry(ctx context.Context, cfg metadata.Config, why string) (err error) {
	dir, id := a.cfg.Dir.cfg.Path, a.cfg.Dir.Identity()
	if id.Damage != "" { // it was being refilled, and so is not the last copy
		return fmt.Errorf("%w: %s", metadata.ErrDamaged, why)
	}
	if err := datadir.FinishRebuild(dir); err != nil {
		return err
	}
	sources := datadir.SalvageSources(dir, id, a.cfg.BackupDir)
	sources.Mirrors = cfg.Mirrors.Dirs() // drives may have changed places
	s, err := metadata.Salvage(ctx, cfg, sources)
	if errors.Is(err, metadata.ErrDamaged) || errors.Is(err, metadata.ErrInvalid) {
		return fmt.Errorf("%w: %s; nothing intact was found", errUnusable, why)
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	report := s.Report()
	switch {
	case !s.OnlyVoter():
		return fmt.Errorf("%w: %s", metadata.ErrDamaged, why)
	case report.Last < report.Stored:
		return fmt.Errorf("%w: %s; log entries %d to %d are lost", errUnusable, why, report.Last+1, report.Stored)
	case !report.Complete:
		return fmt.Errorf("%w: %s; log entries after %d may be lost", errUnusable, why, report.Last)
	}
	if err := datadir.RebuildRegistry(dir, func(dir string) error { return s.Rebuild(ctx, dir) }); err != nil {
		return fmt.Errorf("rebuild registry: %w", err)
	}
	a.cfg.Logger.Warn("rebuilt the damaged registry without loss; check the drive",
		"damage", why, "from", report.Source, "damaged_copy", filepath.Join(dir, datadir.DamagedDir))
	a.cfg.Events.RecordEvent(metadata.Event{Kind: metadata.EventRegistryRebuilt, Node: a.cfg.Dir.self, Reason: why})
	return a.cfg.Dir.Update(func(id *datadir.Identity) { id.Unusable = "" })
}

// awaitRecovery keeps a node with an unusable registry running, so that health can say what to do.
// What is left of the registry may be too old to name the other voters. So the node asks to be
// refilled, and gives up its copy if a leader agrees.
func (a *Agent) awaitRecovery(ctx context.Context, why error) error {
	text := why.Error()
	a.unusable.Store(&text)
	a.cfg.Logger.Error("the registry needs recovery; stop the node and run the command", "err", why, "command", a.recoverCommandLine())
	if !a.joinAs(ctx, a.cfg.Dir.Identity().CurrentGeneration()+1, func(accepted bool) bool { return accepted }) {
		return context.Cause(ctx)
	}
	return fmt.Errorf("%w: %s", metadata.ErrDamaged, text)
}

// needsRecovery returns an error while the node waits in awaitRecovery.
func (a *Agent) needsRecovery() error {
	if why := a.unusable.Load(); why != nil {
		return fmt.Errorf("%w: %s; stop the node and run: %s", metadata.ErrUnavailable, *why, a.recoverCommandLine())
	}
	return nil
}

// recoverCommand is the command that recovers this node's copy of the registry.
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

// UnusableStatus is the status of a node that waits in awaitRecovery, and nil for any other.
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

// Recovery says how to recover a registry that has no leader because its only voter has no usable
// copy, and is nil otherwise.
func (a *Agent) Recovery(s admin.Status, nodes []admin.Node) *admin.Recovery {
	if s.Leader != nil {
		return nil
	}
	if damage := a.cfg.Dir.Identity().Damage; damage != "" && len(s.Voters) == 0 && !a.hasPeers() {
		// An earlier release gave up the only copy.
		return &admin.Recovery{Node: s.Node, Reason: damage, Command: a.recoverCommand()}
	}
	for _, node := range nodes {
		if node.Damage == "" || len(s.Voters) != 1 || s.Voters[0].ID != node.ID {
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

// hasPeers reports whether the data directory names other nodes.
func (a *Agent) hasPeers() bool {
	peers, err := datadir.LoadPeers(a.cfg.Dir.cfg.Path)
	return err != nil || len(peers) > 0
}
