package s3

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/node/dialect"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/s3/signature"
)

// maxPolicy bounds a policy, in bytes.
const maxPolicy = 20 << 10

type policy struct {
	Version    string
	ID         string                `json:"Id"`
	Statements list[json.RawMessage] `json:"Statement"`
}

type statement struct {
	Sid          string
	Effect       string
	Principal    principals
	NotPrincipal principals
	Action       list[text]
	NotAction    list[text]
	Resource     list[text]
	NotResource  list[text]
	Condition    policyCondition
}

// list is several values, or one that stands alone.
type list[T any] []T

func (l *list[T]) UnmarshalJSON(b []byte) error {
	if b[0] == '[' {
		return strictly(b, (*[]T)(l))
	}
	*l = make(list[T], 1)
	return strictly(b, &(*l)[0])
}

// text is a string. Numbers and truth values may stand without quotes.
type text string

func (t *text) UnmarshalJSON(b []byte) error {
	switch b[0] {
	case '"':
		return json.Unmarshal(b, (*string)(t))
	case '{', '[', 'n':
		return malformedPolicy("A string is expected, not %.100s", b)
	}
	*t = text(b)
	return nil
}

// strictly reads JSON without members that nobody knows.
func strictly(b []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	return d.Decode(v)
}

// members calls f with each member of an object, also with those that have one name.
func members(b []byte, f func(name string, value json.RawMessage) error) error {
	d := json.NewDecoder(bytes.NewReader(b))
	if begin, err := d.Token(); err != nil || begin != json.Delim('{') {
		return malformedPolicy("An object is expected, not %.100s", b)
	}
	for d.More() {
		name, err := d.Token()
		if err != nil {
			return err
		}
		var value json.RawMessage
		if err := d.Decode(&value); err != nil {
			return err
		}
		if err := f(name.(string), value); err != nil {
			return err
		}
	}
	return nil
}

func malformedPolicy(format string, args ...any) error {
	return object.Refuse(errMalformedPolicy, format, args...)
}

// principals are users as the object service knows them.
type principals []string

func (p *principals) UnmarshalJSON(b []byte) error {
	if string(b) == `"*"` {
		*p = append(*p, object.Everybody)
		return nil
	}
	return members(b, func(name string, value json.RawMessage) error {
		if name != "AWS" {
			return malformedPolicy("Invalid principal in policy: there are none of the type %.100q", name)
		}
		var names list[text]
		if err := json.Unmarshal(value, &names); err != nil {
			return err
		}
		for _, name := range names {
			user, ok := readPrincipal(string(name))
			if !ok {
				return malformedPolicy("Invalid principal in policy: %.100q is neither *, the ID of a user nor an ARN that ends in :user/<ID> or :root", string(name))
			}
			*p = append(*p, user)
		}
		return nil
	})
}

// readPrincipal reads a user. Which account it is said to be in is all the same.
func readPrincipal(s string) (user string, ok bool) {
	if s == object.Everybody {
		return s, true
	}
	if rest, isARN := strings.CutPrefix(s, "arn:aws:iam::"); isARN {
		_, s, _ = strings.Cut(rest, ":")
		if s == "root" {
			return object.BucketOwner, true
		}
		if s, ok = strings.CutPrefix(s, "user/"); !ok {
			return "", false
		}
	}
	return s, strings.HasPrefix(s, "usr-")
}

// policyActions are the actions that a policy may speak of, in lower case. Settings of a bucket and its
// end are its owner's alone. There are no versions, so what is done to them is nothing.
var policyActions = map[string]object.Actions{
	"s3:getobject":                  object.Of(object.GetObject, object.HeadObject),
	"s3:getobjectversion":           0,
	"s3:getobjectattributes":        object.Of(object.ReadAttributes),
	"s3:getobjectversionattributes": 0,
	"s3:getobjecttagging":           object.Of(object.ReadTags),
	"s3:getobjectversiontagging":    0,
	"s3:putobject":                  object.Of(object.CreateObject, object.MoveObject, object.FetchObject, object.CreateUpload, object.UploadPart, object.CompleteUpload),
	"s3:putobjecttagging":           object.Of(object.WriteTags),
	"s3:putobjectversiontagging":    0,
	"s3:deleteobjecttagging":        object.Of(object.WriteTags),
	"s3:deleteobject":               object.Of(object.DeleteObject),
	"s3:deleteobjectversion":        0,
	"s3:abortmultipartupload":       object.Of(object.AbortUpload),
	"s3:listmultipartuploadparts":   object.Of(object.ListParts),
	"s3:listbucket":                 object.Of(object.ListObjects, object.HeadBucket),
	"s3:listbucketversions":         object.Of(object.ListVersions),
	"s3:listbucketmultipartuploads": object.Of(object.ListUploads),
	"s3:getbucketlocation":          object.Of(object.HeadBucket),
}

// readActions finds what names of actions stand for, in which * and ? may be.
func readActions(e *object.Effort, names list[text]) (all object.Actions, err error) {
	for _, name := range names {
		pattern := strings.ToLower(string(name))
		neutral, known := policyActions[pattern]
		if strings.ContainsAny(pattern, "*?") {
			for action, of := range policyActions {
				if e.Glob(pattern, action) {
					known, neutral = true, neutral|of
				}
			}
		}
		if !known {
			return 0, malformedPolicy("Policy has invalid action: %.100q is not supported", string(name))
		}
		all |= neutral
	}
	return all, e.Err()
}

// readPolicy reads a policy. What it says of buckets and of objects are statements of
// their own, and those that deny come first: so the first one that speaks decides.
func readPolicy(document []byte) (object.Policy, error) {
	e := object.NewEffort()
	var p policy
	if err := strictly(document, &p); err != nil {
		return nil, malformedPolicy("Invalid policy: %s", dialect.JSONField(err))
	}
	if len(p.Statements) == 0 {
		return nil, malformedPolicy("Missing required field Statement")
	}
	if !slices.Contains([]string{"", "2008-10-17", "2012-10-17"}, p.Version) {
		return nil, malformedPolicy("Invalid policy Version %.100q: use 2012-10-17", p.Version)
	}
	var deny, allow object.Policy
	for i, raw := range p.Statements {
		var s statement
		if err := strictly(raw, &s); err != nil {
			return nil, inStatement(i, err)
		}
		read, err := s.read(e)
		if errors.Is(err, errMalformedPolicy) {
			return nil, inStatement(i, err)
		}
		if err != nil {
			return nil, err
		}
		if read[0].Allow {
			allow = append(allow, read...)
		} else {
			deny = append(deny, read...)
		}
	}
	return append(deny, allow...), nil
}

// inStatement adds the number of a statement to an error in it.
func inStatement(index int, err error) error {
	if own := new(object.Refusal); errors.As(err, &own) {
		return malformedPolicy("%s (statement %d)", own.Message, index+1)
	}
	return malformedPolicy("Invalid policy: %s (statement %d)", dialect.JSONField(err), index+1)
}

// checkFields reports a field that is missing or conflicts with another.
func (s statement) checkFields() error {
	if s.Effect != "Allow" && s.Effect != "Deny" {
		return malformedPolicy("Invalid Effect %.100q: use Allow or Deny", s.Effect)
	}
	for _, f := range []struct {
		name           string
		plain, negated int
	}{{"Principal", len(s.Principal), len(s.NotPrincipal)}, {"Action", len(s.Action), len(s.NotAction)}, {"Resource", len(s.Resource), len(s.NotResource)}} {
		if (f.plain == 0) == (f.negated == 0) {
			return malformedPolicy("Exactly one of %s and Not%[1]s is required", f.name)
		}
	}
	if s.Effect == "Allow" && s.NotPrincipal != nil {
		return malformedPolicy("NotPrincipal requires the Effect Deny")
	}
	return nil
}

func (s statement) read(e *object.Effort) (object.Policy, error) {
	if err := s.checkFields(); err != nil {
		return nil, err
	}
	actions, err := readActions(e, slices.Concat(s.Action, s.NotAction))
	if err != nil {
		return nil, err
	}
	if s.NotAction != nil {
		var all object.Actions
		for _, neutral := range policyActions {
			all |= neutral
		}
		actions = all &^ actions
	}
	of := object.Statement{
		Users: slices.Concat(s.Principal, s.NotPrincipal), NotUsers: s.NotPrincipal != nil, Allow: s.Effect == "Allow",
		Actions: actions &^ object.OnBucket, Beyond: s.NotResource != nil, Globs: true, Narrow: s.Condition.narrow,
	}
	if len(s.Condition.tests) > 0 {
		of.Condition, of.WantsTags, of.Since = s.Condition, s.Condition.wantsTags, s.Condition.since
	}
	ofBucket := false
	for _, resource := range slices.Concat(s.Resource, s.NotResource) {
		name, isARN := strings.CutPrefix(string(resource), "arn:aws:s3:::")
		if !isARN && name != "*" || !object.IsGlob(name) || strings.Contains(name, "${") {
			return nil, malformedPolicy("Policy has invalid resource: %.100q is not arn:aws:s3:::<bucket> or arn:aws:s3:::<bucket>/<pattern>, or has variables", string(resource))
		}
		of.Resources = append(of.Resources, name)
		ofBucket = ofBucket || !strings.Contains(name, "/")
	}
	read := object.Policy{of}
	if ofBucket != of.Beyond {
		of.Actions, of.Resources, of.Beyond = actions&object.OnBucket, nil, false
		read = append(read, of)
	}
	return read, nil
}

// checkPolicy judges the policy of a bucket, which speaks of no other.
func checkPolicy(document []byte, bucket string) error {
	// Only new policies get these two checks: stored ones must stay readable.
	if why := dialect.JSONSyntax(document); why != "" {
		return malformedPolicy("This policy is not valid JSON: %s", why)
	}
	if field := dialect.RepeatedJSONField(document, 2); field != "" { // deeper ones all apply
		return malformedPolicy("Invalid policy: the field %.100q appears twice in one object", field)
	}
	e := object.NewEffort()
	p, err := readPolicy(document)
	for _, s := range p {
		for _, resource := range s.Resources {
			if name, _, _ := strings.Cut(resource, "/"); !e.Glob(name, bucket) {
				return malformedPolicy("Policy has invalid resource: %.100q is not of this bucket", resource)
			}
		}
	}
	return errors.Join(err, e.Err())
}

func (c *call) getPolicy(ctx context.Context) error {
	document, err := c.kept(ctx)
	if err != nil {
		return err
	}
	if !Wrote(document) {
		return object.Refuse(signature.NotImplemented, "The policy of this bucket was set by the QingStor API, and is shown there")
	}
	header := c.w.Header()
	header.Set("Content-Type", "application/json")
	header.Set("Content-Length", strconv.Itoa(len(document)-1))
	c.w.WriteHeader(http.StatusOK)
	_, _ = c.w.Write(document[1:]) // response notes an error
	return nil
}

func (c *call) putPolicy(ctx context.Context) error {
	document, err := c.text(maxPolicy)
	if errors.Is(err, errMalformedXML) {
		return malformedPolicy("Policies must not exceed %d bytes", maxPolicy)
	}
	if err != nil {
		return err
	}
	if err := checkPolicy(document, c.bucket.Name); err != nil {
		return err
	}
	return c.keep(ctx, marked(document), http.StatusNoContent)
}

type policyStatus struct {
	XMLName  xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ PolicyStatus"`
	IsPublic bool
}

func (c *call) getPolicyStatus(ctx context.Context) error {
	document, err := c.kept(ctx)
	if err != nil {
		return err
	}
	p, err := c.judge.Settings.Policy(document)
	if err != nil {
		return err
	}
	return c.xml(policyStatus{IsPublic: p.Public()})
}
