package layout

import "cmp"

// Speed is what limits the healing of each node. All rates are in bytes per second.
type Speed struct {
	// Rebuild and Copy limit what a node reads and writes together; +Inf for no limit. Copying also
	// yields to clients.
	Rebuild, Copy float64
	// Link is the speed of a node's link in each direction. Zero: 10 Gbit/s.
	Link float64
	// Measured is how much a node has recently written, if that is known.
	Measured map[NodeID]float64
}

// Until a node has been measured, healing is assumed to get usedShare of its link and of spinning drives.
const usedShare, driveSpeed, linkSpeed = 0.7, 180e6, 10e9 / 8

// NodeRate returns how many bytes per second the hardware of an average node can read and write, in a
// cluster with so many drives and nodes.
func (s Speed) NodeRate(drives, nodes int) float64 {
	rate := usedShare * driveSpeed * float64(max(drives, 1)) / float64(max(nodes, 1))
	if nodes <= 1 {
		return rate
	}
	return min(rate, 2*s.linkRate())
}

func (s Speed) linkRate() float64 { return usedShare * cmp.Or(s.Link, linkSpeed) }

// resource is something that transfers take turns on.
type resource struct {
	kind  resourceKind
	drive StoreID // for driveTransfer
	node  NodeID  // for the others
}

type resourceKind uint8

const (
	driveTransfer resourceKind = iota
	linkReceiving
	linkSending
	bandwidthLimit
)

// cost is how many seconds some work keeps each resource busy.
type cost map[resource]float64

func (c cost) add(other cost, factor float64) {
	for r, seconds := range other {
		c[r] += factor * seconds
	}
}

func (c cost) longest() float64 { return c.longestOf(c) }

// longestOf considers only the resources that other uses.
func (c cost) longestOf(other cost) (seconds float64) {
	for r := range other {
		seconds = max(seconds, c[r])
	}
	return seconds
}

// addTransfer adds the cost of bringing some bytes of a slot to a drive. They are copied if from is online,
// and otherwise rebuilt from the rest of the group.
func (w *workload) addTransfer(c cost, g Group, slot uint8, from, to StoreID, bytes float64) {
	node := w.fleet.Places[to].Node
	read := func(source StoreID, bytes float64) {
		c[resource{kind: driveTransfer, drive: source}] += bytes / (usedShare * driveSpeed)
		if other := w.fleet.Places[source].Node; other != node {
			c[resource{kind: linkSending, node: other}] += bytes / w.speed.linkRate()
			c[resource{kind: linkReceiving, node: node}] += bytes / w.speed.linkRate()
		}
	}
	online := func(s StoreID) bool { return !s.IsZero() && !w.fleet.Offline[s] }
	c[resource{kind: driveTransfer, drive: to}] += bytes / (usedShare * driveSpeed)
	if online(from) {
		c[resource{kind: bandwidthLimit, node: node}] += 2 * bytes / w.speed.Copy
		read(from, bytes)
		return
	}
	c[resource{kind: bandwidthLimit, node: node}] += float64(g.Scheme.Data+1) * bytes / w.speed.Rebuild
	var sources []StoreID
	for other := range uint8(len(g.Slots)) {
		if s := g.Origin(other); other != slot && online(s) {
			sources = append(sources, s)
		}
	}
	for _, s := range sources {
		read(s, bytes*float64(g.Scheme.Data)/float64(max(len(sources), int(g.Scheme.Data))))
	}
}
