package nodebackup

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// ErrDamaged reports a description of a backup that cannot be used.
var ErrDamaged = errors.New("the file is damaged")

// Manifest describes one backup.
type Manifest struct {
	Summary
	Base  int              `json:"base"` // the backup with the whole registry; Number if this is one
	Index uint64           `json:"log_index"`
	Node  admin.BackupNode `json:"node"` // in a cluster, the one that served the backup

	// Others are the other nodes of a cluster, except for those that no backup in the directory has reached.
	Others []OtherNode `json:"other_nodes,omitempty"`
	// Inventory says that the registry begins with a list of what it needs, which any release can read.
	Inventory bool `json:"inventory,omitempty"`

	identity datadir.Identity
	// download is set while a new backup has no registry file. It gets the node's current registry instead.
	download func(io.Writer) error
}

// OtherNode has the settings of a node that did not serve the backup.
type OtherNode struct {
	Name string           `json:"name"`
	AsOf time.Time        `json:"as_of"` // earlier than the backup if the node was offline
	Node admin.BackupNode `json:"node"`
}

// Summary is the part of a Manifest that has no secrets.
type Summary struct {
	Number   int       `json:"number"`
	Created  time.Time `json:"created"`
	NodeName string    `json:"node_name"`
	Nodes    int       `json:"nodes,omitempty"` // of a cluster; 0 in a backup of a single node
	Buckets  int       `json:"buckets"`
	Objects  int       `json:"objects"`
	Versions int       `json:"versions"` // noncurrent versions and delete markers
	Users    int       `json:"users"`

	ClusterVersion int `json:"cluster_version,omitempty"` // absent before release 0.6

	Stored backupinventory.Stored `json:"stored,omitzero"` // absent before release 0.7

	Bytes     int64 `json:"bytes"`        // of the chunks or parts that it references
	Copied    int64 `json:"copied_bytes"` // those that it added to the directory, and its registry file
	LostParts int   `json:"lost_parts"`   // that the node could not read

	// Omissions describe the settings, the keys, and the objects of running migrations, that the backup lacks.
	Omissions   []string `json:"omissions,omitempty"`
	MissingKeys []string `json:"missing_keys,omitempty"` // the IDs of those key-encryption keys
}

// Complete reports whether the backup had all objects and settings when it was made.
func (s Summary) Complete() bool { return s.LostParts == 0 && len(s.Omissions) == 0 }

// OfCluster reports whether the backup has the parts of a cluster, and not the chunks of a single node.
func (s Summary) OfCluster() bool { return s.Nodes > 0 }

// OfLaterVersion reports whether only a later release can decode the backup's registry, and restore it.
func (s Summary) OfLaterVersion() bool { return s.ClusterVersion > int(metadata.Known) }

func (m *Manifest) errLaterVersion() error {
	return fmt.Errorf("%w: backup %d has cluster version %d, but this partctl reads up to %d; use the partctl of release %q or later",
		metadata.ErrNewer, m.Number, m.ClusterVersion, metadata.Known, m.Node.Release)
}

// checkInventory returns an error if this release cannot tell what the backup needs.
func (m *Manifest) checkInventory() error {
	if m.OfLaterVersion() && !m.Inventory {
		return m.errLaterVersion()
	}
	return nil
}

// lineage returns the cluster and those that it was restored from. Not every node knows the latter.
func (m *Manifest) lineage() []layout.ClusterID {
	ids := []layout.ClusterID{m.identity.Cluster}
	for _, n := range m.members() {
		if id, err := parseIdentity(n.Node.Identity); err == nil {
			ids = append(ids, id.Predecessors...)
		}
	}
	return ids
}

// sameOrigin reports whether two backups are of one cluster, or of clusters that were restored from one.
func (m *Manifest) sameOrigin(other *Manifest) bool {
	theirs := other.lineage()
	return slices.ContainsFunc(m.lineage(), func(id layout.ClusterID) bool { return slices.Contains(theirs, id) })
}

// parseIdentity decodes node.json. For a later version, it decodes only the fields that no release may change.
func parseIdentity(text []byte) (id datadir.Identity, _ error) {
	stable := struct {
		Version      *metadata.Version   `json:"version"`
		Name         *string             `json:"name"`
		Cluster      *layout.ClusterID   `json:"cluster"`
		Predecessors *[]layout.ClusterID `json:"predecessors"`
		RestoreHold  *bool               `json:"restore_hold"`
	}{&id.Version, &id.Name, &id.Cluster, &id.Predecessors, &id.RestoreHold}
	err := json.Unmarshal(text, &stable)
	if err == nil && id.Version <= metadata.Known {
		err = json.Unmarshal(text, &id)
	}
	return id, err
}

// parseNode checks what a restore relies on.
func (m *Manifest) parseNode() (err error) {
	if m.identity, err = parseIdentity(m.Node.Identity); err != nil {
		return err
	}
	paths := []string{m.Node.DataDir}
	for _, d := range m.Node.Drives {
		paths = append(paths, d.Dir)
	}
	for _, f := range m.Node.Files {
		paths = append(paths, f.Path)
	}
	if m.identity.Cluster.IsZero() || slices.ContainsFunc(paths, func(p string) bool { return !filepath.IsAbs(p) || filepath.Clean(p) != p }) {
		return errors.New("invalid description of the node")
	}
	return nil
}

type checkedManifest struct {
	SHA256 string          `json:"sha256"`
	Backup json.RawMessage `json:"backup"`
}

func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// savedManifest is a Manifest as its file has it.
//
// If the marker is damaged, releases before 0.6 take any directory for format 1. From format 2 on, they therefore find
// a placeholder in Node: a node of a later version, which they do not restore, and of an unknown cluster, whose
// directory they neither extend nor prune.
type savedManifest struct {
	Manifest
	Format int               `json:"format,omitempty"`
	Source *admin.BackupNode `json:"source,omitempty"` // the real Node
}

func (m *Manifest) encode(format int) ([]byte, error) {
	saved := savedManifest{Manifest: *m}
	if format >= partsFormat {
		identity, err := json.Marshal(datadir.Identity{Version: metadata.Version10, Name: m.NodeName, Cluster: layout.NewClusterID()})
		if err != nil {
			return nil, err
		}
		saved.Format = format
		saved.Source = &m.Node
		saved.Node = admin.BackupNode{Identity: identity, DataDir: m.Node.DataDir}
	}
	b, err := json.Marshal(saved)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(checkedManifest{digest(b), b})
	if len(text) > maxManifestBytes {
		return nil, fmt.Errorf("the nodes' settings files exceed the limit of %d MiB for a backup; make them smaller", maxManifestBytes>>20)
	}
	return text, err
}

func decodeManifest(b []byte, number int) (*Manifest, error) {
	var checked checkedManifest
	if err := json.Unmarshal(b, &checked); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if digest(checked.Backup) != checked.SHA256 {
		return nil, fmt.Errorf("%w: wrong checksum", ErrDamaged)
	}
	var saved savedManifest
	err := json.Unmarshal(checked.Backup, &saved)
	if saved.Source != nil {
		saved.Node = *saved.Source
	}
	if err == nil {
		err = saved.parseNode()
	}
	switch {
	case saved.Format > partsFormat, err != nil && saved.OfLaterVersion(): // pruning would delete a damaged backup
		return nil, fmt.Errorf("%w: this partctl cannot read the description of the backup; use a newer one", metadata.ErrNewer)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	case saved.Number != number:
		return nil, fmt.Errorf("%w: it describes backup %d", ErrDamaged, saved.Number)
	}
	return &saved.Manifest, nil
}
