package layout

// NodeState is what one node believes about another at one moment. It is only a hint for which nodes to try first,
// and safety never depends on it.
type NodeState struct {
	ID    NodeID
	Name  string // the operator's name for the node
	Zone  string // the node's failure domain: a zone, or a path of zone and rack such as eu1/r12
	Alive bool
}

// DriveStatus is what one node believes about a drive at one moment. Like NodeState, it is only a hint.
type DriveStatus struct {
	ID    DriveID
	Node  NodeID
	Alive bool // its node appears to be up, and the drive is present and working; reads prefer such drives
	// Writable is true if the drive accepts new chunks. A drive that is alive but neither Writable nor Full is
	// fenced: it refuses writes after an I/O failure.
	Writable bool
	Full     bool // the drive is healthy, but has no free space for new chunks
	Pace     Pace
}

// View is an immutable snapshot of the cluster as one node sees it. It is safe to keep and to read concurrently,
// because every change produces a new View.
type View struct {
	Self   NodeID
	Nodes  map[NodeID]NodeState
	Drives map[DriveID]DriveStatus
	Groups []Group // indexed by group ID

	Steering Steering // which groups new parts prefer

	Topology uint64 // the version of the registry data (nodes, drives and groups) that the view was built from

	// CopyLimit is the size, in bytes, of the largest new part that is stored as full copies instead of being
	// erasure-coded. Zero means SmallPartSize, which is also the maximum.
	CopyLimit int64
}

// Group returns the group with the given ID. It returns false if the ID is unknown, or if the group holds no parts
// any more because it was emptied or split. To find the group of a part, use GroupOf, which follows splits.
func (v *View) Group(id GroupID) (Group, bool) {
	if int64(id) >= int64(len(v.Groups)) || v.Groups[id].Ended {
		return Group{}, false
	}
	return v.Groups[id], true
}

// Holding counts the nodes whose drives hold slots.
func (v *View) Holding() int {
	return Holding(v.Groups, func(s DriveID) NodeID { return v.Drives[s].Node })
}

// Holding counts the nodes whose drives hold slots of the given groups.
func Holding(groups []Group, nodeOf func(DriveID) NodeID) int {
	nodes := map[NodeID]bool{}
	for _, g := range groups {
		for _, s := range g.Slots {
			if !s.IsZero() {
				nodes[nodeOf(s)] = true
			}
		}
	}
	return len(nodes)
}

// Writable reports whether the drive accepts new chunks, according to the view.
func (v *View) Writable(s DriveID) bool { return v.Drives[s].Writable }

// writableOrFull reports whether the drive would accept new chunks if it had free space.
func (v *View) writableOrFull(s DriveID) bool { return v.Drives[s].Writable || v.Drives[s].Full }
