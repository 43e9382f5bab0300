package datadir

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/peer"
)

// ReplacementFile is the name of the file in a data directory that holds a Replacement.
const ReplacementFile = "replacement.json"

// Replacement is the note with which "partd replace-drive" says that a data directory is empty because its disk is new.
// A node that finds it never bootstraps a cluster, and does not wait for an offline node of its name.
type Replacement struct {
	Former layout.NodeID  `json:"former,omitzero"` // the node that had the old disk; zero if no trace file names it
	Drive  layout.DriveID `json:"drive,omitzero"`  // the drive on the old disk; zero if no trace file names it
	// Added lists the directories of the former node's added drives, if all its drives are lost. Each has a new disk.
	Added []string `json:"added,omitempty"`
}

// SaveReplacement durably writes r to dir.
func SaveReplacement(dir string, r Replacement) error { return writeJSON(dir, ReplacementFile, r) }

// LoadReplacement returns what SaveReplacement wrote, or nil if the file does not exist.
func LoadReplacement(dir string) (*Replacement, error) {
	path := filepath.Join(dir, ReplacementFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var r Replacement
	if err := json.Unmarshal(b, &r); err != nil {
		return nil, fmt.Errorf("%s is damaged; delete it: %w", path, err)
	}
	return &r, nil
}

// AwaitsNode reports whether the data directory dir, which has no cluster, holds at most what a waiting node or an
// interrupted join or recovery leaves behind.
func AwaitsNode(dir string) (bool, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return false, err
	}
	recovering := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == recoveringDir })
	for _, e := range entries {
		leftOver := IsOwnEntry(e.Name()) && (recovering || !e.IsDir())
		if !leftOver && !vfs.IsSystemEntry(e.Name()) {
			return false, nil
		}
	}
	return true, nil
}

// AskPeers asks the peers that the mirror lists. superseded says that one of them has a quorum without the mirror's node, or
// has moved to another cluster. silent says that one did not respond. secret is the cluster_secret setting, or "".
func (m Mirror) AskPeers(ctx context.Context, secret string) (superseded, silent bool, _ error) {
	peers, err := LoadPeers(m.Dir)
	if err != nil || len(peers) == 0 {
		return false, false, err
	}
	if secret == "" {
		saved, err := m.Secrets()
		if err != nil {
			return false, false, err
		}
		secret = saved.secrets().ClusterSecret
	}
	d := Directory{id: m.Identity, peers: peers}
	client, err := d.connect(secret)
	if err != nil {
		return false, false, err
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	responds := map[string]bool{}                         // by name, because the list includes former identities
	for i, err := range d.askAll(ctx, peer.ServiceTerm) { // this needs no quorum
		if isResponse(err) {
			responds[peers[i].Name] = true
		}
	}
	silent = slices.ContainsFunc(peers, func(p Peer) bool { return !responds[p.Name] && p.Name != m.Identity.Name })
	movedOn := func(err error) bool { return err == nil || errors.Is(err, peer.ErrWrongCluster) }
	superseded = slices.ContainsFunc(d.askAll(ctx, peer.ServiceMembers), movedOn)
	return superseded, silent, client.Close()
}

// isResponse reports whether the result of a call came from the node that was called, even if it is an error.
func isResponse(err error) bool {
	failures := []error{
		peer.ErrUnreachable, peer.ErrUnauthorized, peer.ErrWrongCluster, peer.ErrWrongNode, context.DeadlineExceeded, context.Canceled,
	}
	return !slices.ContainsFunc(failures, func(failure error) bool { return errors.Is(err, failure) })
}
