package takeover

import (
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

func (r *run) stop(signal syscall.Signal) {
	r.node.process.Stop(signal)
	r.t.Logf("  the node is %s", signal)
	r.noteVanished()
}

// whileStopped stops or kills the node, and starts it again after work. Some starts are killed too.
func (r *run) whileStopped(work func()) {
	r.stop(pick(r.rand, []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM}))
	work()
	r.start()
}

func (r *run) start() {
	if r.rand.IntN(4) == 0 {
		r.node.launch()
		time.Sleep(time.Duration(r.rand.Float64() * float64(r.startTime)))
		r.stop(syscall.SIGKILL)
	}
	began := time.Now()
	r.node.start()
	r.startTime = time.Since(began)
	if r.ledger.restored {
		r.reopenLostBuckets()
	}
}

func (r *run) restart() { r.whileStopped(func() {}) }

// returnAfter goes back to MinIO for some work, and returns to Partstore.
func (r *run) returnAfter(work func()) { r.whileStopped(func() { r.runMinIO(work) }) }

func (r *run) returnFromMinIO() { r.returnAfter(r.minioWrites) }

func (r *run) returnWithNewBucket() { r.returnAfter(func() { r.minioCreatesBucket(false, 10) }) }

func (r *run) returnWithOverwrites() {
	r.returnAfter(func() {
		for _, k := range r.ledger.keys() {
			r.minioAdds(k, r.smallData())
		}
	})
}

func (r *run) returnWithUnreadableObject() {
	r.returnAfter(func() {
		k := r.chooseKey(pick(r.rand, r.ledger.buckets))
		r.damageOriginal(r.minioAdds(k, r.data(inlineLimit)))
	})
}

// intactOriginals returns the versions that can take damage to either store.
func (r *run) intactOriginals() []*version {
	return where(r.originals(), func(v *version) bool {
		return v.served && len(v.data) >= inlineLimit && !v.damagedCopy && !v.damagedOriginal
	})
}

func (r *run) damageOriginal(v *version) {
	v.damagedOriginal = r.drive.damage(v.files[0], v)
	r.t.Logf("  damaged the original of %s", v)
}

func (r *run) damageAnyOriginal() {
	r.whileStopped(func() {
		if candidates := r.intactOriginals(); len(candidates) > 0 {
			r.damageOriginal(pick(r.rand, candidates))
		}
	})
}

func (r *run) damageStoppedCopy() {
	candidates := r.intactOriginals()
	for _, i := range r.rand.Perm(len(candidates)) {
		v := candidates[i]
		v.damagedCopy = r.drive.damage(filepath.Join(r.drive.dir, ".partstore", "store"), v)
		if v.damagedCopy {
			r.t.Logf("  damaged the copy of %s", v)
			return
		}
		if v.copied {
			r.t.Fatalf("not copied: the node's drive lacks the data of %s", v)
		}
	}
}

func (r *run) damageCopy() { r.whileStopped(r.damageStoppedCopy) }

// awaitMoment returns when reached is true or the command has ended. The moments last only milliseconds.
func (r *run) awaitMoment(c *command, reached func() bool) {
	deadline := time.Now().Add(waitTimeout)
	for c.Running() && !reached() {
		if time.Now().After(deadline) {
			r.t.Fatalf("%s does not end: %+v", c.Cmd, r.node.status())
		}
		time.Sleep(50 * time.Microsecond)
	}
}

func (r *run) isVerifying() bool { return r.node.status().State == "verifying" }
func (r *run) isRetired() bool   { return !r.minioStarts() }
func (r *run) isDeleting() bool  { return slices.ContainsFunc(r.originals(), (*version).filesAreGone) }

func (r *run) killFree(flags []string, moment func() bool) {
	c := r.beginFree(flags)
	r.awaitMoment(c, moment)
	r.stop(syscall.SIGKILL)
	c.Stop(syscall.SIGKILL)
	r.noteShown(c)
}

// interruptFree kills the node during a free. Anything can happen before the next start.
func (r *run) interruptFree() {
	r.settle()
	r.killFree(r.anyFreeFlags(), pick(r.rand, []func() bool{r.isVerifying, r.isRetired, r.isDeleting}))
	switch r.rand.IntN(4) {
	case 0:
		r.restoreAny()
	case 1:
		r.damageStoppedCopy()
	case 2:
		r.runMinIO(r.minioWrites)
	}
	r.start()
}
