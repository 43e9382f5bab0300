package admin

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
)

// Tolerance is how many more drives, or else nodes, can fail at the same time without losing an
// acknowledged write, whichever they are.
type Tolerance struct {
	Drives int `json:"drives"`
	Nodes  int `json:"nodes"`
	// DataDrives is Drives for the chunks alone. It is higher if the registry is the limit.
	DataDrives int `json:"data_drives"`
	// Hosts is Nodes for failures of whole hosts. It is absent unless it is lower, because nodes share a host.
	Hosts *int `json:"hosts,omitempty"`
	// IfSeparate is what the cluster would tolerate if no drives shared a disk. It is absent unless that is more.
	IfSeparate *Tolerance `json:"if_separate,omitempty"`
}

// CountTolerance sets s.Tolerance from a view and from s.Survives, s.Margins and the copies of
// the registry in s.
func (s *Status) CountTolerance(v *layout.View) { s.Tolerance = new(s.toleranceOn(v, hardware{})) }

// CountToleranceOn is CountTolerance for the disks and hosts that the nodes report. It also sets
// s.Sharing, and lowers what s and s.Groups survive.
func (s *Status) CountToleranceOn(v *layout.View, nodes []Node) {
	s.CountTolerance(v)
	s.Sharing = SharingOf(nodes)
	h := hardwareOf(nodes)
	if h.hostSpansZones {
		s.limitSurvives(layout.LevelNode)
	}
	if s.Sharing == nil && !h.mirrorOnDataDisk {
		return
	}
	separate, actual := *s.Tolerance, s.toleranceOn(v, h)
	if actual.Nodes < separate.Nodes { // a node can still fail without its host
		actual.Hosts, actual.Nodes = new(actual.Nodes), separate.Nodes
	}
	if actual.DataDrives == 0 && separate.DataDrives > 0 {
		s.limitSurvives(layout.LevelNone)
	}
	if separate.Drives > actual.Drives {
		actual.IfSeparate = &separate
	}
	s.Tolerance = &actual
}

func (s *Status) limitSurvives(limit layout.Level) {
	for wider := limit + 1; wider <= layout.LevelZone; wider++ {
		if s.Survives == wider.String() {
			s.Survives = limit.String()
		}
		if s.Groups.Survives == wider.String() {
			s.Groups.Survives = limit.String()
		}
	}
}

func (s *Status) toleranceOn(v *layout.View, h hardware) Tolerance {
	if s.Survives == layout.LevelNone.String() {
		return Tolerance{}
	}
	limit := math.MaxInt
	if spare, found := s.Margins.leastSpare(); found { // a part may lack chunks
		limit = spare
	}
	drives, nodes := v.Tolerance(h.Hardware, limit)
	registryDrives, registryNodes := s.registryTolerance(h.dataDisks), s.registryTolerance(h.Hosts)
	if len(s.Voters) == 2 && len(countBy(s.Voters, h.dataDisks)) == 2 || s.Mirror != "" && !h.mirrorOnDataDisk {
		registryDrives = max(registryDrives, 1)
	}
	return Tolerance{Drives: min(drives, registryDrives), Nodes: min(nodes, registryNodes), DataDrives: drives}
}

// registryTolerance returns how many disks or hosts can fail and leave the registry on another node,
// given that of each node.
func (s *Status) registryTolerance(domains map[layout.NodeID]string) int {
	if len(s.Voters) == 1 && !s.OthersDown() && len(countBy(slices.Concat(s.Voters, s.Copies), domains)) > 1 {
		return 1
	}
	working := slices.DeleteFunc(slices.Clone(s.Voters), s.cannotVote)
	majority := len(s.Voters)/2 + 1
	return layout.FailuresTolerated(countBy(working, domains), max(0, len(working)-majority))
}

// countBy returns how many of the nodes each domain has. A node whose domain is not known has its own.
func countBy(nodes []NodeRef, domains map[layout.NodeID]string) (counts []int) {
	known := map[string]int{}
	for _, n := range nodes {
		if domain := domains[n.ID]; domain != "" {
			known[domain]++
		} else {
			counts = append(counts, 1)
		}
	}
	return slices.AppendSeq(counts, maps.Values(known))
}

// leastSpare returns the number of chunks that the worst part can lose, if parts were counted.
func (m Margins) leastSpare() (spare int, found bool) {
	for _, c := range m.BySpare {
		if c.Parts > 0 {
			return c.Spare, true
		}
	}
	return 0, false
}

func (s *Status) unreadable() bool {
	spare, _ := s.Margins.leastSpare()
	return s.Groups.Unreadable > 0 || spare < 0
}

func (s *Status) registryOnOneDrive() bool {
	return len(s.Voters) == 1 && len(s.Copies) == 0 && s.Mirror == ""
}

// FaultTolerance is the text that follows the label "Fault tolerance:".
func (s *Status) FaultTolerance() string {
	text := s.describeTolerance()
	if t := s.Tolerance; t != nil && t.IfSeparate != nil && !s.onlySharedDiskIsFatal() {
		text += " With separate disks, it would be " + t.IfSeparate.describe("")
	}
	return text
}

// onlySharedDiskIsFatal reports whether a node can fail, but not a disk that several nodes share.
func (s *Status) onlySharedDiskIsFatal() bool {
	t := s.Tolerance
	return t != nil && t.Drives == 0 && t.Nodes > 0 && s.Sharing != nil && len(s.Sharing.Disks) > 0
}

func (s *Status) sharedDisk() string {
	switch {
	case len(s.Sharing.Disks) > 1 || len(s.Sharing.nodesOnDisks()) < s.Nodes.Up:
		return "a disk that several nodes share"
	case s.Tolerance.Nodes == 1:
		return "the disk that the nodes share"
	}
	return "the disk that they share"
}

func (s *Status) describeTolerance() string {
	t := s.Tolerance
	switch {
	case s.Survives == "":
		return "unknown."
	case s.inRestore():
		return "none. Some data is still only in the backup."
	case s.Groups.Total == 0:
		return "none. The cluster is still forming."
	case s.unreadable():
		return "none. Some data cannot be read now."
	case s.onlySharedDiskIsFatal():
	case s.Survives == layout.LevelNone.String() || t != nil && t.DataDrives == 0:
		return "none. A drive failure will lose data."
	case t != nil && t.Drives == 0 && len(s.Voters) > 2 && len(s.Faulty)+len(s.Former) > 0:
		return "none. Another drive failure can leave the registry without a quorum."
	case s.registryOnOneDrive() || t != nil && t.Drives == 0:
		return "none. A failure of the drive that holds the registry will lose data."
	case t == nil: // an earlier release responded
		return fmt.Sprintf("at least 1 %s.", s.Survives)
	}
	text := []string{t.describe(s.Survives)}
	switch {
	case s.onlySharedDiskIsFatal():
		text[0] = count(t.Nodes, "node") + ", but not " + s.sharedDisk() + "."
	case t.Hosts == nil:
	case *t.Hosts == 0:
		text = append(text, "Some nodes share a host, and the loss of that host can lose data.")
	default:
		text = append(text, fmt.Sprintf("Some nodes share a host, so only %s can fail.", count(*t.Hosts, "host")))
	}
	if t.DataDrives > t.Drives {
		text = append(text, fmt.Sprintf("The registry is the limit; the chunks alone tolerate %s.", count(t.DataDrives, "drive failure")))
	}
	if len(s.Voters) == 2 || len(s.Voters) == 1 && t.Nodes > 0 {
		text = append(text, fmt.Sprintf("If you lose the data directory of %s, you must recover the registry.", cmp.Or(when(len(s.Voters) == 2, "a voter"), names(s.Voters))))
	}
	if s.AwaitingData != nil {
		text = append(text, "That excludes the objects that were not restored.")
	}
	if len(s.Fenced) > 0 {
		text = append(text, fmt.Sprintf("That relies on %s, which can still be read.", count(len(s.Fenced), "fenced drive")))
	}
	if len(s.Upkeep.DrivesUnchecked) > 0 {
		text = append(text, "It may be less, because some drives are not checked yet.")
	}
	if len(s.Unhealed)+len(s.Upkeep.PartsLost) > 0 {
		text = append(text, "Objects with chunks that could not be healed tolerate less.")
	}
	return strings.Join(text, " ")
}

// describe also names a rack or zone, if that is the widest failure that the cluster survives.
func (t Tolerance) describe(widest string) string {
	drives, nodes := count(t.Drives, "drive"), count(t.Nodes, "node")
	switch {
	case t.Nodes == 0:
		return drives + ", but not a whole node."
	case widest == layout.LevelRack.String() || widest == layout.LevelZone.String():
		return fmt.Sprintf("%s, %s or 1 %s.", drives, nodes, widest)
	}
	return drives + " or " + nodes + "."
}
