package health

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

// CountTolerance sets s.Tolerance from a view and from s.Survives, s.Margins and the copies of
// the registry in s.
func CountTolerance(s *admin.Status, v *layout.View) {
	s.Tolerance = new(toleranceOn(s, v, hardware{}))
}

// CountToleranceOn is CountTolerance for the disks and hosts that the nodes report. It also sets
// s.Sharing, and lowers what s and s.Groups survive.
func CountToleranceOn(s *admin.Status, v *layout.View, nodes []admin.Node) {
	CountTolerance(s, v)
	s.Sharing = admin.SharingOf(nodes)
	h := hardwareOf(nodes)
	if h.hostSpansZones {
		limitSurvives(s, layout.LevelNode)
	}
	if s.Sharing == nil && !h.mirrorOnDataDisk {
		return
	}
	separate, actual := *s.Tolerance, toleranceOn(s, v, h)
	if actual.Nodes < separate.Nodes { // a node can still fail without its host
		actual.Hosts, actual.Nodes = new(actual.Nodes), separate.Nodes
	}
	if actual.DataDrives == 0 && separate.DataDrives > 0 {
		limitSurvives(s, layout.LevelNone)
	}
	if separate.Drives > actual.Drives {
		actual.IfSeparate = &separate
	}
	s.Tolerance = &actual
}

func limitSurvives(s *admin.Status, limit layout.Level) {
	for wider := limit + 1; wider <= layout.LevelZone; wider++ {
		if s.Survives == wider.String() {
			s.Survives = limit.String()
		}
		if s.Groups.Survives == wider.String() {
			s.Groups.Survives = limit.String()
		}
	}
}

func toleranceOn(s *admin.Status, v *layout.View, h hardware) admin.Tolerance {
	if s.Survives == layout.LevelNone.String() {
		return admin.Tolerance{}
	}
	limit := math.MaxInt
	if spare, found := leastSpare(s.Margins); found { // a part may lack chunks
		limit = spare
	}
	drives, nodes := v.Tolerance(h.Hardware, limit)
	registryDrives, registryNodes := registryTolerance(s, h.dataDisks), registryTolerance(s, h.Hosts)
	if s.Quorum().Pair() && spansDomains(s.Voters, h.dataDisks) || s.Mirror != "" && !h.mirrorOnDataDisk {
		registryDrives = max(registryDrives, 1)
	}
	return admin.Tolerance{Drives: min(drives, registryDrives), Nodes: min(nodes, registryNodes), DataDrives: drives}
}

// registryTolerance returns how many disks or hosts can fail and leave the registry on another node,
// given that of each node.
func registryTolerance(s *admin.Status, domains map[layout.NodeID]string) int {
	working := slices.DeleteFunc(slices.Concat(s.Voters, s.Copies), func(n admin.NodeRef) bool {
		return slices.Contains(s.CannotVote, n) || slices.Contains(s.FailedCopies, n)
	})
	if s.Quorum().Single() && spansDomains(working, domains) {
		return 1
	}
	return s.Voting().Tolerance(domains)
}

// spansDomains reports whether the nodes are in several domains. A node whose domain is not known has its own.
func spansDomains(nodes []admin.NodeRef, domains map[layout.NodeID]string) bool {
	return slices.ContainsFunc(nodes, func(n admin.NodeRef) bool {
		return n != nodes[0] && (domains[n.ID] == "" || domains[n.ID] != domains[nodes[0].ID])
	})
}

// leastSpare returns the number of chunks that the worst part can lose, if parts were counted.
func leastSpare(m admin.Margins) (spare int, found bool) {
	for _, c := range m.BySpare {
		if c.Parts > 0 {
			return c.Spare, true
		}
	}
	return 0, false
}

func isUnreadable(s *admin.Status) bool {
	spare, _ := leastSpare(s.Margins)
	return s.Groups.Unreadable > 0 || spare < 0
}

func registryOnOneDrive(s *admin.Status) bool {
	return s.Quorum().Single() && len(s.Copies) == 0 && s.Mirror == ""
}

// FaultTolerance is the text that follows the label "Fault tolerance:".
func FaultTolerance(s *admin.Status) string {
	text := describeTolerance(s)
	if t := s.Tolerance; t != nil && t.IfSeparate != nil && !onlySharedDiskIsFatal(s) {
		text += " With separate disks, it would be " + toleranceDescribe(*t.IfSeparate, "")
	}
	return text
}

// onlySharedDiskIsFatal reports whether a node can fail, but not a disk that several nodes share.
func onlySharedDiskIsFatal(s *admin.Status) bool {
	t := s.Tolerance
	return t.Drives == 0 && t.Nodes > 0 && s.Sharing != nil && len(s.Sharing.Disks) > 0
}

func sharedDisk(s *admin.Status) string {
	switch {
	case len(s.Sharing.Disks) > 1 || len(nodesOnDisks(s.Sharing)) < s.Nodes.Up:
		return "a disk that several nodes share"
	case s.Tolerance.Nodes == 1:
		return "the disk that the nodes share"
	}
	return "the disk that they share"
}

func describeTolerance(s *admin.Status) string {
	t := s.Tolerance
	switch {
	case s.Survives == "" || t == nil || s.Removed:
		return "unknown."
	case inRestore(s):
		return "none. Some data is still only in the backup."
	case s.Groups.Total == 0:
		return "none. The cluster is still forming."
	case isUnreadable(s):
		return "none. Some data cannot be read now."
	case onlySharedDiskIsFatal(s):
	case s.Survives == layout.LevelNone.String() || t.DataDrives == 0:
		return "none. A drive failure will lose data."
	case !s.Quorum().Holds() && len(s.CannotVote) > 0:
		return "none. The registry has no quorum; these voters cannot vote: " + labelsOf(s, s.CannotVote) + "."
	case t.Drives == 0 && s.Quorum().Redundant() && len(s.CannotVote) > 0:
		return "none. Another drive failure can leave the registry without a quorum."
	case registryOnOneDrive(s) || t.Drives == 0:
		return "none. A failure of the drive that holds the registry will lose data."
	}
	text := []string{toleranceDescribe(*t, s.Survives)}
	switch {
	case onlySharedDiskIsFatal(s):
		text[0] = words.Count(t.Nodes, "node") + ", but not " + sharedDisk(s) + "."
	case t.Hosts == nil:
	case *t.Hosts == 0:
		text = append(text, "Some nodes share a host, and the loss of that host can lose data.")
	default:
		text = append(text, fmt.Sprintf("Some nodes share a host, so only %s can fail.", words.Count(*t.Hosts, "host")))
	}
	if t.DataDrives > t.Drives {
		text = append(text, fmt.Sprintf("The registry is the limit; the chunks alone tolerate %s.", words.Count(t.DataDrives, "drive failure")))
	}
	if s.Quorum().Pair() || s.Quorum().Single() && t.Nodes > 0 {
		whose := cmp.Or(when(s.Quorum().Pair(), "a voter"), names(s.Voters))
		text = append(text, fmt.Sprintf("If you lose the data directory of %s, you must recover the registry.", whose))
	}
	if s.AwaitingData != nil {
		text = append(text, "That excludes the objects that were not restored.")
	}
	if len(s.Fenced) > 0 {
		text = append(text, fmt.Sprintf("That holds only while %s can still be read.", words.Count(len(s.Fenced), "fenced drive")))
	}
	if len(s.Upkeep.DrivesUnchecked) > 0 {
		text = append(text, "It may be less, because some drives are not checked yet.")
	}
	if len(s.Unhealed)+len(s.Upkeep.PartsLost) > 0 {
		text = append(text, "Objects with chunks that could not be healed tolerate less.")
	}
	return strings.Join(text, " ")
}

// toleranceDescribe also names a rack or zone, if that is the widest failure that the cluster survives.
func toleranceDescribe(t admin.Tolerance, widest string) string {
	drives, nodes := words.Count(t.Drives, "drive"), words.Count(t.Nodes, "node")
	switch {
	case t.Nodes == 0:
		return drives + ", but not a whole node."
	case widest == layout.LevelRack.String() || widest == layout.LevelZone.String():
		return fmt.Sprintf("%s, %s or 1 %s.", drives, nodes, widest)
	}
	return drives + " or " + nodes + "."
}

// quorumWarning says what is left of the quorum, if one of the nodes is a voter that cannot vote.
func quorumWarning(s *admin.Status, nodes []admin.NodeRef) string {
	q := s.Quorum()
	return when(slices.ContainsFunc(nodes, func(n admin.NodeRef) bool { return slices.Contains(s.CannotVote, n) }),
		fmt.Sprintf("; only %d of %d voters can vote, and the quorum needs %d", q.Working(), q.Size(), q.Needed()))
}
