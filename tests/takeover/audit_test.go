package takeover

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// audit compares both stores with the ledger. The node works meanwhile, so the order matters: a finding or an original
// may only go once the copy is readable.
func (r *run) audit() {
	s := r.node.status()
	r.noteRefusal(s)
	r.noteVanished()
	var problems []error
	for _, b := range r.ledger.buckets {
		listing := r.list(b)
		for _, k := range b.keys {
			problems = append(problems, r.observe(k, listing[k.name]), checkCurrent(k, listing[k.name], s), r.checkFindings(k, s))
			for _, v := range k.versions {
				problems = append(problems, checkVersion(v, s))
				learn(v, s)
			}
		}
	}
	problems = append(problems, r.checkState(s))
	problems = where(problems, func(err error) bool { return err != nil })
	const maxPrinted = 5
	for _, err := range problems[:min(len(problems), maxPrinted)] {
		r.t.Error(err)
	}
	if len(problems) > 0 {
		r.t.Logf("%d problems, with the status %+v", len(problems), s)
	}
}

// observe reads the listed versions of a key, and records which of them the node serves.
func (r *run) observe(k *key, listed []entry) error {
	for _, v := range k.versions {
		v.served = false
	}
	for _, e := range listed {
		v := k.find(e)
		if v == nil && k.promoted {
			v = k.addPromotion(e)
		}
		if v == nil {
			return fmt.Errorf("invented: %s has a version that nobody wrote: %+v", k, e)
		}
		if v.isMarker() {
			v.served = true
			continue
		}
		got, err := r.node.s3.Do(r.t.Context(), http.MethodGet, v.target(), "")
		v.served = err == nil && got.Status == http.StatusOK
		if v.served && got.Body != v.data {
			return fmt.Errorf("wrong data: %s is read as %d other bytes", v, len(got.Body))
		}
	}
	return nil
}

// find returns the version that an entry of a listing stands for, or nil.
func (k *key) find(e entry) *version {
	for _, v := range k.versions {
		if v.id == e.VersionID && v.etag() == e.ETag {
			return v
		}
	}
	return nil
}

// addPromotion records a version that repeats an original. It returns nil if no original has the content.
func (k *key) addPromotion(e entry) *version {
	for _, original := range slices.Backward(k.versions) {
		if original.byMinIO() && original.etag() == e.ETag {
			v := &version{key: k, id: e.VersionID, data: original.data, written: time.Now(), repeats: original}
			k.versions = append(k.versions, v)
			return v
		}
	}
	return nil
}

func (v *version) etag() string {
	if v.isMarker() {
		return ""
	}
	return fmt.Sprintf(`"%x"`, md5.Sum([]byte(v.data)))
}

func checkVersion(v *version, s status) error {
	switch {
	case v.inVolume() && s.State == freed:
		return fmt.Errorf("not freed: %s is still in the volume", v)
	case v.served && v.fate == deleted:
		return fmt.Errorf("undeleted: %s is served again", v)
	case v.served || v.fate != kept:
		return nil
	case v.repeats != nil && v.repeats.damagedCopy && !v.repeats.served:
		return nil
	case !v.inVolume() && v.agreed:
		return nil
	case !v.inVolume():
		return fmt.Errorf("lost: %s is in neither store", v)
	case v.damagedCopy: // the node cannot know until it verifies the copy
		return nil
	case s.State == copied:
		return fmt.Errorf("not copied: %s is not served, but the state is %s", v, s.State)
	case v.damagedOriginal || v.agreed || s.findings().cover(v) || s.Conflicts.nameKey(v.key):
		return nil
	}
	return fmt.Errorf("stale: %s is neither served nor listed as a finding", v)
}

// learn settles what the ledger had to leave open.
func learn(v *version, s status) {
	switch {
	case !v.served && !v.inVolume() && v.agreed && v.fate == kept:
		v.fate = optional
	case v.served && v.fate == optional && !v.hasNewerOriginal():
		v.fate = kept
	}
	if v.served && s.State == copied {
		v.copied, v.shown, v.agreed = true, false, false
	}
}

func (v *version) hasNewerOriginal() bool {
	return v.byMinIO() && slices.ContainsFunc(v.key.versions, func(other *version) bool {
		return other.byMinIO() && other.id == v.id && other.written.After(v.written)
	})
}

// checkCurrent checks that the current version of a key is the one that was written last.
func checkCurrent(k *key, listed []entry, s status) error {
	i := slices.IndexFunc(listed, func(e entry) bool { return e.IsLatest })
	if i < 0 || s.findings().nameKey(k) {
		return nil
	}
	current := k.find(listed[i])
	for _, v := range k.versions {
		competes := v.served && v.fate == kept && !v.overruled && (v.inVolume() || !v.byMinIO())
		if competes && current != nil && v.data != current.data && v.written.After(current.written) {
			return fmt.Errorf("stale: %s is current, but %s is newer", current, v)
		}
	}
	return nil
}

// checkFindings checks that the node has a reason to list a key. Otherwise it could list, and then discard, everything.
func (r *run) checkFindings(k *key, s status) error {
	if s.Conflicts.nameKey(k) && !k.contested {
		return fmt.Errorf("false conflict: only one side has changed %s", k)
	}
	for _, v := range k.versions {
		explained := v.damagedOriginal || k.contested || k.bucket.removed || r.ledger.restored || v.damagedCopy && r.drive.wasFilled
		if v.inVolume() && s.Uncopied.cover(v) && !explained {
			return fmt.Errorf("false finding: nothing is wrong with %s", v)
		}
	}
	return nil
}

func (r *run) checkState(s status) error {
	switch {
	case s.State == incomplete && len(s.findings()) == 0 && s.Failed == 0:
		return fmt.Errorf("the state is %s without a finding or failure", s.State)
	case s.State == copied && len(s.findings()) > 0:
		return fmt.Errorf("the state is %s despite findings", s.State)
	case (s.State == freed || s.PartlyFreed) && r.minioStarts():
		return fmt.Errorf("MinIO still starts in the state %s", s.State)
	}
	return nil
}
