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
