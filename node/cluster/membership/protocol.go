package membership

import (
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// formRequest is a request from one node to another about bootstrap, joining or other membership matters. Kind
// determines which fields are used. Agent.HandleForm handles the request.
//
// To bootstrap a cluster, one node proposes a new cluster ID, and asks the other nodes to promise to join that
// cluster. A node that has promised is bound to that proposal until the proposer withdraws it. See bootstrap.go.
type formRequest struct {
	Kind     formKind           `json:"kind"`
	Node     layout.NodeID      `json:"node"`               // the sender
	Cluster  layout.ClusterID   `json:"cluster"`            // the proposed cluster for formPromise; the sender's cluster for formMinVersion and formHold
	Released []layout.ClusterID `json:"released,omitempty"` // proposals that the sender knows to be permanently withdrawn

	// Generation, in a formJoin request, is the number that identifies the sender's copy of the registry. It rises
	// each time the sender discards its copy.
	Generation metadata.Generation `json:"generation,omitempty"`
	// ByHand, in a formPromise request, is true if an operator requested the bootstrap.
	ByHand bool `json:"by_hand,omitempty"`
	// Name, if set in a formJoin request, turns the request into a question: may a new node with this name join?
	// The answer is in the fields Free, Known and Taken of formReply. A receiver that runs an older release
	// ignores Name and adds the node immediately.
	Name string `json:"name,omitempty"`

	// New, in a formJoin request, is true if the sender has no cluster yet and only asks for the cluster ID. The
	// sender asks to become a Raft member in a later request. The two requests are separate because a new member
	// must first store a minimum version (see Version), which the sender can do only after it has saved the
	// cluster ID. Older releases do not set New, and ask for both in one request.
	New bool `json:"new,omitempty"`

	// Former, in a formJoin request, lists the earlier clusters whose data may be on the sender's drives.
	Former []layout.ClusterID `json:"former,omitempty"`

	// Drives, in a formOwners request, are the drives whose owners the sender wants to know.
	Drives []layout.DriveID `json:"drives,omitempty"`

	// Version, in a formMinVersion request, is the minimum version that the receiver must store. The receiver then
	// never runs a release that does not support this cluster version. Raises is true if the cluster has not
	// reached Version yet.
	//
	// Hold, in a formHold request, says whether to set or clear the upgrade hold, which keeps the cluster version
	// from rising.
	Version metadata.Version `json:"version,omitempty"`
	Raises  bool             `json:"raises,omitempty"`
	Hold    bool             `json:"hold,omitempty"`

	// Run identifies the process that asks to join; see processReply. Releases before 0.6 omit it.
	Run layout.RequestID `json:"run,omitzero"`
	// Knows is the highest cluster version that the sender supports. Releases before 0.6 omit it.
	Knows metadata.Version `json:"knows,omitempty"`
}

type formKind string

const (
	formPromise    formKind = "promise" // asks the receiver to promise to join a proposed cluster
	formRelease    formKind = "release" // asks which proposals the receiver has withdrawn
	formJoin       formKind = "join"    // asks to join the receiver's cluster
	formMinVersion formKind = "pledge"  // asks the receiver to raise its minimum version
	formHold       formKind = "hold"    // sets or clears the receiver's upgrade hold
	formDuplicate  formKind = "twin"    // asks the receiver to identify its process, to detect two processes with one node ID
	formOwners     formKind = "owners"  // asks which nodes own the given drives
)

// formReply is the response to a formRequest. If the responder refuses a formPromise request because it is bound
// to another cluster or proposal, Cluster, Proposer and Formed describe that cluster or proposal.
type formReply struct {
	Accepted bool               `json:"accepted"`
	Cluster  layout.ClusterID   `json:"cluster"`
	Proposer layout.NodeID      `json:"proposer"`
	Formed   bool               `json:"formed"`
	Released []layout.ClusterID `json:"released,omitempty"` // proposals that the responder has permanently withdrawn
	Removed  bool               `json:"removed,omitempty"`  // the requester may not join, because an operator removed it
	// Free is true if the name in formRequest.Name may be used, because no other member with that name holds data
	// that is still needed.
	Free    bool          `json:"free,omitempty"`
	Known   layout.NodeID `json:"known,omitzero"`  // if Free is false, the member that has the requested name and holds data that is still needed
	Taken   bool          `json:"taken,omitempty"` // true if Free is true although another node has or had the requested name
	Process *processReply `json:"twin,omitempty"`
	Owners  *ownersReply  `json:"owners,omitempty"`
	// OutGrace comes with Known. It is the cluster's out_grace, or zero if the responder overrides that.
	OutGrace time.Duration `json:"out_grace,omitempty"`
	// Because is the responder's reason for refusing a formPromise request. It is empty if the responder refuses
	// because it is bound to another cluster or proposal.
	Because string `json:"because,omitempty"`

	// Predecessors, LeftBehind and RestoreHold are those of the responder's identity. A new node takes them over.
	Predecessors []layout.ClusterID `json:"predecessors,omitempty"`
	LeftBehind   []layout.ClusterID `json:"left_behind,omitempty"`
	RestoreHold  bool               `json:"restore_hold,omitempty"`
	// A new node also takes over these, which would otherwise end once every data directory has been replaced.
	UpgradeHold   bool      `json:"upgrade_hold,omitempty"`
	GCPausedUntil time.Time `json:"gc_paused_until,omitzero"`
	// Secrets are those that a new node must have before it joins.
	Secrets []secretDigest `json:"secrets,omitempty"`
}

// release adds withdrawn proposals to r.Released, without duplicates.
func (r *formRequest) release(proposals ...layout.ClusterID) {
	for _, c := range proposals {
		if !slices.Contains(r.Released, c) {
			r.Released = append(r.Released, c)
		}
	}
}
