package admin

import (
	"cmp"
	"fmt"
	"math"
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
}

// CountTolerance sets s.Tolerance from a view and from s.Survives, s.Margins and the copies of
// the registry in s.
func (s *Status) CountTolerance(v *layout.View) {
	s.Tolerance = &Tolerance{}
	if s.Survives == layout.LevelNone.String() {
		return
	}
	drives, nodes := v.Tolerance(math.MaxInt)
	if spare, found := s.Margins.leastSpare(); found && spare < drives { // a part lacks chunks
		drives, nodes = v.Tolerance(spare)
	}
	registryNodes := (len(s.Voters) - 1) / 2
	if len(s.Voters) == 1 && len(s.Copies) > 0 && !s.OthersDown() {
		registryNodes = 1
	}
	registryDrives := registryNodes
	if len(s.Voters) == 2 || s.Mirror != "" {
		registryDrives = max(registryDrives, 1)
	}
	*s.Tolerance = Tolerance{Drives: min(drives, registryDrives), Nodes: min(nodes, registryNodes), DataDrives: drives}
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
	t := s.Tolerance
	switch {
	case s.Survives == "":
		return "unknown."
	case s.Groups.Total == 0:
		return "none. The cluster is still forming."
	case s.unreadable():
		return "none. Some data cannot be read now."
	case s.Survives == layout.LevelNone.String() || t != nil && t.DataDrives == 0:
		return "none. A drive failure will lose data."
	case s.registryOnOneDrive() || t != nil && t.Drives == 0:
		return "none. A failure of the drive that holds the registry will lose data."
	case t == nil: // an earlier release responded
		return fmt.Sprintf("at least 1 %s.", s.Survives)
	}
	text := []string{t.describe(s.Survives)}
	if t.DataDrives > t.Drives {
		text = append(text, fmt.Sprintf("The registry is the limit; the chunks alone tolerate %s.", count(t.DataDrives, "drive failure")))
	}
	if len(s.Voters) == 2 || len(s.Voters) == 1 && t.Nodes > 0 {
		text = append(text, fmt.Sprintf("If you lose the data directory of %s, you must recover the registry.", cmp.Or(when(len(s.Voters) == 2, "a voter"), names(s.Voters))))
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
