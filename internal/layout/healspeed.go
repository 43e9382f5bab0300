package layout

import "cmp"

// Speed holds the limits on each node's healing speed, from which Forecast.Seconds estimates how long slot moves
// take. All rates are in bytes per second.
type Speed struct {
	// Rebuild limits the sum of a node's read and write rates when it rebuilds a chunk from the other chunks of
	// the same part. Copy limits the same sum when the node copies an intact chunk from another drive. +Inf means
	// no limit. Copy can be lower than Rebuild, because copying is less urgent and is throttled to leave bandwidth
	// for client requests.
	Rebuild, Copy float64
	// Link is the speed of a node's network link in each direction. Zero means 10 Gbit/s.
	Link float64
	// Measured is the rate at which each node has recently written healed chunks. It omits nodes whose rate is
	// unknown.
	Measured map[NodeID]float64
}

// Until a node's speed has been measured, healing is assumed to get 70% (usedShare) of the speed of the hardware.
// A drive is assumed to be a spinning drive of 180 MB/s, and a network link to have 10 Gbit/s.
const usedShare, driveSpeed, linkSpeed = 0.7, 180e6, 10e9 / 8

// NodeRate returns how many bytes per second the hardware of an average node can read and write, in a cluster with
// the given numbers of drives and nodes.
func (s Speed) NodeRate(drives, nodes int) float64 {
	rate := usedShare * driveSpeed * float64(max(drives, 1)) / float64(max(nodes, 1))
	if nodes <= 1 {
		return rate
	}
	return min(rate, 2*s.linkRate())
}

func (s Speed) linkRate() float64 { return usedShare * cmp.Or(s.Link, linkSpeed) }

// resource is something that concurrent transfers share: a drive, one direction of a node's network link, or a
// node's limit on healing bandwidth (Speed.Rebuild and Speed.Copy).
type resource struct {
	kind  resourceKind
	drive DriveID // set if kind is driveTransfer
	node  NodeID  // set for all other kinds
}

type resourceKind uint8

const (
	driveTransfer resourceKind = iota
	linkReceiving
	linkSending
	bandwidthLimit
)

// cost describes a piece of work as the number of seconds for which it keeps each resource busy.
type cost map[resource]float64

func (c cost) add(other cost, factor float64) {
	for r, seconds := range other {
		c[r] += factor * seconds
	}
}

func (c cost) longest() float64 { return c.longestOf(c) }

// longestOf returns the longest time in c, considering only the resources that also appear in the argument.
func (c cost) longestOf(other cost) (seconds float64) {
	for r := range other {
		seconds = max(seconds, c[r])
	}
	return seconds
}

// addTransfer adds to c the cost of writing the given number of bytes of a slot of g to the drive `to`. `from` is
// the drive that had the data before. If that drive is online, the bytes are copied from it. If it is offline, or
// `from` is the zero ID, they are rebuilt from the other slots of the group.
func (w *workload) addTransfer(c cost, g Group, slot uint8, from, to DriveID, bytes float64) {
	node := w.fleet.Places[to].Node
	read := func(source DriveID, bytes float64) {
		c[resource{kind: driveTransfer, drive: source}] += bytes / (usedShare * driveSpeed)
		if other := w.fleet.Places[source].Node; other != node {
			c[resource{kind: linkSending, node: other}] += bytes / w.speed.linkRate()
			c[resource{kind: linkReceiving, node: node}] += bytes / w.speed.linkRate()
		}
	}
	online := func(s DriveID) bool { return !s.IsZero() && !w.fleet.Offline[s] }
	c[resource{kind: driveTransfer, drive: to}] += bytes / (usedShare * driveSpeed)
	if online(from) {
		c[resource{kind: bandwidthLimit, node: node}] += 2 * bytes / w.speed.Copy
		read(from, bytes)
		return
	}
	c[resource{kind: bandwidthLimit, node: node}] += float64(g.Scheme.Data+1) * bytes / w.speed.Rebuild
	var sources []DriveID
	for other := range uint8(len(g.Slots)) {
		if s := g.Origin(other); other != slot && online(s) {
			sources = append(sources, s)
		}
	}
	for _, s := range sources {
		read(s, bytes*float64(g.Scheme.Data)/float64(max(len(sources), int(g.Scheme.Data))))
	}
}
