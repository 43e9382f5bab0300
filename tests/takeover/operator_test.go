package takeover

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"syscall"
)

// The flags of "migrate free".
const (
	discard  = "--discard-uncopied"
	asCopied = "--as-copied"
)

// settle waits until the node has nothing left to do.
func (r *run) settle() status {
	r.unthrottle()
	s := r.node.awaitState(copied, changed, incomplete, freed)
	r.noteRefusal(s)
	return s
}

func (r *run) wait() { r.settle() }

// throttle slows the copy down, so that the next steps meet versions that are not copied yet.
func (r *run) throttle() {
	if r.minioStarts() && !r.freeRequested {
		r.node.ctl("target", "update", "minio-volume", "--bandwidth", "32KiB")
		r.throttled = true
	}
}

func (r *run) unthrottle() {
	if !r.throttled {
		return
	}
	r.node.spawn("target", "update", "minio-volume", "--bandwidth", "0").Wait() // a freed volume has no target
	r.throttled = false
	if r.drive.wasFilled { // running transfers keep their limit, and the large objects would take minutes
		r.stop(syscall.SIGTERM)
		r.node.start()
	}
}

func (r *run) anyFreeFlags() []string {
	return pick(r.rand, [][]string{nil, {discard}, {asCopied}, {asCopied, discard}})
}

func (r *run) beginFree(flags []string) *command {
	r.freeRequested = true
	if slices.Contains(flags, discard) {
		for _, v := range r.originals() {
			v.agreed = v.shown
		}
	}
	return r.node.spawn(append([]string{"migrate", "free", "--yes", "-o", "json"}, flags...)...)
}

// noteShown records the findings that a "migrate free" has printed, and returns its output.
func (r *run) noteShown(c *command) (s status) {
	if c.stdout.Len() == 0 {
		return s
	}
	must(r.t, json.Unmarshal([]byte(c.stdout.String()), &s))
	r.t.Logf("    %+v", s)
	r.noteRefusal(s)
	return s
}

// noteRefusal records the findings of a refused request. After a kill, the operator reads them in the status.
func (r *run) noteRefusal(s status) {
	if s.Refusal == "" {
		return
	}
	for _, v := range r.originals() {
		v.shown = v.shown || s.findings().cover(v)
	}
}

func (r *run) endFree(c *command) {
	exit := r.node.expect(c, 0, exitDegraded, exitRefused)
	if s := r.noteShown(c); (exit == 0) != (s.State == freed) {
		r.t.Errorf("free exited with %d in the state %q", exit, s.State)
	}
}

// free runs "migrate free" on an idle node.
func (r *run) free(flags ...string) {
	r.settle()
	r.noteVanished()
	r.endFree(r.beginFree(flags))
	if r.noteVanished() > 0 && len(r.originals()) > 0 && !slices.Contains(flags, asCopied) {
		r.t.Error("free has deleted only some of the originals")
	}
	r.freeRequested = false
	for _, v := range r.originals() {
		v.agreed = false
	}
}

func (r *run) freeVerified()   { r.free() }
func (r *run) freeAndDiscard() { r.free(discard) }
func (r *run) freeInAnyForm()  { r.free(r.anyFreeFlags()...) }

// freeUnderLoad does not wait for the copy, and lets clients write meanwhile.
func (r *run) freeUnderLoad() {
	r.unthrottle()
	c := r.beginFree(r.anyFreeFlags())
	r.awaitMoment(c, r.isVerifying)
	r.clientsWrite()
	r.endFree(c)
}

func (r *run) resync() { r.node.try("migrate", "resync") }

func (r *run) copyMissing() {
	s := r.settle()
	for _, k := range r.ledger.keys() {
		if s.Uncopied.nameKey(k) || s.Uncopied.nameBucket(k.bucket) {
			k.mayReturn()
		}
	}
	r.node.try("migrate", "resync", "--copy-missing")
}

// resolve decides the conflicts of one key, of one bucket or of the whole volume.
func (r *run) resolve() {
	keys := where(r.ledger.keys(), r.settle().Conflicts.nameKey)
	if len(keys) == 0 {
		return
	}
	keep := pick(r.rand, []side{minioSide, partstoreSide})
	args := []string{"migrate", "resolve", "--yes", "--keep", string(keep)}
	switch one := pick(r.rand, keys); r.rand.IntN(3) {
	case 0:
		args = append(args, "--bucket", one.bucket.name, "--key", one.name)
		keys = []*key{one}
	case 1:
		args = append(args, "--bucket", one.bucket.name)
		keys = where(keys, func(k *key) bool { return k.bucket == one.bucket })
	}
	r.node.expect(r.node.spawn(args...), 0, exitDegraded)
	left := r.node.status().Conflicts
	for _, k := range keys {
		unreadable := slices.ContainsFunc(k.versions, func(v *version) bool { return v.inVolume() && (v.damagedOriginal || v.damagedCopy) })
		if keep == minioSide && unreadable && left.nameKey(k) {
			continue
		}
		k.resolved(keep)
	}
}

// dropFailed reads which versions cannot be copied, and gives them up.
func (r *run) dropFailed() {
	for _, name := range r.settle().Incomplete {
		report := r.node.spawn("migrate", "status", "--bucket", name, "--failures", "1000")
		report.Wait() // it fails if a client has deleted the bucket
		failed := where(r.ledger.versions(), func(v *version) bool {
			return v.key.bucket.name == name && strings.Contains(report.stdout.String(), v.key.name)
		})
		for _, v := range failed {
			v.shown = v.shown || v.damagedOriginal
		}
		if len(failed) > 0 {
			r.node.try("migrate", "finish", "--bucket", name, "--drop-failed", "--yes")
		}
	}
}

// endAdvice matches the commands that end a restored migration whose originals are freed.
var endAdvice = regexp.MustCompile(`partctl (migrate (cancel|finish) --bucket \w+( --skip-check)?)$`)

func (r *run) followAdvice() {
	for _, text := range r.settle().Uncopied {
		if m := endAdvice.FindStringSubmatch(text); m != nil {
			r.node.try(append(strings.Fields(m[1]), "--yes")...)
		}
	}
}

// conclude brings any run to the state "freed", with the documented commands.
func (r *run) conclude() {
	const rounds = 3
	for range rounds {
		for !r.t.Failed() && len(r.settle().Conflicts) > 0 {
			r.do((*run).resolve)
		}
		for _, s := range []step{(*run).dropFailed, (*run).followAdvice, (*run).freeVerified, (*run).freeAndDiscard} {
			if r.t.Failed() {
				return
			}
			if r.settle().State == freed {
				r.do((*run).restoreNewestBackup)
				return
			}
			r.do(s)
		}
	}
	r.t.Errorf("the documented commands do not free the volume: %+v", r.node.status())
}
