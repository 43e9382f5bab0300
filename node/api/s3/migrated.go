package s3

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// MigratedTags returns the stored form of another store's bucket tags.
func MigratedTags(document []byte) ([]byte, error) {
	var d tagging
	if err := parseStrictXML(document, maxSettingElements, &d); err != nil {
		return nil, err
	}
	if err := checkTags(d.Tags, maxBucketTags); err != nil {
		return nil, err
	}
	return storedXML(metadata.SettingTags, tagging{Tags: d.Tags})
}

// MigratedCORS returns the stored form of another store's CORS rules.
func MigratedCORS(document []byte) ([]byte, error) {
	var d corsDocument
	if err := parseStrictXML(document, maxSettingElements, &d); err != nil {
		return nil, err
	}
	if len(d.Rules) > maxCORSRules {
		return nil, fmt.Errorf("there are more than %d rules", maxCORSRules)
	}
	for _, r := range d.Rules {
		if why := r.wrong(); why != "" {
			return nil, errors.New(why)
		}
	}
	return storedXML(metadata.SettingCORS, d)
}

// MigratedSSE returns the stored form of the default encryption m.
func MigratedSSE(m sse.Mode) ([]byte, error) {
	rule := encryptionRule{Default: &defaultEncryption{Algorithm: string(m.Algorithm), KeyID: m.KeyID}, BucketKey: m.BucketKey}
	return storedXML(metadata.SettingEncryption, encryptionOf(rule))
}

// MigratedLifecycle returns the stored form of another store's lifecycle rules, or nil if none is
// left, and says what it left out. A rule with an unknown element is left out as a whole, because
// that element may limit what it deletes. before is the stored form that the bucket has now.
func MigratedLifecycle(document, before []byte, locked bool, now time.Time) (stored []byte, omitted []string, err error) {
	var raw struct {
		Rules []struct {
			ID    string
			Inner []byte `xml:",innerxml"`
		} `xml:"Rule"`
	}
	if err := parseXML(document, maxRulesElements, &raw); err != nil {
		return nil, nil, err
	}
	var d lifecycle
	for _, text := range raw.Rules {
		r, transitions, err := migratedRule(text.Inner, locked)
		if err != nil {
			omitted = append(omitted, fmt.Sprintf("rule %.40q is left out: %v", text.ID, err))
			continue
		}
		if d.Rules = append(d.Rules, r); transitions {
			omitted = append(omitted, fmt.Sprintf("the transitions of rule %.40q are left out: %v", text.ID, errNoTiers))
		}
	}
	if len(d.Rules) == 0 {
		return nil, omitted, nil
	}
	if err := d.check(); err != nil {
		return nil, nil, err
	}
	var earlier lifecycle
	if Wrote(before) {
		if err := readKept(before, &earlier); err != nil {
			return nil, nil, err
		}
	}
	for i := range d.Rules {
		if d.Rules[i].Given = now.Unix(); i < len(earlier.Rules) { // so that the caller can compare the documents
			d.Rules[i].Given = earlier.Rules[i].Given
		}
	}
	stored, err = storedXML(metadata.SettingLifecycle, d)
	return stored, omitted, err
}

var errNoTiers = errors.New("there are no storage tiers")

// migratedRule parses the content of a rule, and removes its transitions.
func migratedRule(inner []byte, locked bool) (r lifecycleRule, transitions bool, err error) {
	if err := parseStrictXML(slices.Concat([]byte("<Rule>"), inner, []byte("</Rule>")), maxSettingElements, &r); err != nil {
		return r, false, err
	}
	transitions = len(r.Transition)+len(r.OldMoves) > 0
	r.Transition, r.OldMoves = nil, nil
	if f := r.Filter; f != nil && f.And == nil && f.given() > 1 { // MinIO writes an empty prefix beside a size
		r.Filter = &lifecycleFilter{And: &f.criteria}
	}
	switch {
	case transitions && r.Expiration == nil && r.Abort == nil && !r.aboutVersions():
		return r, true, errNoTiers
	case locked && (r.Markers != nil || orZero(orZero(r.Expiration).AllVersions)):
		return r, transitions, errors.New("it deletes all versions, which MinIO does not do in a bucket with object lock")
	}
	return r, transitions, lifecycle{Rules: []lifecycleRule{r}}.check()
}
