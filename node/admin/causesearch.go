package admin

import "github.com/partstore/partstore/internal/layout"

// Evidence is what the responding node knows besides the fields of a Status.
type Evidence struct {
	Nodes        []Node // as Present returns them
	Installation Installation
	// Stuck has the drives that are out, dead or draining, and have data that no other drive can take.
	Stuck map[layout.DriveID]bool
	// Received has the drives that got data so recently that its old copies may not be freed yet.
	Received map[layout.DriveID]bool
	GCGrace  string // the value of gc_grace
	// FormerAddress is set while the node announces another gossip address than this one, which was the last to work.
	FormerAddress string
	// OtherSecret has the peer addresses at which a missing node is expected, but a node with another cluster secret responds.
	OtherSecret []string
}
