package admin

import (
	"cmp"
	"context"
	"io"
	"time"

	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// BackupStart starts the backup of a cluster of any size.
type BackupStart struct {
	// NodeBackup describes the node that responded. Its AllSecrets also has the key-encryption keys of Others, and its
	// Identity has the predecessors of the cluster even if the node joined after the restore.
	NodeBackup

	// Cluster says that there are several members. The backup then copies parts instead of chunks. Any member can serve
	// and renew its hold, also after a restart.
	Cluster bool             `json:"cluster"`
	Version metadata.Version `json:"cluster_version"`
	// AwaitsData says that some parts are only in the backup that the cluster was restored from.
	AwaitsData bool `json:"awaits_data,omitempty"`

	Others   []BackupPeer `json:"others,omitempty"`   // the other members that described themselves
	Offline  []NodeRef    `json:"offline,omitempty"`  // the remaining ones
	Warnings []string     `json:"warnings,omitempty"` // one for each of those
}

// BackupPeer is another member of the cluster.
type BackupPeer struct {
	NodeRef
	Node BackupNode `json:"node"`
}

// BackupSnapshotRequest asks for the registry while a hold is in effect.
type BackupSnapshotRequest struct {
	Hold string `json:"hold"`
	// Reads is the newest cluster version that the client knows. Unless the node's is the same, the snapshot includes
	// its inventory.
	Reads int `json:"reads"`
}

// MaxBackupParts limits the parts of one request.
const MaxBackupParts = 4096

// BackupPartsRequest asks for parts of a snapshot's inventory while a hold is in effect.
type BackupPartsRequest struct {
	Hold  string                 `json:"hold"`
	Parts []backupinventory.Part `json:"parts"`
}

// BackupReport tells the cluster of a complete backup.
type BackupReport struct {
	Cluster   layout.ClusterID `json:"cluster_id"` // of the snapshot
	Created   time.Time        `json:"created"`    // of the snapshot
	Directory string           `json:"directory"`
	Number    int              `json:"number"`

	// Exposed says that other accounts can read the backup. It and Incomplete need cluster version 12.
	Exposed bool `json:"exposed,omitempty"`
	// Incomplete says that the backup does not count as complete, and is reported only because it is exposed.
	Incomplete bool `json:"incomplete,omitempty"`
}

// These routes work for any cluster, together with RenewBackup and EndBackup. BeginBackup remains for an older
// partctl, which would take a cluster for a single node.
var (
	StartBackup  = changes[None, BackupStart]("POST /v1/backup/start", NoEvent, "back up the cluster with its secrets").withToken()
	ReportBackup = changes[BackupReport, None]("POST /v1/backup/report", NoEvent, "record a complete backup").withToken()

	// ReadBackupSnapshot responds with a backup of the registry.
	ReadBackupSnapshot = DownloadEndpoint[BackupSnapshotRequest](reveals[BackupSnapshotRequest, None]("POST /v1/backup/snapshot").withToken())
	// ReadBackupParts responds with a stream of package backuppart, which has each part in the order of the request.
	ReadBackupParts = DownloadEndpoint[BackupPartsRequest](reveals[BackupPartsRequest, None]("POST /v1/backup/parts").withToken())
)

// BackupSnapshot writes a backup of the registry to w. After an error, the output is not a valid backup.
func (c *Client) BackupSnapshot(ctx context.Context, q BackupSnapshotRequest, w io.Writer) error {
	body, err := ReadBackupSnapshot.Download(ctx, c, q)
	if err != nil {
		return err
	}
	defer body.Close()
	out := &failing{w: w}
	if _, err := io.Copy(out, body); err != nil {
		return cmp.Or(out.err, unreachable(ctx, err))
	}
	return nil
}
