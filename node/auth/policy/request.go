package policy

import (
	"cmp"
	"math"
	"net/netip"
	"strconv"
	"time"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// request holds the values of the condition keys during one evaluation. Each is fetched
// once, when a condition first asks for it.
type request struct {
	Subject
	effort *Effort
	action Action
	owner  string // of the bucket
	err    error  // the first from Values

	old         bool // hide the values that policies in the old format never saw
	fetched     []fetched
	requestTags metadata.Tags
	haveTags    bool
}

type fetched struct {
	key    Key
	values []value
}

// meets reports whether the condition of a statement holds.
func (r *request) meets(s *Statement) bool {
	if origin, ok := s.Condition.(Origin); ok && r.Forwarded && s.testsAddress() {
		origin.Networks, origin.NotNetworks = nil, nil // the address is unknown: an Allow fails, and a Deny depends on the rest
		return !s.Allow && origin.Holds(r.effort, r.Subject)
	}
	c, ok := s.Condition.(condition)
	if !ok {
		return s.Condition.Holds(r.effort, r.Subject)
	}
	if r.old = s.format == oldFormat; c.holds(r) {
		return true
	}
	if !r.old || s.Allow || r.User != "" && !r.onUpload() {
		return false
	}
	r.old = false // an old Deny applies under either reading
	return c.holds(r)
}

// values returns the values of a key; none if the request does not have it.
func (r *request) values(key Key, tag string) []value {
	switch {
	case r.old && r.hidesFromOld(key):
		return nil
	case key == keyExistingTag:
		return tagValue(r.Tags, tag)
	case key == keyGroups && r.Identity != nil:
		return r.list(r.Identity.Groups)
	case key == keyClaim && r.Identity != nil && len(r.Identity.Lists[tag]) > 0:
		return r.list(r.Identity.Lists[tag])
	case key == keyClaim:
		if text := r.caller().claim(tag); text != "" {
			return []value{{text: text}}
		}
		return nil
	case key == keyRequestTag:
		return tagValue(r.givenTags(), tag)
	}
	for _, f := range r.fetched {
		if f.key == key {
			return f.values
		}
	}
	var values []value
	if key == keyRequestTagKeys {
		for name := range r.givenTags() {
			values = append(values, value{text: name})
		}
	} else if text, ok := r.text(key); ok {
		values = []value{{text: text}}
	}
	r.fetched = append(r.fetched, fetched{key, values})
	return values
}

func (r *request) list(texts []string) []value {
	r.effort.spend(patternEffort * len(texts))
	values := make([]value, len(texts))
	for i, text := range texts {
		values[i].text = text
	}
	return values
}

func tagValue(tags metadata.Tags, key string) []value {
	if text, ok := tags[key]; ok {
		return []value{{text: text}}
	}
	return nil
}

func (r *request) givenTags() metadata.Tags {
	if !r.haveTags && r.Values != nil {
		tags, err := r.Values.RequestTags()
		r.requestTags, r.haveTags, r.err = tags, true, cmp.Or(r.err, err)
	}
	return r.requestTags
}

// text returns the value of a key that has at most one.
func (r *request) text(key Key) (text string, ok bool) {
	signed := r.User != ""
	switch key {
	case keyCurrentTime:
		return r.At.UTC().Format(time.RFC3339), true
	case keyEpochTime:
		return strconv.FormatInt(r.At.Unix(), 10), true
	case keyPrincipalARN:
		return "user/" + r.User, signed
	case keyPrincipalType:
		if signed {
			return "User", true
		}
		return "Anonymous", true
	case keyReferer:
		return r.Referer, r.HasReferer
	case keySecureTransport:
		return strconv.FormatBool(r.Secure), true
	case keySourceIP:
		return r.From.String(), r.From.IsValid()
	case keyUserAgent:
		return r.Agent, r.Agent != ""
	case keyUserID:
		return cmp.Or(r.User, anonymousID), true
	case keyUsername:
		return r.caller().name(), signed
	case keyByService:
		return "false", signed
	case keyAbsent, keyAbsentSource, keyGroups:
		return "", false
	}
	if r.Values != nil {
		text, ok, err := r.Values.Value(key)
		if r.err = cmp.Or(r.err, err); key == KeySSEKMSKeyID {
			text = sse.KeyName(text)
		}
		return text, ok
	}
	if word, ok := wordsByKey[key]; ok && r.Words != nil {
		return r.Words.Says(word)
	}
	return "", false
}

// value is a value of a condition key. It is parsed at most once as each type.
type value struct {
	text         string
	number, date parsed[float64]
	address      parsed[netip.Addr]
}

type parsed[T any] struct {
	value    T
	done, ok bool
}

func (p *parsed[T]) get(e *Effort, text string, parse func(string) (T, bool)) (T, bool) {
	if !p.done && e.spend(8*len(text)) {
		p.value, p.ok = parse(text)
		p.done = true
	}
	return p.value, p.ok
}

func (v *value) asNumber(e *Effort) (float64, bool) { return v.number.get(e, v.text, parseNumber) }
func (v *value) asDate(e *Effort) (float64, bool)   { return v.date.get(e, v.text, parseDate) }
func (v *value) asAddress(e *Effort) (netip.Addr, bool) {
	return v.address.get(e, v.text, parseAddress)
}

func parseNumber(s string) (float64, bool) {
	n, err := strconv.ParseFloat(s, 64)
	return n, err == nil && !math.IsNaN(n)
}

// parseDate reads a time, or its seconds since 1970.
func parseDate(s string) (float64, bool) {
	for _, form := range []string{time.RFC3339, time.DateOnly} {
		if t, err := time.Parse(form, s); err == nil {
			return float64(t.Unix()), true
		}
	}
	return parseNumber(s)
}

func parseAddress(s string) (netip.Addr, bool) {
	a, err := netip.ParseAddr(s)
	return a, err == nil
}
