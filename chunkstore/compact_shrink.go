package chunkstore

const (
	// shrinkSlack is the fraction of the segments' length that Shrink leaves unused at most.
	shrinkSlack = 1.0 / 8
	// leastShrinkShare is the least share for which Shrink compacts a segment; see compact_select.go.
	leastShrinkShare = 1.0 / 64
)

// Shrink compacts the emptiest segments until the files are not much longer than their content. A copy that fills their
// holes then still fits on a drive of this size. Unlike Compact, it also works where holes free space. It may use the
// reserve, so segments should be shorter than that.
func (d *Disk) Shrink() {
	d.compactor.running <- struct{}{}
	defer func() { <-d.compactor.running }()
	d.taskQueue.wait()
	for share := holesShare; share > leastShrinkShare/2 && d.isTooLong(); share /= 2 {
		for gained := true; gained; { // a segment's own footers may make it sparse again
			_, before := d.sealedUnits()
			r := round{disk: d, shrinks: max(share, leastShrinkShare)}
			r.run()
			d.moves.close() // which frees its preallocated space
			d.taskQueue.wait()
			_, after := d.sealedUnits()
			gained = after < before
		}
	}
}

func (d *Disk) sealedUnits() (length, dead int64) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, s := range d.segments {
		if s.sealed {
			length += int64(s.next)
			dead += int64(s.next) - s.live
		}
	}
	return length, dead
}

func (d *Disk) isTooLong() bool {
	length, dead := d.sealedUnits()
	space, err := d.fs.Space(d.cfg.Dir)
	overflows := err == nil && d.can.holesFree && dead*unitSize > space.Free*3/4
	return overflows || float64(dead) > shrinkSlack*float64(length)
}
