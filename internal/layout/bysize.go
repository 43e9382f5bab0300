package layout

// In a placement group that has Purpose.BySize set, a small part gets fewer data chunks than the group's scheme
// has, so that reading the part costs fewer seeks. There are two size steps: a part of up to 256 KiB gets at most
// 4 data chunks, and a part of up to 512 KiB gets at most 8. Such a part uses a subset of the group's slots, but
// has the same number of parity chunks as the group's scheme, so it survives every failure that the group
// survives. The registry's state machine depends on the steps, so they must never change.

const (
	// BySizeAbove is the number of data chunks in the first step. BySize only affects schemes that have more data
	// chunks than this.
	BySizeAbove = 4
	// BySizeLimit is the largest part, in bytes, that may get fewer data chunks than its group's scheme.
	BySizeLimit = 2 * BySizeAbove * BlockSize
)

// coded returns the scheme of an erasure-coded part of size bytes (-1 if unknown) in a group with the properties
// p, when all drives are writable. With BySize, it limits the number of data chunks to 4 or 8, whichever is the
// lower number with which the part still fits in a single stripe. A larger part gets the group's scheme. There are
// only two steps because the registry counts parts separately for each combination of scheme and slots, and each
// further step would add many counters.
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

// The following methods remain because they are part of the released API. Their results are correct only for
// groups without BySize.

// ForPart returns the scheme of a part of size bytes in a group that has scheme s and no BySize. See
// Purpose.ForPart.
func (s Scheme) ForPart(size int64) Scheme { return Purpose{Scheme: s}.ForPart(size) }

// IsFull reports whether a part of the given size has full redundancy in a group that has scheme s and no BySize.
// The argument `part` is the scheme with which the part is stored. See Purpose.IsFull.
func (s Scheme) IsFull(part Scheme, size int64) bool { return Purpose{Scheme: s}.IsFull(part, size) }

// Narrow reports whether the part has fewer shards than it should have in a group that has scheme s and no BySize.
// See NarrowIn.
func (l Layout) Narrow(s Scheme) bool { return l.NarrowIn(Purpose{Scheme: s}) }

// SchemeOf returns the scheme that a new part of size bytes gets in a group that has scheme s and no BySize. See
// SchemeIn.
func (v *View) SchemeOf(s Scheme, size int64) Scheme { return v.SchemeIn(Purpose{Scheme: s}, size) }
