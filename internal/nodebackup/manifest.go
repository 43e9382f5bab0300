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

	"github.com/partstore/partstore/internal/layout"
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

	Bytes     int64 `json:"bytes"`        // of the chunks that it references
	Copied    int64 `json:"copied_bytes"` // the chunks that it added to the directory, and its registry file
	LostParts int   `json:"lost_parts"`   // that the node could not read

	// Omissions describe the settings, the keys, and the objects of running migrations, that the backup lacks.
	Omissions   []string `json:"omissions,omitempty"`
	MissingKeys []string `json:"missing_keys,omitempty"` // the IDs of those key-encryption keys
}

// Complete reports whether the backup had all objects and settings when it was made.
func (s Summary) Complete() bool { return s.LostParts == 0 && len(s.Omissions) == 0 }

// OfCluster reports whether the backup has the parts of a cluster, and not the chunks of a single node.
func (s Summary) OfCluster() bool { return s.Nodes > 0 }

// origin is the same for a cluster and all that were restored from it.
func (m *Manifest) origin() layout.ClusterID {
	return slices.Concat(m.identity.Predecessors, []layout.ClusterID{m.identity.Cluster})[0]
}

// parseNode checks what a restore relies on.
func (m *Manifest) parseNode() error {
	if err := json.Unmarshal(m.Node.Identity, &m.identity); err != nil {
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

func (m *Manifest) encode() ([]byte, error) {
	b, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	return json.Marshal(checkedManifest{digest(b), b})
}

func decodeManifest(b []byte) (*Manifest, error) {
	var checked checkedManifest
	var m Manifest
	err := json.Unmarshal(b, &checked)
	if err == nil && digest(checked.Backup) != checked.SHA256 {
		err = errors.New("wrong checksum")
	}
	if err == nil {
		err = json.Unmarshal(checked.Backup, &m)
	}
	if err == nil {
		err = m.parseNode()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return &m, nil
}
