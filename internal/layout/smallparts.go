package layout

import "cmp"

// A part of up to SmallPartSize bytes has two valid forms: m+1 full copies, where m is the parity of its group's
// scheme, or erasure-coded like a larger part. View.CopyLimit chooses between them for new parts. Both forms count
// as fully redundant, so changing the limit never causes a stored part to be re-encoded.

// DefaultCopyLimit is the default of the setting small_part_limit, which nodes use as View.CopyLimit. The setting
// takes effect at cluster version 7. Before that version, all parts of up to SmallPartSize bytes are stored as
// copies.
const DefaultCopyLimit = 16 << 10

// copies reports whether a new part of size bytes (-1 if unknown) is stored as copies.
func (v *View) copies(size int64) bool {
	return isSmall(size) && size <= cmp.Or(v.CopyLimit, SmallPartSize)
}

func isSmall(size int64) bool { return size >= 0 && size <= SmallPartSize }

// SchemeIn returns the scheme that a new part of size bytes gets in a group with the properties p, if all drives
// of the group are writable.
func (v *View) SchemeIn(p Purpose, size int64) Scheme {
	full, _ := narrow(p.coded(size), p.Scheme.Total(), v.copies(size))
	return full
}

// IsFull reports whether a part of the given size has full redundancy in a group with the properties p. The first
// argument is the scheme with which the part is stored. For a small part, IsFull accepts both copies and erasure
// coding.
func (p Purpose) IsFull(part Scheme, size int64) bool {
	return part == p.coded(size) || part == p.ForPart(size)
}

// PlaceFull chooses the group, scheme and slots for a part, as Place does. Unlike Place, it never falls back to a
// scheme with less than full redundancy, so it suits re-encoding. If too few drives are writable to erasure-code a
// small part, the part is stored as copies, which need fewer drives. ok is false if full redundancy is not
// possible now, even with the slow drives.
func PlaceFull(v *View, attempt AttemptID, size int64) (p Placement, ok bool) {
	p, err := Place(v, attempt, size)
	if err == nil && !p.Group.IsFull(p.Scheme, size) {
		p, err = placeByPace(v, attempt, size, PaceSlow)
	}
	if err == nil && !p.Group.IsFull(p.Scheme, size) {
		asCopies := *v
		asCopies.CopyLimit = SmallPartSize
		p, err = Place(&asCopies, attempt, size)
	}
	return p, err == nil && p.Group.IsFull(p.Scheme, size)
}
