package layout

import "cmp"

// A part of up to SmallPartSize bytes has two valid forms: m+1 full copies, where m is the parity of its group's
// scheme, or erasure-coded like a larger part. View.CopyLimit chooses between them for new parts. Both forms count
// as fully redundant, so changing the limit never causes a stored part to be re-encoded.

// DefaultCopyLimit is the default of View.CopyLimit in a cluster that accepts both forms.
const DefaultCopyLimit = 16 << 10

// copies reports whether a new part of size bytes (-1 if unknown) is stored as copies.
func (v *View) copies(size int64) bool {
	return isSmall(size) && size <= cmp.Or(v.CopyLimit, SmallPartSize)
}

func isSmall(size int64) bool { return size >= 0 && size <= SmallPartSize }

// SchemeIn returns the scheme that Place gives a part of size bytes in a group with the properties p, if all its
// drives are writable.
func (v *View) SchemeIn(p Purpose, size int64) Scheme {
	full, _ := narrow(p.coded(size), p.Scheme.Total(), v.copies(size))
	return full
}

// IsFull reports whether the scheme part gives full redundancy to a part of size bytes in a group with purpose p.
// For a small part, it accepts both copies and erasure coding.
func (p Purpose) IsFull(part Scheme, size int64) bool {
	return part == p.coded(size) || part == p.ForPart(size)
}

// PlaceFull is like Place, but requires full redundancy, as re-encoding a part does. A small part is stored as
// copies if too few drives are writable for the group's scheme. ok is false if neither form is possible now.
func PlaceFull(v *View, attempt AttemptID, size int64) (p Placement, ok bool) {
	p, err := Place(v, attempt, size)
	if err == nil && !p.Group.IsFull(p.Scheme, size) {
		asCopies := *v
		asCopies.CopyLimit = SmallPartSize
		p, err = Place(&asCopies, attempt, size)
	}
	return p, err == nil && p.Group.IsFull(p.Scheme, size)
}
