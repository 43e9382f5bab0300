package layout

import "cmp"

// A part of up to SmallPartSize bytes has two valid forms: m+1 copies, or the scheme of its group.
// View.CopyLimit chooses between them for new parts. Neither form is narrow, so a change of the
// limit never causes a stored part to be rewritten.

// DefaultCopyLimit is the default of View.CopyLimit in a cluster that accepts both forms.
const DefaultCopyLimit = 16 << 10

// copies reports whether a new part of size bytes (-1 if unknown) is stored as copies.
func (v *View) copies(size int64) bool {
	return isSmall(size) && size <= cmp.Or(v.CopyLimit, SmallPartSize)
}

func isSmall(size int64) bool { return size >= 0 && size <= SmallPartSize }

// SchemeIn returns the scheme that Place gives a part of size bytes in a group with purpose p whose
// drives are all writable.
func (v *View) SchemeIn(p Purpose, size int64) Scheme {
	full, _ := narrow(p.coded(size), p.Scheme.Total(), v.copies(size))
	return full
}

// IsFull reports whether part is a scheme with full redundancy for size bytes in a group with
// this purpose. For a small part, both forms are.
func (p Purpose) IsFull(part Scheme, size int64) bool {
	return part == p.coded(size) || part == p.ForPart(size)
}

// PlaceFull is Place for a part that is re-encoded, and so must get full redundancy. A small part
// is stored as copies if too few drives are writable for the group's scheme. ok is false if
// neither form is possible now.
func PlaceFull(v *View, attempt AttemptID, size int64) (p Placement, ok bool) {
	p, err := Place(v, attempt, size)
	if err == nil && !p.Group.IsFull(p.Scheme, size) {
		asCopies := *v
		asCopies.CopyLimit = SmallPartSize
		p, err = Place(&asCopies, attempt, size)
	}
	return p, err == nil && p.Group.IsFull(p.Scheme, size)
}
