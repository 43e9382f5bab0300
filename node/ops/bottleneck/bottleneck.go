// Package bottleneck finds the links, drives and queues that uploads wait for, from the reports of all nodes.
//
// Every cluster under full load has a limit, so a limit is no fault. Only a link or drive that is much slower than the
// others is marked as slow. The result is only shown to operators; nothing reacts to it.
package bottleneck

import (
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/links"
)

// Report is what one node has measured. Releases before 0.7 send none.
type Report struct {
	Writes     int              `json:"writes,omitempty"` // parts that the node is writing
	Sent       []links.Usage    `json:"sent,omitempty"`
	BusyDrives []layout.DriveID `json:"busy_drives,omitempty"`
	Memory     admin.Queue      `json:"memory,omitzero"`
	Turns      admin.Queue      `json:"turns,omitzero"`
}

// Node is a node that has responded, with its report.
type Node struct {
	admin.Node
	Report
}

const (
	// minQueueSeconds is the shortest wait in a queue that is reported.
	minQueueSeconds = 0.1
	// maxNamed is how many nodes or drives a message names.
	maxNamed = 4
)

// Find returns the limits. Queues come last, because a full link or drive also fills them.
// uploading says whether clients have recently sent data, since downloads and background work cause waits too.
func Find(nodes []Node, uploading bool) []admin.UploadLimit {
	if !uploading && !slices.ContainsFunc(nodes, func(n Node) bool { return n.Writes > 0 }) {
		return nil
	}
	return slices.Concat(linkLimits(nodes), driveLimits(nodes), queueLimits(nodes))
}

func driveLimits(nodes []Node) []admin.UploadLimit {
	var busy subjects
	slow := subjects{slow: true}
	for _, n := range nodes {
		for _, d := range n.Stores {
			switch {
			case d.Retired():
			case d.SlowLatencySeconds > 0:
				slow.add(n, fmt.Sprintf("%s:%s (%.0f ms per operation)", n.Name, d.Dir, 1000*d.SlowLatencySeconds))
			case slices.Contains(n.BusyDrives, d.ID):
				busy.add(n, n.Name+":"+d.Dir)
			}
		}
	}
	return append(slow.limit(admin.LimitDrive, "slow drives: %s"), busy.limit(admin.LimitDrive, "drives at full load: %s")...)
}

func queueLimits(nodes []Node) []admin.UploadLimit {
	var memory, turns subjects
	for _, n := range nodes {
		memory.addQueue(n, n.Memory)
		turns.addQueue(n, n.Turns)
	}
	return slices.Concat(
		memory.limit(admin.LimitQueue, "the queue for memory on %s; payload_memory sets how many requests run at once"),
		turns.limit(admin.LimitQueue, "the queue for a turn to write on %s; the CPUs, drives or network are at full load"),
	)
}

// subjects collects the nodes or drives that have the same kind of limit.
type subjects struct {
	slow  bool
	nodes []admin.NodeRef
	texts []string
}

func (s *subjects) add(n Node, text string) {
	if !slices.Contains(s.nodes, n.Ref()) {
		s.nodes = append(s.nodes, n.Ref())
	}
	s.texts = append(s.texts, text)
}

func (s *subjects) addQueue(n Node, q admin.Queue) {
	if q.LongestSeconds >= minQueueSeconds {
		s.add(n, fmt.Sprintf("%s (%d waiting, for up to %.1f s)", n.Name, q.Waiting, q.LongestSeconds))
	}
}

// limit returns one limit for all subjects, or none. format has a %s for their list.
func (s *subjects) limit(kind admin.LimitKind, format string) []admin.UploadLimit {
	if len(s.texts) == 0 {
		return nil
	}
	return []admin.UploadLimit{{Kind: kind, Slow: s.slow, Nodes: s.nodes, Message: fmt.Sprintf(format, words.First(s.texts, maxNamed, ", "))}}
}
