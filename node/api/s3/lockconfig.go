package s3

import (
	"bytes"
	"context"
	"encoding/xml"
	"net/http"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

type lockConfiguration struct {
	XMLName xml.Name `xml:"ObjectLockConfiguration"`
	Space   string   `xml:"xmlns,attr,omitempty"`
	Enabled string   `xml:"ObjectLockEnabled"`
	Rule    *lockRule
}

type lockRule struct {
	Mode  string `xml:"DefaultRetention>Mode"`
	Days  *int   `xml:"DefaultRetention>Days"`
	Years *int   `xml:"DefaultRetention>Years"`
}

// getLockConfiguration does not use the cached bucket, so that a client reads what it has just set.
func (c *call) getLockConfiguration(ctx context.Context) error {
	b, err := c.Registry.Bucket(ctx, c.bucket.Name)
	if err != nil {
		return err
	}
	if !b.ObjectLock {
		return unset[c.route.params]
	}
	answer := lockConfiguration{Space: namespace, Enabled: "Enabled"}
	switch d := b.DefaultRetention; {
	case d.Days > 0:
		answer.Rule = &lockRule{Mode: lockModes[d.Mode], Days: &d.Days}
	case d.Years > 0:
		answer.Rule = &lockRule{Mode: lockModes[d.Mode], Years: &d.Years}
	}
	return c.xml(answer)
}

// putLockConfiguration enables object lock, and replaces or removes the default retention.
func (c *call) putLockConfiguration(ctx context.Context) error {
	var d lockConfiguration
	if err := c.readLockXML(&d); err != nil {
		return err
	}
	if d.Enabled != "Enabled" {
		return object.Refuse(errMalformedXML, "ObjectLockEnabled must be Enabled. Object lock cannot be turned off.")
	}
	retention, err := d.Rule.read()
	if err != nil {
		return err
	}
	return api.Empty(c.w, http.StatusOK, c.Objects.SetObjectLock(ctx, c.bucket.Name, retention))
}

// read returns the default retention of a rule, which may be nil.
func (r *lockRule) read() (none metadata.DefaultRetention, err error) {
	if r == nil {
		return none, nil
	}
	mode, known := lockModes.parse(r.Mode)
	d := metadata.DefaultRetention{Mode: mode}
	switch {
	case !known || (r.Days == nil) == (r.Years == nil):
		return none, object.Refuse(errMalformedXML, "A Rule needs a DefaultRetention with the Mode GOVERNANCE or COMPLIANCE, and either Days or Years")
	case r.Days != nil:
		d.Days = *r.Days
	default:
		d.Years = *r.Years
	}
	if !d.Valid() {
		return none, errInvalidRetention
	}
	return d, nil
}

// readLockXML is readXML for the documents of object lock. It refuses AWS's event holds as
// unsupported rather than malformed; no value in these documents can contain that word.
func (c *call) readLockXML(v any) error {
	text, err := c.text(maxSettingBody)
	if err != nil {
		return err
	}
	if err = parseStrictXML(text, maxSettingElements, v); err != nil && bytes.Contains(text, []byte("EventHold")) {
		return object.Refuse(signature.NotImplemented, "Event holds are not supported. Use a retention date or a legal hold.")
	}
	return err
}

// requireLock refuses a request to a bucket without object lock. The lock is never turned off,
// so only its absence in the cached bucket needs to be confirmed.
func (c *call) requireLock(ctx context.Context) error {
	if c.bucket.ObjectLock {
		return nil
	}
	b, err := c.Registry.Bucket(ctx, c.bucket.Name)
	if err == nil && !b.ObjectLock {
		return metadata.ErrLockNotEnabled
	}
	return err
}
