package traffic

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/units"
)

// Filter chooses requests: those that fit all that is set.
type Filter struct {
	Node    string        `json:"node,omitempty"`
	Dialect string        `json:"dialect,omitempty"`
	Op      string        `json:"op,omitempty"`   // upload_part and UploadPart are the same
	User    string        `json:"user,omitempty"` // or an access key
	Bucket  string        `json:"bucket,omitempty"`
	Prefix  string        `json:"prefix,omitempty"` // of the key
	Client  netip.Prefix  `json:"client,omitzero"`
	Status  []string      `json:"status,omitempty"` // any of 404, 5xx, …
	Slower  time.Duration `json:"slower,omitempty"`
}

// Terms are what a Filter is made of, by the names that flags and parameters have.
var Terms = []struct {
	Name, Help string
	set        func(*Filter, string) error
}{
	{"node", "show only requests to the node with this `name`", func(f *Filter, s string) error { f.Node = s; return nil }},
	{"dialect", "show only requests to this `API`: s3 or qingstor", (*Filter).setDialect},
	{"op", "show only this `operation`, such as upload_part", func(f *Filter, s string) error { f.Op = s; return nil }},
	{"user", "show only requests by this `user`: a name, a user ID or an access key ID", func(f *Filter, s string) error { f.User = s; return nil }},
	{"bucket", "show only requests for this `bucket`", func(f *Filter, s string) error { f.Bucket = s; return nil }},
	{"prefix", "show only requests for keys with this `prefix`", func(f *Filter, s string) error { f.Prefix = s; return nil }},
	{"client", "show only requests from this IP `address` or network", (*Filter).setClient},
	{"status", "show only responses with one of these status `codes`, such as 404,5xx", (*Filter).setStatus},
	{"slower", "show only requests that took longer than this `duration`", (*Filter).setSlower},
}

// ParseFilter makes a filter of what is given for each of Terms; "" is nothing.
func ParseFilter(given func(name string) string) (f Filter, err error) {
	for _, term := range Terms {
		if text := given(term.Name); text != "" {
			if err := term.set(&f, text); err != nil {
				return f, fmt.Errorf("%s %w", term.Name, err)
			}
		}
	}
	return f, nil
}

func (f *Filter) setDialect(text string) error {
	if f.Dialect = strings.ToLower(text); f.Dialect != "s3" && f.Dialect != "qingstor" {
		return fmt.Errorf("invalid API %q; use s3 or qingstor", text)
	}
	return nil
}

func (f *Filter) setClient(text string) error {
	addr, err := netip.ParseAddr(text)
	if err == nil {
		f.Client = netip.PrefixFrom(addr, addr.BitLen())
	} else if f.Client, err = netip.ParsePrefix(text); err != nil {
		return fmt.Errorf("invalid address %q; use an IP address or a network such as 10.0.0.0/8", text)
	}
	return nil
}

var statusPattern = regexp.MustCompile(`^[1-5](\d\d|xx)$`)

func (f *Filter) setStatus(text string) error {
	f.Status = strings.Split(strings.ToLower(text), ",")
	for _, status := range f.Status {
		if !statusPattern.MatchString(status) {
			return fmt.Errorf("invalid status %q; use a code such as 404 or a class such as 5xx", status)
		}
	}
	return nil
}

func (f *Filter) setSlower(text string) (err error) {
	if f.Slower, err = units.ParseDuration(text); err != nil || f.Slower < 0 {
		return fmt.Errorf("%q is not a duration such as 200ms", text)
	}
	return nil
}

// Match reports whether a request fits.
func (f *Filter) Match(r *Request) bool {
	return (f.Node == "" || f.Node == r.Node) &&
		(f.Dialect == "" || f.Dialect == r.Dialect) &&
		(f.User == "" || f.User == r.User || f.User == r.AccessKey || f.User == r.ParentKey) &&
		(f.Bucket == "" || f.Bucket == r.Bucket) &&
		strings.HasPrefix(r.Key, f.Prefix) &&
		(!f.Client.IsValid() || f.Client.Contains(r.Client.Unmap())) &&
		r.Seconds >= f.Slower.Seconds() &&
		(f.Op == "" || strings.EqualFold(strings.ReplaceAll(f.Op, "_", ""), strings.ReplaceAll(r.Op, "_", ""))) &&
		(f.Status == nil || slices.ContainsFunc(f.Status, func(s string) bool {
			return strings.HasPrefix(strconv.Itoa(r.Status), strings.TrimRight(s, "x"))
		}))
}
