package layout

// autoSchemes lists the schemes that a growing cluster passes through if the operator has not chosen a scheme,
// each with the number of drives that it needs.
var autoSchemes = []struct {
	stores int
	scheme Scheme
}{{1, Scheme{1, 1}}, {3, Scheme{2, 1}}, {6, BaseScheme}}

// IsTop reports whether s is at least as wide as BaseScheme. A cluster with such a scheme keeps it when more
// drives are added.
func (s Scheme) IsTop() bool { return s.Total() >= BaseScheme.Total() }

// AutoScheme chooses the scheme for a new cluster with the given drives. It picks the widest of autoSchemes for
// which there are enough drives, but skips a scheme that would not survive a drive or node failure that a narrower
// one survives. If the result is BaseScheme, wideScheme may choose an even wider scheme.
func AutoScheme(candidates []Candidate) Scheme {
	if s := widestScheme(candidates, autoSchemes[0].scheme, LevelNode); s != BaseScheme {
		return s
	}
	return wideScheme(candidates)
}

// Raised returns the scheme that a cluster with the automatically chosen scheme s should use now that it has the
// given drives. The result may be s itself, and never has a lower fault tolerance than s.
func (s Scheme) Raised(candidates []Candidate) Scheme { return widestScheme(candidates, s, LevelZone) }

// widestScheme returns the widest of autoSchemes, starting at from, that fits on the candidates and whose fault
// tolerance is no lower than that of the narrower schemes before it. Levels above most count as most in this
// comparison.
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
