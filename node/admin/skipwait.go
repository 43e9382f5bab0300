package admin

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// WaitSkipped is the response of SkipWait.
type WaitSkipped struct {
	Skipped bool `json:"skipped"` // false if the node had nothing to wait for
}

// SkipWait lets a node pass the readiness probe for Kubernetes before its lost volumes are rebuilt.
var SkipWait = changes[layout.NodeID, WaitSkipped]("POST /v1/node/skip-wait", metadata.EventMember,
	"skip the wait for a rebuild", "node").parameter("node,required")
