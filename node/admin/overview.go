package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node/auth/policy"
)

// Look is the combined result of querying all nodes once.
type Look struct {
	Status  Status // not assessed
	Nodes   []Node
	Work    []Work // except the scrub, which is in Nodes
	Minutes traffic.Minutes
	Growth  Growth
	Stored  *Stored // nil if the registry did not respond
	S3URL   string
}

// Overview is the cluster at a glance: what the console and the status page show.
type Overview struct {
	Time    time.Time `json:"time"`
	Summary string    `json:"summary"` // one sentence
	// FaultTolerance is what health.FaultTolerance returns.
	FaultTolerance string `json:"fault_tolerance,omitempty"`
	// LastBackup is what LastBackup.Describe returns.
	LastBackup string `json:"last_backup,omitempty"`
	// Forecast is what Space.Forecast returns.
	Forecast string `json:"forecast,omitempty"`
	// CanRebuild is what health.CanRebuild returns.
	CanRebuild string `json:"can_rebuild,omitempty"`
	// Progress has the result of Work.Progress for each kind of Work.
	Progress map[string]string `json:"progress,omitempty"`
	// S3URL is the S3 endpoint of the responding node; "" if its S3 API is off.
	S3URL string `json:"s3_url,omitempty"`

	Status  Status  `json:"status"`
	Zones   []Zone  `json:"zones"`
	Work    []Work  `json:"work"`
	Space   Space   `json:"space"`
	Answers Answers `json:"answers"`
	Events  []Event `json:"events"` // the last ones, oldest first

	Nodes      []NodeSummary `json:"nodes"`
	Stored     *Stored       `json:"stored"` // null without quorum
	Throughput Throughput    `json:"throughput"`
}

// Zone is the nodes of a zone, or of a rack in one.
type Zone struct {
	Name  string      `json:"name"`
	Nodes []NodeBrief `json:"nodes"`
}

// NodeBrief summarizes the state of a node.
type NodeBrief struct {
	Name    string `json:"name"`
	State   string `json:"state"`             // up, troubled, draining, down or retired
	Trouble string `json:"trouble,omitempty"` // of a troubled one
	Leads   bool   `json:"leads,omitempty"`
}

// ShowOverview summarizes the cluster.
var ShowOverview = shows[None, Overview]("GET /v1/overview").inConsole(policy.ViewCluster)

// Overview asks for the cluster at a glance.
func (c *Client) Overview(ctx context.Context) (Overview, error) {
	return ShowOverview.Call(ctx, c, None{})
}
