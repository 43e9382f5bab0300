package layout

// In a group that has BySize set, a smaller part gets fewer data chunks and the same parity, so that it
// costs fewer seeks. Its slots are a subset of the group's, so it survives every failure that the group
// does. The state machine depends on the steps, so they must never change.

const (
	// BySizeAbove is the number of data chunks of the first step. Schemes with no more have no steps.
	BySizeAbove = 4
	// BySizeLimit is the largest part, in bytes, that may get fewer data chunks than its group's scheme.
	BySizeLimit = 2 * BySizeAbove * BlockSize
)

// coded returns the scheme of a part of size bytes (-1 if unknown) that is not stored as copies, if all
// drives are writable. It is the first step with which the part is a single stripe. There are only two
// steps, because the registry has a counter for each combination of scheme and slots.
func (p Purpose) coded(size int64) Scheme {
	s := p.Scheme
	switch {
	case !p.BySize || size < 0:
	case size <= BySizeAbove*BlockSize:
		s.Data = min(s.Data, BySizeAbove)
	case size <= BySizeLimit:
		s.Data = min(s.Data, 2*BySizeAbove)
	}
	return s
}

// The following methods are released API. They are right only for groups without BySize.

// ForPart is Purpose.ForPart for a group without BySize.
func (s Scheme) ForPart(size int64) Scheme { return Purpose{Scheme: s}.ForPart(size) }

// IsFull is Purpose.IsFull for a group without BySize.
func (s Scheme) IsFull(part Scheme, size int64) bool { return Purpose{Scheme: s}.IsFull(part, size) }

// Narrow is NarrowIn for a group without BySize.
func (l Layout) Narrow(s Scheme) bool { return l.NarrowIn(Purpose{Scheme: s}) }

// SchemeOf is SchemeIn for a group without BySize.
func (v *View) SchemeOf(s Scheme, size int64) Scheme { return v.SchemeIn(Purpose{Scheme: s}, size) }
