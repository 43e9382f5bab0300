package s3

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/object"
)

// Limits of a lifecycle document.
const (
	maxLifecycleRules = 1000
	maxLifecycleID    = 255
	maxLifecycleDays  = 100_000
	maxNewerVersions  = 100
)

// check refuses invalid and unsupported rules, and assigns IDs to rules without one.
func (d lifecycle) check() error {
	if len(d.Rules) == 0 || len(d.Rules) > maxLifecycleRules {
		return object.Refuse(errMalformedXML, "A lifecycle configuration must have 1 to %d rules", maxLifecycleRules)
	}
	ids := map[string]bool{}
	for i := range d.Rules {
		r := &d.Rules[i]
		if len(r.ID) > maxLifecycleID || r.ID != "" && ids[r.ID] {
			return object.Refuse(signature.InvalidArgument, "Rule ID must be unique, and not longer than %d characters", maxLifecycleID)
		}
		ids[r.ID] = true
		if r.Prefix != nil && r.Filter != nil && r.Filter.empty() {
			r.Filter = nil // minio-go adds an empty filter to every rule that has a prefix of its own
		}
		if err := r.check(); err != nil {
			return err
		}
	}
	d.nameRules(ids)
	return nil
}

// nameRules assigns IDs deterministically, because a rule whose ID changes counts as new.
func (d lifecycle) nameRules(taken map[string]bool) {
	n := 0
	for i := range d.Rules {
		for d.Rules[i].ID == "" {
			n++
			if id := fmt.Sprint("rule-", n); !taken[id] {
				d.Rules[i].ID = id
			}
		}
	}
}

func (r lifecycleRule) check() error {
	switch {
	case r.Status != "Enabled" && r.Status != "Disabled":
		return r.refuse(errMalformedXML, "Status must be Enabled or Disabled")
	case r.Expiration == nil && r.Abort == nil && len(r.Transition) == 0 && !r.aboutVersions():
		return r.refuse(errMalformedXML, "at least one action is required")
	case r.Abort != nil && !lifecycleDays(r.Abort.Days):
		return r.refuse(signature.InvalidArgument, "'DaysAfterInitiation' for AbortIncompleteMultipartUpload action must be a positive integer")
	}
	return cmp.Or(r.checkFilter(), r.checkExpiration(), r.checkTransitions(), r.checkVersions())
}

func (r lifecycleRule) refuse(code signature.Code, why string) error {
	return object.Refuse(code, "Lifecycle rule %q: %s", r.ID, why)
}

func (r lifecycleRule) checkFilter() error {
	f := r.criteria()
	switch {
	case r.Prefix != nil && r.Filter != nil:
		return r.refuse(errMalformedXML, "a rule cannot have both Filter and Prefix; put the prefix into the Filter")
	case r.Filter != nil && (r.Filter.given() > 1 || r.Filter.And != nil && r.Filter.given() > 0):
		return r.refuse(errMalformedXML, "a Filter can have only one element; put several conditions into And")
	case r.Filter != nil && r.Filter.And != nil && f.given() == 0:
		return r.refuse(errMalformedXML, "And must not be empty")
	case f.Larger != nil && *f.Larger < 0 || f.Smaller != nil && *f.Smaller < 1 || f.Larger != nil && f.Smaller != nil && *f.Larger >= *f.Smaller:
		return r.refuse(signature.InvalidArgument, "the object sizes are negative or match no object")
	case r.Abort != nil && (f.Larger != nil || f.Smaller != nil || len(f.Tags) > 0):
		return r.refuse(signature.InvalidRequest, "AbortIncompleteMultipartUpload cannot be specified with object sizes or tags")
	}
	return checkTags(f.Tags, maxObjectTags)
}

func (r lifecycleRule) checkExpiration() error {
	e := r.Expiration
	if e == nil {
		return nil
	}
	timed := e.Days != 0 || e.Date != ""
	markers := e.Marker != nil && *e.Marker
	switch _, isMidnight := midnight(e.Date); {
	case e.Days != 0 && e.Date != "", timed && markers:
		return r.refuse(errMalformedXML, "Expiration can have only one of Days, Date and ExpiredObjectDeleteMarker")
	case markers && len(r.criteria().Tags) > 0:
		return r.refuse(signature.InvalidRequest, "ExpiredObjectDeleteMarker cannot be specified with tags")
	case !timed && orZero(e.AllVersions):
		return r.refuse(signature.InvalidArgument, "ExpiredObjectAllVersions requires Days or Date")
	case !timed && e.Marker != nil:
	case e.Date != "" && !isMidnight:
		return r.refuse(signature.InvalidArgument, "'Date' must be at midnight GMT")
	case e.Date == "" && !lifecycleDays(e.Days):
		return r.refuse(signature.InvalidArgument, "'Days' for Expiration action must be a positive integer")
	}
	return nil
}

// checkTransitions accepts classes that are stored like any other, so a transition has no effect.
func (r lifecycleRule) checkTransitions() error {
	for _, move := range r.Transition {
		days := orZero(move.Days) // minio-go leaves out 0
		switch _, isMidnight := midnight(move.Date); {
		case !isStorageClass(move.Class):
			return errInvalidStorageClass
		case days != 0 && move.Date != "":
			return r.refuse(errMalformedXML, "a Transition must have either Days or Date")
		case move.Date != "" && !isMidnight:
			return r.refuse(signature.InvalidArgument, "'Date' must be at midnight GMT")
		case days < 0 || days > maxLifecycleDays:
			return r.refuse(signature.InvalidArgument, "'Days' for Transition action must be between 0 and 100000")
		}
	}
	return nil
}

// checkVersions validates the actions on noncurrent versions and delete markers.
func (r lifecycleRule) checkVersions() error {
	if r.Markers != nil && !lifecycleDays(r.Markers.Days) {
		return r.refuse(signature.InvalidArgument, "'Days' for DelMarkerExpiration action must be a positive integer")
	}
	if f := r.criteria(); r.Markers != nil && (len(f.Tags) > 0 || f.Larger != nil || f.Smaller != nil) {
		return r.refuse(signature.InvalidRequest, "DelMarkerExpiration cannot be specified with object sizes or tags")
	}
	var all []noncurrent
	if e := r.Noncurrent; e != nil {
		// minio-go sends the count without days.
		if orZero(e.Days) == 0 && (e.Days != nil || orZero(e.Newer) == 0) {
			return r.refuse(signature.InvalidArgument, "'NoncurrentDays' for NoncurrentVersionExpiration action must be a positive integer")
		}
		all = append(all, *e)
	}
	for _, move := range r.OldMoves {
		if !isStorageClass(move.Class) {
			return errInvalidStorageClass
		}
		all = append(all, move.noncurrent)
	}
	for _, n := range all {
		if days, newer := orZero(n.Days), orZero(n.Newer); days < 0 || days > maxLifecycleDays || newer < 0 || newer > maxNewerVersions {
			return r.refuse(signature.InvalidArgument, "'NoncurrentDays' must be between 0 and 100000, and 'NewerNoncurrentVersions' between 0 and 100")
		}
	}
	return nil
}

func isStorageClass(class string) bool { return class != "" && slices.Contains(storageClasses, class) }

func lifecycleDays(n int) bool { return n > 0 && n <= maxLifecycleDays }
