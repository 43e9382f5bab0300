package mc

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/partstore/partstore/internal/units"
)

// maxLifecycleSize limits the document that a server may return.
const maxLifecycleSize = 16 << 20

type lifecycleDocument[Rule any] struct {
	XMLName xml.Name `xml:"LifecycleConfiguration"`
	Rules   []Rule   `xml:"Rule"`
}

// storedRule keeps a rule as text, because the SDK's types would drop MinIO's extensions from it.
type storedRule struct {
	ID  string `xml:",omitempty"` // only read, because XML contains it
	XML string `xml:",innerxml"`
}

type lifecycleRule struct {
	ID         string
	Status     string
	Filter     lifecycleFilter
	Expiration *expiration           `xml:",omitempty"`
	Noncurrent *noncurrentExpiration `xml:"NoncurrentVersionExpiration,omitempty"`
}

type lifecycleFilter struct {
	criteria
	And *criteria `xml:",omitempty"`
}

type criteria struct {
	Prefix  *string `xml:",omitempty"`
	Tags    []tag   `xml:"Tag"`
	Larger  int64   `xml:"ObjectSizeGreaterThan,omitempty"`
	Smaller int64   `xml:"ObjectSizeLessThan,omitempty"`
}

type tag struct{ Key, Value string }

type expiration struct {
	Days        int    `xml:",omitempty"`
	Date        string `xml:",omitempty"`
	Marker      bool   `xml:"ExpiredObjectDeleteMarker,omitempty"`
	AllVersions bool   `xml:"ExpiredObjectAllVersions,omitempty"`
}

type noncurrentExpiration struct {
	Days  int `xml:"NoncurrentDays,omitempty"`
	Newer int `xml:"NewerNoncurrentVersions,omitempty"`
}

// lifecycleFlags are the flags of "ilm rule add", under their current and earlier names.
type lifecycleFlags struct {
	id, prefix string
	disabled   bool
	filter     criteria
	expiration expiration
	noncurrent noncurrentExpiration
}

func (f *lifecycleFlags) define(flags flagSet) {
	flags.stringVar(&f.id, "id")
	flags.boolVar(&f.disabled, "disable")
	flags.stringVar(&f.prefix, "prefix")
	flags.each("tags", func(text string) error {
		f.filter.Tags = append(f.filter.Tags, parseTags(text)...)
		return nil
	})
	for name, to := range map[string]*int64{"size-gt": &f.filter.Larger, "size-lt": &f.filter.Smaller} {
		flags.each(name, func(text string) (err error) {
			if *to, err = units.ParseSIBytes(text); err == nil && *to == 0 {
				return errors.New("the size must be above 0")
			}
			return err
		})
	}
	for names, to := range map[string]*int{
		"expire-days expiry-days":                                     &f.expiration.Days,
		"noncurrent-expire-days noncurrentversion-expiration-days":    &f.noncurrent.Days,
		"noncurrent-expire-newer newer-noncurrentversions-expiration": &f.noncurrent.Newer,
	} {
		flags.each(names, func(text string) (err error) {
			if *to, err = units.ParseInt[int](text); err != nil || *to < 1 {
				return errors.New("give a whole number above 0")
			}
			return nil
		})
	}
	flags.each("expiry-date", func(text string) error {
		date, err := time.Parse(time.DateOnly, text)
		if err != nil {
			return errors.New("write the date as YYYY-MM-DD")
		}
		f.expiration.Date = date.Format(time.RFC3339)
		return nil
	})
	flags.boolVar(&f.expiration.Marker, "expire-delete-marker expired-object-delete-marker")
	flags.boolVar(&f.expiration.AllVersions, "expire-all-object-versions")
	flags.each("transition-days transition-date transition-tier tier storage-class noncurrent-transition-days noncurrent-transition-tier",
		func(string) error { return errors.New("there are no storage tiers, so transitions are not supported") })
}

// parseTags reads KEY=VALUE&KEY=VALUE.
func parseTags(text string) (tags []tag) {
	for pair := range strings.SplitSeq(text, "&") {
		if key, value, _ := strings.Cut(pair, "="); pair != "" {
			tags = append(tags, tag{key, value})
		}
	}
	return tags
}

// rule returns the rule for these flags. Its default ID is derived from its content, so a script that
// runs at every start adds it once.
func (f *lifecycleFlags) rule() (lifecycleRule, error) {
	rule := lifecycleRule{Status: "Enabled"}
	if f.disabled {
		rule.Status = "Disabled"
	}
	if f.expiration != (expiration{}) {
		rule.Expiration = &f.expiration
	}
	if f.noncurrent != (noncurrentExpiration{}) {
		rule.Noncurrent = &f.noncurrent
	}
	if rule.Expiration == nil && rule.Noncurrent == nil {
		return rule, errors.New("the rule needs an action, such as --expire-days 30")
	}
	count := len(f.filter.Tags)
	for _, given := range []bool{f.prefix != "", f.filter.Larger != 0, f.filter.Smaller != 0} {
		if given {
			count++
		}
	}
	if f.prefix != "" || count == 0 {
		f.filter.Prefix = &f.prefix
	}
	if count > 1 {
		rule.Filter.And = &f.filter
	} else {
		rule.Filter.criteria = f.filter
	}
	content, err := xml.Marshal(rule)
	rule.ID = cmp.Or(f.id, fmt.Sprintf("%.10x", sha256.Sum256(content)))
	return rule, err
}

func lifecycleAdd(s *session, flags flagSet) action {
	var given lifecycleFlags
	given.define(flags)
	return func(ctx context.Context, operands []string) error {
		l, err := s.locateBucket(operands[0], true)
		if err != nil {
			return err
		}
		if l.key() != "" && given.prefix != "" && l.key() != given.prefix {
			return errors.New("give the prefix either after the bucket or with --prefix")
		}
		given.prefix = cmp.Or(given.prefix, l.key())
		rule, err := given.rule()
		if err != nil {
			return err
		}
		if err := l.addLifecycleRule(ctx, rule); err != nil {
			return l.failed("add a lifecycle rule to", err)
		}
		s.printf(fields{"target": operands[0], "id": rule.ID}, "Lifecycle configuration rule added with ID `%s` to %s.", rule.ID, operands[0])
		return nil
	}
}

// addLifecycleRule adds a rule to those of the bucket, or replaces the one with its ID.
func (l location) addLifecycleRule(ctx context.Context, rule lifecycleRule) error {
	var body []byte
	var document lifecycleDocument[storedRule]
	put := &s3.PutBucketLifecycleConfigurationInput{Bucket: new(l.bucket())}
	old, err := l.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: put.Bucket}, keepResponseBody(&body))
	if err == nil {
		put.TransitionDefaultMinimumObjectSize = old.TransitionDefaultMinimumObjectSize
		err = xml.Unmarshal(body, &document)
	}
	if err != nil && !hasCode(err, "NoSuchLifecycleConfiguration") {
		return err
	}
	var rules []any
	for _, r := range document.Rules {
		rules = append(rules, storedRule{XML: r.XML})
	}
	if i := slices.IndexFunc(document.Rules, func(r storedRule) bool { return r.ID == rule.ID }); i >= 0 {
		rules[i] = rule
	} else {
		rules = append(rules, rule)
	}
	body, err = xml.Marshal(lifecycleDocument[any]{Rules: rules})
	if err == nil {
		_, err = l.PutBucketLifecycleConfiguration(ctx, put, withRequestBody(body))
	}
	return err
}

func keepResponseBody(body *[]byte) func(*s3.Options) {
	return func(o *s3.Options) {
		next := o.HTTPClient
		o.HTTPClient = smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) {
			resp, err := next.Do(r)
			if err != nil {
				return nil, err
			}
			defer resp.Body.Close()
			if *body, err = io.ReadAll(io.LimitReader(resp.Body, maxLifecycleSize)); err != nil {
				return nil, err
			}
			resp.Body = io.NopCloser(bytes.NewReader(*body))
			return resp, nil
		})
	}
}

func withRequestBody(body []byte) func(*s3.Options) {
	replace := func(ctx context.Context, in middleware.SerializeInput, next middleware.SerializeHandler) (_ middleware.SerializeOutput, _ middleware.Metadata, err error) {
		if in.Request, err = in.Request.(*smithyhttp.Request).SetStream(bytes.NewReader(body)); err != nil {
			return middleware.SerializeOutput{}, middleware.Metadata{}, err
		}
		return next.HandleSerialize(ctx, in)
	}
	return s3.WithAPIOptions(func(stack *middleware.Stack) error {
		return stack.Serialize.Add(middleware.SerializeMiddlewareFunc("ReplaceBody", replace), middleware.After)
	})
}
