package replicate

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

const maxTagDocument = 64 << 10

// errNoUpdates means that the destination cannot change a copy in place, so it needs a new upload.
var errNoUpdates = errors.New("the destination has no tagging API")

type tag struct{ Key, Value string }

type tagging struct {
	XMLName xml.Name `xml:"Tagging"`
	Space   string   `xml:"xmlns,attr"`
	Set     struct {
		Tags []tag `xml:"Tag"`
	} `xml:"TagSet"`
}

type retention struct {
	XMLName         xml.Name `xml:"Retention"`
	Space           string   `xml:"xmlns,attr"`
	Mode            string
	RetainUntilDate string
}

type legalHold struct {
	XMLName xml.Name `xml:"LegalHold"`
	Space   string   `xml:"xmlns,attr"`
	Status  string
}

// update gives an existing copy the tags and lock of its source, without a new version.
func (l link) update(ctx context.Context, have *remoteObject, o *metadata.Object) error {
	tags, err := l.tags(ctx, have, o.Key)
	if errors.Is(err, errNoUpdates) {
		if have.stamp.hasState(o) {
			return nil
		}
		return err
	}
	// A bucket without tags can replicate with a key that may not read them.
	if unneeded := len(o.Tags) == 0 && have.header.Get("X-Amz-Tagging-Count") == ""; err != nil && !(unneeded && remote.Status(err) == http.StatusForbidden) {
		return err
	}
	var tagErr error
	if !maps.Equal(tags, o.Tags) {
		if tagErr = l.putTags(ctx, o); remote.Status(tagErr) == http.StatusNotImplemented { // it lists tags, but takes none
			tagErr = nil
		}
	}
	return errors.Join(tagErr, l.extendRetention(ctx, have, o), l.putLegalHold(ctx, have, o))
}

// tags reads the tags of a copy. A store that does not know the sub-resource may ignore it and
// respond with the object. It would also store a PUT of tags or a lock as the object's content.
func (l link) tags(ctx context.Context, have *remoteObject, key string) (metadata.Tags, error) {
	resp, err := l.dest.Do(ctx, l.mark(subresource(http.MethodGet, key, "tagging")))
	if status := remote.Status(err); status == http.StatusNotImplemented || status == http.StatusMethodNotAllowed {
		return nil, errNoUpdates
	} else if err != nil {
		return nil, fmt.Errorf("cannot read the tags of the copy: %w", err)
	}
	defer resp.Body.Close()
	if etag := resp.Header.Get("Etag"); etag != "" && etag == have.header.Get("Etag") {
		return nil, errNoUpdates
	}
	var d tagging
	if err := xml.NewDecoder(io.LimitReader(resp.Body, maxTagDocument)).Decode(&d); err != nil {
		return nil, fmt.Errorf("cannot read the tags of the copy: %w", remote.ErrMalformed)
	}
	tags := metadata.Tags{}
	for _, t := range d.Set.Tags {
		tags[t.Key] = t.Value
	}
	return tags, nil
}

func subresource(method, key, name string) remote.Request {
	return remote.Request{Method: method, Key: key, Query: url.Values{name: {""}}}
}

func (l link) putTags(ctx context.Context, o *metadata.Object) error {
	if len(o.Tags) == 0 {
		return l.call(ctx, "delete the tags of the copy", subresource(http.MethodDelete, o.Key, "tagging"), nil)
	}
	d := tagging{Space: namespace}
	for _, key := range slices.Sorted(maps.Keys(o.Tags)) {
		d.Set.Tags = append(d.Set.Tags, tag{key, o.Tags[key]})
	}
	return l.send(ctx, "set the tags of the copy", subresource(http.MethodPut, o.Key, "tagging"), d)
}

// extendRetention makes the copy's retention at least as strict as the source's. A longer one may
// come from the destination's default, and stays.
func (l link) extendRetention(ctx context.Context, have *remoteObject, o *metadata.Object) error {
	mode := lockModes[o.Lock.Mode]
	until, _ := time.Parse(time.RFC3339, have.header.Get(untilHeader)) // none is the zero time
	tooShort := until.Unix() < o.Lock.Until.Unix()                     // some stores keep whole seconds
	tooWeak := o.Lock.Mode == metadata.Compliance && have.header.Get(modeHeader) != mode
	if !l.retained(o) || !tooShort && !tooWeak {
		return nil
	}
	r := subresource(http.MethodPut, o.Key, "retention")
	if tooWeak && have.header.Get(modeHeader) != "" { // changing the mode ends a governance retention
		r.Header = http.Header{"X-Amz-Bypass-Governance-Retention": {"true"}}
	}
	return l.send(ctx, "set the retention of the copy", r, retention{Space: namespace, Mode: mode, RetainUntilDate: o.Lock.Until.UTC().Format(timeLayout)})
}

// putLegalHold sets or releases the copy's hold, unless the source never had one.
func (l link) putLegalHold(ctx context.Context, have *remoteObject, o *metadata.Object) error {
	on := o.Lock.Hold == metadata.HoldOn
	if o.Lock.Hold == 0 || on == (have.header.Get(holdHeader) == "ON") {
		return nil
	}
	d := legalHold{Space: namespace, Status: "OFF"}
	if on {
		d.Status = "ON"
	}
	return l.send(ctx, "set the legal hold of the copy", subresource(http.MethodPut, o.Key, "legal-hold"), d)
}
