package membership

import (
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// formRequest is a request from one node to another about bootstrap, joining or other membership matters. Kind
// determines which fields are used. Agent.HandleForm handles it.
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
	// Name, if set in a formJoin request, only asks whether a new node with this name may join. Older releases
	// ignore the field and add the node immediately.
	Name string `json:"name,omitempty"`

	// New, in a formJoin request, is true if the sender has no cluster yet and only asks for the cluster ID. The
	// sender asks to become a Raft member in a later request, when it is able to store the minimum version that
	// the cluster requires. Older releases do not set New, and ask for both in one request.
	New bool `json:"new,omitempty"`

	// Drives, in a formOwners request, are the drives whose owners the sender wants to know.
	Drives []layout.StoreID `json:"drives,omitempty"`

	// Version, in a formMinVersion request, is the minimum version that the receiver must store. The receiver then
	// never runs a release that does not support this cluster version. Raises is true if the cluster has not
	// reached Version yet.
	//
	// Hold, in a formHold request, says whether to set or clear the upgrade hold, which keeps the cluster version
	// from rising.
	Version metadata.Version `json:"version,omitempty"`
	Raises  bool             `json:"raises,omitempty"`
	Hold    bool             `json:"hold,omitempty"`
}

type formKind string

const (
	formPromise    formKind = "promise" // asks the receiver to promise to join a proposed cluster
	formRelease    formKind = "release" // asks which proposals the receiver has withdrawn
	formJoin       formKind = "join"    // asks to join the receiver's cluster
	formMinVersion formKind = "pledge"  // asks the receiver to raise its minimum version
	formHold       formKind = "hold"    // sets or clears the receiver's upgrade hold
	formDuplicate  formKind = "twin"    // asks the receiver to identify its process, to detect a duplicate node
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
	Free     bool               `json:"free,omitempty"`     // no other node with the requested name holds needed data
	Known    layout.NodeID      `json:"known,omitzero"`     // the node with the requested name whose data is still needed
	Taken    bool               `json:"taken,omitempty"`    // another node has or had the requested name
	Process  *processReply      `json:"twin,omitempty"`
	Owners   *ownersReply       `json:"owners,omitempty"`
	Because  string             `json:"because,omitempty"` // why the responder refuses to promise, although it is not bound to a proposal
}

// release adds withdrawn proposals to r.Released, without duplicates.
func (r *formRequest) release(proposals ...layout.ClusterID) {
	for _, c := range proposals {
		if !slices.Contains(r.Released, c) {
			r.Released = append(r.Released, c)
		}
	}
}
