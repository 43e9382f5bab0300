package chunkstore

// shrinkSlack is the fraction of the segments' length that Shrink leaves unused at most.
const shrinkSlack = 1.0 / 8

// Shrink compacts the emptiest segments until the files are not much longer than their content. A copy that fills their
// holes then still fits on a drive of this size. Unlike Compact, it also works where holes free space.
func (d *Disk) Shrink() {
	d.compactor.running <- struct{}{}
	defer func() { <-d.compactor.running }()
	for share := holesShare; share > minShare/2 && d.isTooLong(); share /= 2 {
		for again := true; again; {
			d.taskQueue.wait()
			r := round{disk: d, shrinks: max(share, minShare)}
			r.run()
			again = r.progress
		}
	}
	d.taskQueue.wait()
}

func (d *Disk) isTooLong() bool {
	var length, dead int64
	d.mu.RLock()
	for _, s := range d.segments {
		if s.sealed {
			length += int64(s.next)
			dead += int64(s.next) - s.live
		}
	}
	d.mu.RUnlock()
	space, err := d.fs.Space(d.cfg.Dir)
	overflows := err == nil && d.can.holesFree && dead*unitSize > space.Free-d.reserve()
	return overflows || float64(dead) > shrinkSlack*float64(length)
}
