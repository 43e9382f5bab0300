package layout

// autoSchemes lists the schemes that a growing cluster passes through if the operator has not chosen a scheme,
// each with the number of drives that it needs. They are ordered from narrow to wide; a wider scheme has more
// shards in total.
var autoSchemes = []struct {
	drives int
	scheme Scheme
}{{1, Scheme{1, 1}}, {3, Scheme{2, 1}}, {6, BaseScheme}}

// IsTop reports whether s is at least as wide as BaseScheme (4+2), the last of autoSchemes. A cluster with such a
// scheme keeps it when more drives are added.
func (s Scheme) IsTop() bool { return s.Total() >= BaseScheme.Total() }

// AutoScheme chooses the scheme for a new cluster whose drives are the candidates. It picks the widest of
// autoSchemes for which there are enough drives. However, it skips a scheme if a narrower one would survive the
// loss of a drive or node and this one would not. If the choice is BaseScheme, wideScheme then checks whether the
// drives suit an even wider scheme, such as 8+3.
func AutoScheme(candidates []Candidate) Scheme {
	if s := widestScheme(candidates, autoSchemes[0].scheme, LevelNode); s != BaseScheme {
		return s
	}
	wide := wideScheme(candidates)
	if sharesDisks(candidates) && sampleTolerance(wide, candidates).disks < sampleTolerance(BaseScheme, candidates).disks {
		return BaseScheme
	}
	return wide
}

// Raised returns the scheme that a cluster should use now that its drives are the candidates. s is the cluster's
// current scheme, which was chosen automatically. The result may be s itself, and never has a lower fault
// tolerance than s.
func (s Scheme) Raised(candidates []Candidate) Scheme { return widestScheme(candidates, s, LevelZone) }

// widestScheme goes through autoSchemes from narrow to wide, and returns the last scheme that it accepts, or
// `from` if it accepts none. It accepts a scheme that is at least as wide as `from`, has enough candidates, and
// has at least the fault tolerance of the previously accepted scheme.
//
// Fault tolerance is compared as a Level: the largest failure domain (drive, node, rack or zone) whose loss the
// data survives. Each level is capped at `most` before the comparison. The number of disk failures that the data
// survives must not fall either.
func widestScheme(candidates []Candidate, from Scheme, most Level) Scheme {
	best, needed := from, tolerance{}
	for _, next := range autoSchemes {
		if next.drives > len(candidates) || next.scheme.Total() < from.Total() {
			continue
		}
		t := sampleTolerance(next.scheme, candidates)
		t.level = min(t.level, most)
		if next.scheme == from || t.covers(needed) {
			best, needed = next.scheme, t
		}
	}
	return best
}

// sampleTolerance estimates the fault tolerance of scheme s on the candidates. It builds a sample of 32 placement
// groups, and returns the lowest level and number of disks among them.
func sampleTolerance(s Scheme, candidates []Candidate) tolerance {
	groups, err := NewGroups(s, candidates, 32)
	if err != nil {
		return tolerance{}
	}
	level := LevelZone
	groups = Balanced(groups, candidates)
	for _, g := range groups {
		level = min(level, g.Survives)
	}
	return tolerance{level: level, disks: fleetOfCandidates(candidates).DisksSurvived(groups, s)}
}
