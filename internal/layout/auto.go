package layout

// autoSchemes are those that a cluster gets as it grows where nobody named one, by how many stores
// they need.
var autoSchemes = []struct {
	stores int
	scheme Scheme
}{{1, Scheme{1, 1}}, {3, Scheme{2, 1}}, {6, BaseScheme}}

// IsTop reports whether a cluster keeps this automatic scheme however it grows.
func (s Scheme) IsTop() bool { return s.Total() >= BaseScheme.Total() }

// AutoScheme chooses the scheme of a cluster that begins with these stores: the widest that
// they are enough for, as long as it survives the loss of a node if a narrower one does.
// Beyond BaseScheme, wideScheme decides.
func AutoScheme(candidates []Candidate) Scheme {
	if s := widestScheme(candidates, autoSchemes[0].scheme, LevelNode); s != BaseScheme {
		return s
	}
	return wideScheme(candidates)
}

// Raised returns the scheme that should follow an automatic one now: it never survives
// less, and may be the same.
func (s Scheme) Raised(candidates []Candidate) Scheme { return widestScheme(candidates, s, LevelZone) }

// widestScheme takes one scheme after the other that survives as much as the one before, up
// to a level.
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

// levelOf is what groups of a scheme would survive, by some of them.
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
