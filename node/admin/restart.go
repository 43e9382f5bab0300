package admin

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// RestartProgress is the state of a rolling restart.
type RestartProgress struct {
	// Through is 0, or says that an unfinished restart covers the nodes whose incarnation is at most this.
	Through layout.Incarnation `json:"through"`
	Nodes   []RestartState     `json:"nodes"`
}

// RestartState is one node's part of RestartProgress.
type RestartState struct {
	NodeRef
	Incarnation layout.Incarnation `json:"incarnation"` // each start of any node takes a higher one
	HasTurn     bool               `json:"has_turn"`    // RestartNode has put it in maintenance, and FinishRestart has not ended that
	Manual      bool               `json:"manual"`      // always false: every node can restart itself
	NotReady    string             `json:"not_ready"`   // why it does not serve clients, or is about to stop
}

// InstalledProgram describes the program that a node would run after a restart.
type InstalledProgram struct {
	Release string `json:"release"`
	Differs bool   `json:"differs"` // the node runs another release
	Changed bool   `json:"changed"` // the program or a file with settings has changed since the node started
}

// RestartRequest asks one node to restart.
type RestartRequest struct {
	Node layout.NodeID `query:"node,required" json:"node"`
	// Incarnation is the node's current one, so that a repeated request does not restart it twice.
	Incarnation int64 `query:"incarnation,required" json:"incarnation"`
	// Release is the one that must be installed, so that no upgrade happens without its preparations.
	Release       string `query:"release,required" json:"release"`
	Through       int64  `query:"through,omitzero" json:"through"` // sets RestartProgress.Through
	AllowDowntime bool   `query:"allow_downtime,omitzero" json:"allow_downtime"`
}

var (
	// ShowRestart returns the state of a rolling restart.
	ShowRestart = shows[None, RestartProgress]("GET /v1/restart")

	// CheckRestart fails with ErrRefused unless the program that is installed on a node accepts the node's settings.
	CheckRestart = reveals[layout.NodeID, InstalledProgram]("GET /v1/restart/check").parameter("node,required")

	// RestartNode puts a node in maintenance, and returns before the node stops. It fails with ErrConflict if any node is in
	// maintenance or the incarnation is not current, and with ErrMargin if the node cannot be stopped safely.
	RestartNode = changes[RestartRequest, None]("POST /v1/restart", metadata.EventMember, "restart", "node", "release", "allow_downtime")

	// FinishRestart ends the maintenance that RestartNode started, if any.
	FinishRestart = changes[layout.NodeID, None]("DELETE /v1/restart", metadata.EventMember,
		"finish restart", "node").parameter("node,required")
)
