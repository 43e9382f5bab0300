package membership

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// formRequest is a question of one node to another about their cluster.
type formRequest struct {
	Kind     formKind           `json:"kind"`
	Node     layout.NodeID      `json:"node"`               // the asking node
	Cluster  layout.ClusterID   `json:"cluster"`            // its proposal, if it asks for a promise
	Released []layout.ClusterID `json:"released,omitempty"` // proposals given up for good

	// Generation is that of the registry that asks to be let in.
	Generation metadata.Generation `json:"generation,omitempty"`
	// ByHand says that an operator wants the proposed cluster.
	ByHand bool `json:"by_hand,omitempty"`
	// Name, if set, asks first whether a new node of that name may join. Older
	// programs let it in at once.
	Name string `json:"name,omitempty"`

	// New says that the asking node has no cluster yet: it is told which this is, and
	// asks to be a member once it can pledge what that takes. Older programs do not
	// say it, and ask for both at once.
	New bool `json:"new,omitempty"`

	// Drives are those whose owner the asking node wants to know.
	Drives []layout.StoreID `json:"drives,omitempty"`

	// Version is what the node that is asked shall pledge, and Raises says that the
	// cluster does not have it yet. Hold is whether it shall hold the version.
	Version metadata.Version `json:"version,omitempty"`
	Raises  bool             `json:"raises,omitempty"`
	Hold    bool             `json:"hold,omitempty"`
}

type formKind string

const (
	formPromise    formKind = "promise" // be part of the cluster I propose
	formRelease    formKind = "release" // which of your proposals have you given up?
	formJoin       formKind = "join"    // let me into your cluster
	formMinVersion formKind = "pledge"  // run no program again that does not know a version
	formHold       formKind = "hold"    // pledge no later version, or do again
	formDuplicate  formKind = "twin"    // are you the same node as I am?
	formOwners     formKind = "owners"  // which nodes do these drives belong to?
)

// formReply answers a formRequest. When Accepted is false, the other fields
// say what the node belongs to instead.
type formReply struct {
	Accepted bool               `json:"accepted"`
	Cluster  layout.ClusterID   `json:"cluster"`
	Proposer layout.NodeID      `json:"proposer"`
	Formed   bool               `json:"formed"`
	Released []layout.ClusterID `json:"released,omitempty"` // own proposals given up for good
	Removed  bool               `json:"removed,omitempty"`  // the asking node may not join: an operator removed it
	Free     bool               `json:"free,omitempty"`     // nobody misses a node of that name
	Known    layout.NodeID      `json:"known,omitzero"`     // the node of that name, whose data is still needed
	Taken    bool               `json:"taken,omitempty"`    // another node has or had that name
	Process  *processReply      `json:"twin,omitempty"`
	Owners   *ownersReply       `json:"owners,omitempty"`
	Because  string             `json:"because,omitempty"` // why a node that is bound to nothing does not promise
}

func (r *formRequest) release(proposals ...layout.ClusterID) {
	for _, c := range proposals {
		if !slices.Contains(r.Released, c) {
			r.Released = append(r.Released, c)
		}
	}
}
