package admin

import (
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// MaintenanceRequest announces that a node may be offline for some time.
type MaintenanceRequest struct {
	Node   layout.NodeID `query:"node,required"`
	For    time.Duration `query:"for,required"` // from now; at most metadata.MaxMaintenance
	DryRun bool          `query:"dry_run"`
	// AllowDowntime starts the maintenance although requests may fail while the node is stopped.
	AllowDowntime bool `query:"allow_downtime,omitzero"`
}

// Maintenance is the response to a MaintenanceRequest.
type Maintenance struct {
	Done  bool        `json:"done"` // false after a dry run
	Until time.Time   `json:"until"`
	Stop  StopVerdict `json:"stop"` // of the node and all others in maintenance
}

var (
	// StartMaintenance starts the maintenance of a node, or sets a new end. Unless it is a dry run or
	// allows downtime, it fails with ErrMargin if the node cannot be stopped safely.
	StartMaintenance = changes[MaintenanceRequest, Maintenance]("POST /v1/maintenance", metadata.EventMember, "start maintenance", "node", "for", "allow_downtime", DryRunParam)

	// EndMaintenance ends the maintenance of a node. It also succeeds if there is none.
	EndMaintenance = changes[layout.NodeID, None]("DELETE /v1/maintenance", metadata.EventMember, "end maintenance", "node").parameter("node,required")
)
