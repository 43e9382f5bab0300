package layout

// autoSchemes lists the schemes that a growing cluster passes through if the operator has not chosen a scheme,
// each with the number of drives that it needs. They are ordered from narrow to wide; a wider scheme has more
// shards in total.
var autoSchemes = []struct {
	stores int
	scheme Scheme
}{{1, Scheme{1, 1}}, {3, Scheme{2, 1}}, {6, BaseScheme}}

// IsTop reports whether s is at least as wide as BaseScheme (4+2), the last of autoSchemes. A cluster with such a
// scheme keeps it when more drives are added.
func (s Scheme) IsTop() bool { return s.Total() >= BaseScheme.Total() }

// AutoScheme chooses the scheme for a new cluster whose drives are the candidates. It picks the widest of
// autoSchemes for which there are enough drives. However, it skips a scheme that would not survive a drive or node
// failure that a narrower scheme survives. If that gives BaseScheme, wideScheme checks whether the drives suit an
// even wider scheme, such as 8+3.
func AutoScheme(candidates []Candidate) Scheme {
	if s := widestScheme(candidates, autoSchemes[0].scheme, LevelNode); s != BaseScheme {
		return s
	}
	return wideScheme(candidates)
}

// Raised returns the scheme that a cluster with the automatically chosen scheme s should use now that it has the
// given drives. The result may be s itself, and never has a lower fault tolerance than s.
func (s Scheme) Raised(candidates []Candidate) Scheme { return widestScheme(candidates, s, LevelZone) }

// widestScheme returns the widest of autoSchemes that is at least as wide as the scheme `from`, and for which
// there are enough candidates. It skips a scheme whose fault tolerance is lower than that of a narrower scheme
// that it has accepted. If no scheme qualifies, the result is `from`.
//
// Fault tolerance is compared as a Level: the largest failure domain (drive, node, rack or zone) whose loss the
// data survives. Levels above the argument `most` count as equal to `most`.
func widestScheme(candidates []Candidate, from Scheme, most Level) Scheme {
	best, level := from, LevelNone
	for _, next := range autoSchemes {
		if next.stores > len(candidates) || next.scheme.Total() < from.Total() {
			continue
		}
		if l := min(most, levelOf(next.scheme, candidates)); next.scheme == from || l >= level {
			best, level = next.scheme, l
		}
	}
	return best
}

// levelOf estimates the fault tolerance of scheme s on the candidates. It builds a sample of 32 placement groups
// and returns the lowest level among them.
func levelOf(s Scheme, candidates []Candidate) Level {
	groups, err := NewGroups(s, candidates, 32)
	if err != nil {
		return LevelNone
	}
	level := LevelZone
	for _, g := range Balanced(groups, candidates) {
		level = min(level, g.Survives)
	}
	return level
}
