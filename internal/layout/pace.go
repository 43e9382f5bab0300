package layout

import "slices"

// Pace says how promptly an online drive responds. It is only a preference: a drive of any pace is used if it is
// needed, and counts as online.
type Pace uint8

// The paces, from best to worst.
const (
	PaceNormal  Pace = iota
	PaceSlow         // the drive works, but far more slowly than the others
	PaceStalled      // the drive has not responded for seconds; it hangs, or is spinning up
)

// placeByPace is like Place, but does not try to avoid drives whose pace is `accepted` or better.
func placeByPace(v *View, attempt AttemptID, size int64, accepted Pace) (Placement, error) {
	p, err := placeOn(v, attempt, size, v.Writable)
	if err != nil {
		return p, err
	}
	for avoided := PaceStalled; avoided > accepted; avoided-- {
		if !v.UsesPace(p, avoided) {
			continue
		}
		other, err := placeOn(v, attempt, size, func(s DriveID) bool { return v.Writable(s) && v.Drives[s].Pace < avoided })
		// A stalled drive would not store its chunk, so avoiding it is worth a parity shard. A slow drive would.
		if err == nil && !other.Group.HasEmpty() && (avoided == PaceStalled || other.Scheme.Parity >= p.Scheme.Parity) {
			p = other
		}
	}
	return p, nil
}

// UsesPace reports whether p has a drive with the given pace or a worse one.
func (v *View) UsesPace(p Placement, pace Pace) bool {
	return slices.ContainsFunc(p.Slots, func(slot uint8) bool { return v.Drives[p.Group.Slots[slot]].Pace >= pace })
}
