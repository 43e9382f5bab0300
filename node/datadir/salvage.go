package datadir

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/peer"
)

// Salvage opens the stopped node's copy of the registry (the metadata store) without starting Raft, so that a
// cluster that has lost its quorum can be recovered from that copy. Directory.Survivor does the same for an intact
// copy. Salvage also accepts a copy that is damaged, or whose files were copied while the node was running.
//
// A node that finds its copy damaged discards it by moving it to a quarantine directory, and resyncs a new copy
// from the other nodes. If that resync has not finished, Salvage opens both copies, and returns the one with the
// more up-to-date log.
//
// secret is the cluster secret, for querying the other nodes. backupDir is the setting backup_dir, and may be
// empty.
func (d *Directory) Salvage(ctx context.Context, secret, backupDir string) (*metadata.Survivor, error) {
	if err := d.checkFormed(); err != nil {
		return nil, err
	}
	copies := d.copies()
	if len(copies) == 0 {
		return nil, fmt.Errorf("%w: node %q has not received one yet; run the recovery on another node", ErrNoCopy, d.id.Name)
	}
	client, err := d.connect(secret)
	if err != nil {
		return nil, err
	}
	if d.id.Unusable != "" {
		if err := FinishRebuild(d.path); err != nil {
			return nil, err
		}
	}
	var best *metadata.Survivor
	var errs []error
	for _, cfg := range copies {
		cfg.Node, cfg.Cluster, cfg.Peers = d.id.Node, d.id.Cluster, peer.Registry{Client: client}
		s, err := metadata.Salvage(ctx, cfg, SalvageSources(d.path, d.id, backupDir))
		if err != nil {
			errs = append(errs, err)
			continue
		}
		if best == nil || newer(s.Report(), best.Report()) {
			s, best = best, s
		}
		if s != nil {
			_ = s.Close() // the copy was only read, so a failure to close it loses nothing
		}
	}
	if best == nil {
		return nil, errors.Join(errs...)
	}
	if d.id.Unusable != "" || d.id.Damage != "" {
		best.MarkDamaged()
	}
	return best, nil
}

// newer reports whether log a is more up-to-date than log b, as Raft defines it.
func newer(a, b metadata.SurvivorReport) bool {
	return a.LastTerm > b.LastTerm || a.LastTerm == b.LastTerm && a.Last > b.Last
}

// copies returns the directory and generation of each copy of the registry that may hold data. The generation is a
// number that increases whenever the node discards a copy.
func (d *Directory) copies() (all []metadata.Config) {
	registry, now := filepath.Join(d.path, RegistryDir), d.id.CurrentGeneration()
	if d.id.Damage != "" {
		discarded := metadata.Config{Dir: quarantinedDir(d.path, now-1), Generation: now - 1}
		if _, err := os.Stat(discarded.Dir); errors.Is(err, os.ErrNotExist) && !d.id.Made() { // it has not been moved to quarantine yet
			discarded.Dir, discarded.Generation = registry, max(1, d.id.Registry)
		}
		all = append(all, discarded)
	}
	if d.id.Made() {
		all = append(all, metadata.Config{Dir: registry, Generation: now})
	}
	return all
}
