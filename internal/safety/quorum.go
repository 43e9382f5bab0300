package safety

import (
	"maps"
	"slices"

	"github.com/partstore/partstore/internal/layout"
)

// Quorum counts the voters of the registry.
type Quorum struct{ voters, working, lowSpace int }

// Quorum counts the voters.
func (ms Members) Quorum() (q Quorum) {
	for _, m := range ms {
		if !m.Voter {
			continue
		}
		q.voters++
		if m.Works() {
			q.working++
		}
		if m.LowSpace {
			q.lowSpace++
		}
	}
	return q
}

// Size returns the number of voters, for messages.
func (q Quorum) Size() int { return q.voters }

// Working returns the number of voters that work, for messages.
func (q Quorum) Working() int { return q.working }

// Needed returns the size of a majority, for messages.
func (q Quorum) Needed() int { return q.voters/2 + 1 }

// Holds reports whether a majority of the voters works.
func (q Quorum) Holds() bool { return q.spare() >= 0 }

// spare returns how many more voters can fail.
func (q Quorum) spare() int { return q.working - q.Needed() }

// MayGrow reports whether a majority of the voters has enough free space. An offline voter is assumed to have it.
func (q Quorum) MayGrow() bool { return q.lowSpace == 0 || q.voters-q.lowSpace >= q.Needed() }

// Known reports whether there is any voter. A node that has no copy of the registry yet knows none.
func (q Quorum) Known() bool { return q.voters > 0 }

// Single reports whether there is one voter.
func (q Quorum) Single() bool { return q.voters == 1 }

// Pair reports whether there are two voters. Each has every write, but neither can continue alone.
func (q Quorum) Pair() bool { return q.voters == 2 }

// Redundant reports whether there are enough voters to continue without one, when all the others work.
func (q Quorum) Redundant() bool { return q.voters >= 3 }

// Tolerance returns how many failure domains, such as hosts or disks, can fail and leave a majority of the voters working.
// A member that domains does not list has a domain of its own.
func (ms Members) Tolerance(domains map[layout.NodeID]string) int {
	var counts []int
	known := map[string]int{}
	for _, m := range ms {
		switch domain := domains[m.ID]; {
		case !m.Voter || !m.Works():
		case domain == "":
			counts = append(counts, 1)
		default:
			known[domain]++
		}
	}
	return layout.FailuresTolerated(slices.AppendSeq(counts, maps.Values(known)), max(0, ms.Quorum().spare()))
}

// Survives returns the highest level at which the loss of one failure domain leaves a majority of the voters working.
// view gives the nodes' zones.
func (ms Members) Survives(view *layout.View) layout.Level {
	working := slices.DeleteFunc(slices.Clone(ms), func(m Member) bool { return !m.Works() })
	return view.NodesSurvive(working.Voters(), ms.Quorum().spare())
}

// hasOneCopy reports whether the only voter works without any of the other members. It then refuses writes, unless it has a mirror.
func (ms Members) hasOneCopy() bool {
	return len(ms) > 1 && ms.Quorum().Single() && ms.count(Member.Works) == 1
}

// breaksStop reports whether the nodes in maintenance can stop now, but not once the members are as in `after`.
func (ms Members) breaksStop(after Members) bool {
	announced := slices.ContainsFunc(ms, func(m Member) bool { return m.InMaintenance })
	return announced && ms.judgeStop().Answer == Safe && after.judgeStop().Answer != Safe
}
