package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"net/http"
	"net/url"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// minimumSizeHeader says from which size on objects are transitioned. Transitions have no
// effect, but Terraform waits until it reads the value that it wrote.
const (
	minimumSizeHeader  = "X-Amz-Transition-Default-Minimum-Object-Size"
	defaultMinimumSize = "all_storage_classes_128K"
	varyingMinimumSize = "varies_by_storage_class"
)

// lifecycle is the document in requests, in responses and in the registry. Optional
// elements are pointers, so that it is read back as it was written.
type lifecycle struct {
	XMLName xml.Name        `xml:"LifecycleConfiguration"`
	Space   string          `xml:"xmlns,attr,omitempty"`
	Rules   []lifecycleRule `xml:"Rule"`

	MinimumSize string `xml:",omitempty" request:"-"` // the value of minimumSizeHeader

	// ExpiryUpdatedAt is when MinIO last changed an exported document. It is not a setting, and is not stored.
	ExpiryUpdatedAt string `xml:",omitempty"`
}

type lifecycleRule struct {
	ID         string
	Prefix     *string          `xml:",omitempty"` // the old form of a filter
	Filter     *lifecycleFilter `xml:",omitempty"`
	Status     string
	Expiration *expiration  `xml:",omitempty"`
	Transition []transition `xml:",omitempty"`
	Abort      *abortion    `xml:"AbortIncompleteMultipartUpload,omitempty"`

	Noncurrent *noncurrent            `xml:"NoncurrentVersionExpiration,omitempty"`
	OldMoves   []noncurrentTransition `xml:"NoncurrentVersionTransition,omitempty"`
	Markers    *struct{ Days int }    `xml:"DelMarkerExpiration,omitempty"` // a MinIO extension

	Given int64 `xml:",omitempty" request:"-"` // Unix time; set by the server
}

type lifecycleFilter struct {
	criteria
	And *criteria `xml:",omitempty"`
}

// empty reports whether a filter has nothing but an empty prefix.
func (f lifecycleFilter) empty() bool {
	return f.And == nil && orZero(f.Prefix) == "" && len(f.Tags) == 0 && f.Larger == nil && f.Smaller == nil
}

type criteria struct {
	Prefix  *string `xml:",omitempty"`
	Tags    []tag   `xml:"Tag,omitempty"`
	Larger  *int64  `xml:"ObjectSizeGreaterThan,omitempty"`
	Smaller *int64  `xml:"ObjectSizeLessThan,omitempty"`
}

// given is the number of criteria.
func (f criteria) given() int {
	n := len(f.Tags)
	for _, is := range []bool{f.Prefix != nil, f.Larger != nil, f.Smaller != nil} {
		if is {
			n++
		}
	}
	return n
}

type expiration struct {
	Days   int    `xml:",omitempty"`
	Date   string `xml:",omitempty"`
	Marker *bool  `xml:"ExpiredObjectDeleteMarker,omitempty"`
	// AllVersions is a MinIO extension: an object that expires is deleted with all its versions.
	AllVersions *bool `xml:"ExpiredObjectAllVersions,omitempty"`
}

type transition struct {
	Days  *int   `xml:",omitempty"`
	Date  string `xml:",omitempty"`
	Class string `xml:"StorageClass"`
}

type noncurrent struct {
	Days  *int `xml:"NoncurrentDays,omitempty"`
	Newer *int `xml:"NewerNoncurrentVersions,omitempty"`
}

type noncurrentTransition struct {
	noncurrent
	Class string `xml:"StorageClass"`
}

type abortion struct {
	Days int `xml:"DaysAfterInitiation"`
}

// orZero returns an optional value, or zero if it is absent.
func orZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// aboutVersions reports whether a rule mentions old versions or delete markers.
func (r lifecycleRule) aboutVersions() bool {
	e := orZero(r.Expiration)
	return r.Noncurrent != nil || len(r.OldMoves) > 0 || r.Markers != nil || e.Marker != nil || e.AllVersions != nil
}

// read converts the rules of the document, which was validated when it was set.
func (d lifecycle) read() (rules []object.LifecycleRule) {
	for _, r := range d.Rules {
		read := object.LifecycleRule{ID: r.ID, Off: r.Status != "Enabled", Midnights: true, Given: time.Unix(r.Given, 0)}
		f := r.criteria()
		read.Prefix, read.Larger, read.Smaller = orZero(f.Prefix), orZero(f.Larger), orZero(f.Smaller)
		read.NotEmpty = f.Larger != nil && *f.Larger == 0
		tags := metadata.Tags{}
		for _, t := range f.Tags {
			tags[t.Key] = t.Value
		}
		read.Tags = object.NewTagFilter(tags)
		if r.Expiration != nil {
			read.ExpireDays = r.Expiration.Days
			read.ExpireFrom, _ = midnight(r.Expiration.Date)
			read.ExpireMarkers, read.AllVersions = orZero(r.Expiration.Marker), orZero(r.Expiration.AllVersions)
		}
		if r.Noncurrent != nil {
			read.NoncurrentDays, read.KeepNoncurrent = orZero(r.Noncurrent.Days), orZero(r.Noncurrent.Newer)
		}
		read.MarkerDays = orZero(r.Markers).Days
		if r.Abort != nil {
			read.AbortDays = r.Abort.Days
		}
		for _, move := range r.OldMoves {
			read.MoveTo = move.Class
		}
		for _, move := range r.Transition {
			read.MoveDays, read.MoveTo = orZero(move.Days), move.Class
		}
		// Earlier releases read such a rule without these parts, and would delete too much.
		if read.NotEmpty || len(tags) > 0 || r.aboutVersions() || len(r.Transition) > 1 || len(r.Transition) == 1 && read.MoveDays == 0 {
			read.Since = metadata.Version7
		}
		rules = append(rules, read)
	}
	return rules
}

// criteria returns a rule's filter, in whichever form it was written.
func (r lifecycleRule) criteria() criteria {
	switch {
	case r.Filter == nil:
		return criteria{Prefix: r.Prefix}
	case r.Filter.And != nil:
		return *r.Filter.And
	}
	return r.Filter.criteria
}

// midnight reads a date, which is a midnight in UTC.
func midnight(s string) (time.Time, bool) {
	for _, form := range []string{time.RFC3339, "2006-01-02T15:04:05", time.DateOnly} {
		if t, err := time.Parse(form, s); err == nil {
			return t.UTC(), t.Equal(t.Truncate(24 * time.Hour))
		}
	}
	return time.Time{}, false
}

// getLifecycle shows the rules, whichever API set them.
func (c *call) getLifecycle(ctx context.Context) error {
	document, err := c.kept(ctx)
	if err != nil {
		return err
	}
	var d lifecycle
	if Wrote(document) {
		err = readKept(document, &d)
	} else {
		var rules []object.LifecycleRule
		rules, err = c.authorizer.Settings.Lifecycle(document)
		for _, r := range rules {
			d.Rules = append(d.Rules, lifecycleRuleOf(r))
		}
	}
	if err != nil {
		return err
	}
	c.w.Header().Set(minimumSizeHeader, cmp.Or(d.MinimumSize, defaultMinimumSize))
	for i := range d.Rules {
		d.Rules[i].prepareResponse()
	}
	return c.xml(lifecycle{Space: namespace, Rules: d.Rules})
}

// prepareResponse removes what only the server uses, and completes dates that SDKs could not parse.
func (r *lifecycleRule) prepareResponse() {
	complete := func(date *string) {
		if _, err := time.Parse(time.RFC3339, *date); err != nil && *date != "" {
			t, _ := midnight(*date)
			*date = xmlTime(t)
		}
	}
	r.Given = 0
	if r.Expiration != nil {
		complete(&r.Expiration.Date)
	}
	for i := range r.Transition {
		complete(&r.Transition[i].Date)
	}
}

// lifecycleRuleOf converts a rule that was set with the QingStor API.
func lifecycleRuleOf(r object.LifecycleRule) lifecycleRule {
	rule := lifecycleRule{ID: r.ID, Status: "Enabled", Filter: &lifecycleFilter{criteria: criteria{Prefix: &r.Prefix}}}
	if r.Off {
		rule.Status = "Disabled"
	}
	if r.ExpireDays > 0 {
		rule.Expiration = &expiration{Days: r.ExpireDays}
	}
	if r.NoncurrentDays > 0 {
		rule.Noncurrent = &noncurrent{Days: &r.NoncurrentDays}
	}
	if r.AbortDays > 0 {
		rule.Abort = &abortion{r.AbortDays}
	}
	if r.MoveDays > 0 {
		rule.Transition = []transition{{Days: &r.MoveDays, Class: r.MoveTo}}
	}
	return rule
}

func (c *call) putLifecycle(ctx context.Context) error {
	var d lifecycle
	if err := c.readXML(&d); err != nil {
		return err
	}
	if err := d.check(); err != nil {
		return err
	}
	d.ExpiryUpdatedAt = ""
	switch d.MinimumSize = c.r.Header.Get(minimumSizeHeader); d.MinimumSize {
	case "", defaultMinimumSize, varyingMinimumSize:
	default:
		return object.Refuse(signature.InvalidArgument, "x-amz-transition-default-minimum-object-size must be %s or %s", defaultMinimumSize, varyingMinimumSize)
	}
	document, err := c.Registry.Setting(ctx, c.bucket.Name, metadata.SettingLifecycle)
	if err != nil {
		return err
	}
	var before []object.LifecycleRule
	if len(document) > 0 {
		if before, err = c.authorizer.Settings.Lifecycle(document); err != nil {
			return err
		}
	}
	d.setGiven(before, c.Now())
	c.w.Header().Set(minimumSizeHeader, cmp.Or(d.MinimumSize, defaultMinimumSize))
	return c.keepXML(ctx, d, http.StatusOK)
}

// setGiven records when each rule was set. A rule that has not changed keeps its time.
func (d lifecycle) setGiven(before []object.LifecycleRule, now time.Time) {
	rules := d.read()
	for i := range rules {
		rules[i].Given = now
	}
	object.KeepGiven(rules, before)
	for i := range d.Rules {
		d.Rules[i].Given = rules[i].Given.Unix()
	}
}

// tellExpiration sets x-amz-expiration if a lifecycle rule will expire the object. A
// noncurrent version gets no header.
func (c *call) tellExpiration(o metadata.Object) {
	var e object.Expiration
	var err error
	if c.query["versionId"] == "" {
		e, err = c.Objects.Expiration(c.r.Context(), c.bucket, o)
	} else {
		e, err = c.Objects.VersionExpiration(c.r.Context(), c.bucket, o)
	}
	switch {
	case err != nil: // the request itself has succeeded, so only the header is left out
		c.Logger.WarnContext(c.r.Context(), "cannot determine when an object expires", "bucket", c.bucket.Name, "err", err)
	case !e.At.IsZero():
		c.w.Header().Set("X-Amz-Expiration", `expiry-date="`+httpTime(e.At)+`", rule-id="`+url.PathEscape(e.Rule)+`"`)
	}
}
