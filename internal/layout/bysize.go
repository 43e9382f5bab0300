package layout

// In a placement group that has BySize set, a smaller part gets fewer data chunks and the same parity, so that
// reading it costs fewer seeks. There are two size steps: a part of up to 256 KiB gets at most 4 data chunks, and
// a part of up to 512 KiB gets at most 8. Such a part uses a subset of the group's slots, so it survives every
// failure that the group survives. The registry's state machine depends on the steps, so they must never change.

const (
	// BySizeAbove is the number of data chunks in the first step. BySize only affects schemes that have more data
	// chunks than this.
	BySizeAbove = 4
	// BySizeLimit is the largest part, in bytes, that may get fewer data chunks than its group's scheme.
	BySizeLimit = 2 * BySizeAbove * BlockSize
)

// coded returns the scheme of an erasure-coded part of size bytes (-1 if unknown) when all drives are writable.
// With BySize, it uses the first step at which the part fits in a single stripe. There are only two steps, because
// the registry keeps a counter for each combination of scheme and slots.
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

// ForPart is Purpose.ForPart for a group without BySize.
func (s Scheme) ForPart(size int64) Scheme { return Purpose{Scheme: s}.ForPart(size) }

// IsFull is Purpose.IsFull for a group without BySize.
func (s Scheme) IsFull(part Scheme, size int64) bool { return Purpose{Scheme: s}.IsFull(part, size) }

// Narrow is NarrowIn for a group without BySize.
func (l Layout) Narrow(s Scheme) bool { return l.NarrowIn(Purpose{Scheme: s}) }

// SchemeOf is SchemeIn for a group without BySize.
func (v *View) SchemeOf(s Scheme, size int64) Scheme { return v.SchemeIn(Purpose{Scheme: s}, size) }
