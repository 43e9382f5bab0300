package minioiam

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/minio/miniopolicy"
	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

const (
	arn   = "arn:aws:s3:::"
	allow = "Allow"
	deny  = "Deny"
)

// document is a policy of either store.
type document struct {
	Version   string
	ID        string `json:",omitempty"`
	Statement []statement
}

type statement struct {
	Sid         string `json:",omitempty"`
	Effect      string
	Action      list      `json:",omitempty"`
	NotAction   list      `json:",omitempty"`
	Resource    list      `json:",omitempty"`
	NotResource list      `json:",omitempty"`
	Condition   condition `json:",omitempty"`
}

func (s statement) allows() bool { return s.Effect == allow }

// needsLDAP reports whether a condition excludes every user that can be imported.
func (s statement) needsLDAP() bool {
	return len(s.Condition["StringEquals"]["ldap:user"])+len(s.Condition["StringLike"]["ldap:user"]) > 0
}

func (s statement) testsAddress() bool {
	for _, keys := range s.Condition {
		for key := range keys {
			if strings.EqualFold(key, "aws:SourceIp") {
				return true
			}
		}
	}
	return false
}

// condition has values by operator and key.
type condition map[string]map[string]list

// list is one value or several. It is sorted, because each export has another order.
type list []string

func (l *list) UnmarshalJSON(b []byte) error {
	if b[0] != '[' && b[0] != 'n' {
		b = slices.Concat([]byte("["), b, []byte("]"))
	}
	var values []strictjson.Text
	err := json.Unmarshal(b, &values)
	for _, v := range values {
		*l = append(*l, string(v))
	}
	*l = union(*l)
	return err
}

func union(lists ...list) list {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// encode returns a policy. A policy needs a statement, so an empty one gets one without effect.
func encode(statements ...statement) []byte {
	if len(statements) == 0 {
		statements = []statement{{Sid: "GrantsNothing", Effect: allow, Action: list{"kms:*"}}}
	}
	text, _ := json.Marshal(document{Version: policy.MinIOVersion, Statement: statements}) // only strings, so it cannot fail
	return text
}

// decode refuses unknown fields, because they might limit a statement.
func decode(text []byte) (d document, err error) {
	if len(text) > 4*metadata.MaxPolicySize {
		return d, fmt.Errorf("the policy has %d bytes; at most %d are allowed", len(text), metadata.MaxPolicySize)
	}
	if err := strictjson.DecodeFirst(text, &d); err != nil {
		return d, fmt.Errorf("the policy is invalid: %s", strictjson.Field(err))
	}
	for _, s := range d.Statement {
		if s.Effect != allow && s.Effect != deny || len(s.Action)+len(s.NotAction) == 0 {
			return d, errors.New("the policy has a statement without a valid Effect or Action")
		}
	}
	return d, nil
}

// translator rewrites MinIO's policies so that they allow the same requests here, or fewer.
type translator struct {
	inline bool   // the policy limits a key
	root   string // the name of MinIO's root user, if the policy limits one of its keys

	// as05 translates as release 0.5 did, to recognize what it has imported. It lost the statements that have a
	// resource without an ARN or a condition on the KMS key.
	as05 bool
}

func (t translator) of05() translator {
	t.as05 = true
	return t
}

// policy returns the new statements, and a note for each difference.
func (t translator) policy(d document) (statements []statement, notes []string) {
	for i, s := range d.Statement {
		note := func(format string, args ...any) {
			notes = append(notes, fmt.Sprintf("statement %d: ", i+1)+fmt.Sprintf(format, args...))
		}
		if foreign := s.foreignActions(); len(foreign) > 0 {
			note("left out actions that have no counterpart: %.300s", strings.Join(foreign, ", "))
		}
		translated, err := t.statement(s)
		switch {
		case err == nil:
		case s.needsLDAP():
			note("left out this %s: it applies only to LDAP users", s.Effect)
		case s.allows():
			note("left out this Allow: %v", err)
		default:
			reason := err
			s.Condition = nil
			if translated, err = t.statement(s); err == nil {
				note("this Deny now applies without its conditions: %v", reason)
				break
			}
			s.Resource, s.NotResource = list{arn + "*"}, nil
			translated = s.split()
			note("this Deny now applies to all resources, without conditions: %v", err)
		}
		if slices.ContainsFunc(translated, statement.testsAddress) {
			note("it tests aws:SourceIp, which MinIO reads from any X-Forwarded-For header. Behind a proxy, set trusted_proxies; " +
				"otherwise the address is unknown, so an Allow fails and a Deny applies")
		}
		statements = append(statements, translated...)
	}
	return statements, notes
}

func (t translator) statement(s statement) (_ []statement, err error) {
	if len(s.Resource) > 0 && len(s.NotResource) > 0 {
		return nil, errors.New("it has both Resource and NotResource")
	}
	if s.Condition, err = t.condition(s); err != nil {
		return nil, err
	}
	s.Resource, s.NotResource = t.resources(s.Resource), t.resources(s.NotResource)
	translated := s.split()
	if t.inline && s.allows() && !s.names(policy.S3DeleteObjectVersion) { // only an inline policy must name it
		for i := range translated {
			translated[i].Action = slices.DeleteFunc(translated[i].Action, func(a string) bool { return a == policy.S3DeleteObjectVersion.String() })
		}
	}
	if _, err := policy.ParseIdentity(encode(translated...)); err != nil {
		return nil, withoutPosition(err)
	}
	return translated, nil
}

// withoutPosition drops the number of a translated statement from its error, because the original has another number.
func withoutPosition(err error) error {
	if invalid, ok := errors.AsType[*policy.Error](err); ok {
		return errors.New(invalid.Reason)
	}
	return err
}

var userVariable = regexp.MustCompile(`\$\{aws:user(name|id)\}`)

// values rewrites the variables for the user. In MinIO, both are its name.
func (t translator) values(values list) (rewritten list) {
	for _, v := range values {
		rewritten = append(rewritten, userVariable.ReplaceAllLiteralString(v, cmp.Or(t.root, "${aws:username}")))
	}
	return rewritten
}

// resources also rewrites "**", which is how MinIO stores the resource "*".
func (t translator) resources(resources list) list {
	rewritten := t.values(resources)
	for i, resource := range rewritten {
		if miniopolicy.IsAnyResource(resource) && !t.as05 {
			rewritten[i] = arn + "*"
		}
	}
	return rewritten
}

// sharedKeys are the condition keys that have the same values in both stores.
var sharedKeys = strings.Fields(`aws:currenttime aws:epochtime aws:referer aws:securetransport aws:sourceip aws:useragent
	s3:authtype s3:delimiter s3:locationconstraint s3:max-keys s3:prefix s3:requestobjecttag s3:requestobjecttagkeys
	s3:object-lock-legal-hold s3:object-lock-mode s3:object-lock-remaining-retention-days s3:object-lock-retain-until-date
	s3:signatureage s3:signatureversion s3:x-amz-content-sha256 s3:x-amz-metadata-directive s3:x-amz-storage-class
	s3:x-amz-server-side-encryption s3:x-amz-server-side-encryption-customer-algorithm`)

func (t translator) condition(s statement) (condition, error) {
	c := condition{}
	for operator, tests := range sorted(s.Condition) {
		c[operator] = map[string]list{}
		for key, values := range sorted(tests) {
			switch kind, _, _ := strings.Cut(strings.ToLower(key), "/"); {
			case slices.Contains(sharedKeys, kind), strings.HasPrefix(kind, "jwt:"):
			case kind == "s3:x-amz-server-side-encryption-aws-kms-key-id" && !t.as05:
			case kind == "s3:existingobjecttag" && !s.names(policy.S3PutObject) && !s.names(policy.S3DeleteObject):
			case (kind == "aws:username" || kind == "aws:userid") && t.root == "" && c[operator]["aws:username"] == nil:
				key = "aws:username"
			default:
				return nil, fmt.Errorf("the condition key %.100q does not have the same value here", key)
			}
			c[operator][key] = t.values(values)
		}
	}
	return c, nil
}

// split returns one statement each for the admin, bucket and object actions of one of MinIO's.
func (s statement) split() (statements []statement) {
	add := func(actions, resources list) {
		part := statement{Sid: s.Sid, Effect: s.Effect, Action: actions, Resource: resources, Condition: s.Condition}
		switch {
		case len(s.NotResource) == 0:
		case len(resources) == 0:
			part.Resource = list{arn + "*"}
		default:
			part.Resource, part.NotResource = nil, resources
		}
		if len(actions) > 0 && len(part.Resource)+len(part.NotResource) > 0 {
			statements = append(statements, part)
		}
	}
	if s.namesAdmin() {
		statements = append(statements, statement{Sid: s.Sid, Effect: s.Effect, Action: list{"admin:*"}, Condition: s.Condition})
	}
	var buckets, objects, contents list
	whole := len(s.NotResource) == 0 // every resource includes its bucket
	for _, resource := range slices.Concat(s.Resource, s.NotResource) {
		bucket, ok := bucketOf(resource)
		if whole = whole && ok; ok {
			buckets, contents = append(buckets, bucket), append(contents, bucket+"/*")
		}
		if strings.ContainsAny(resource, "/*?") {
			objects = append(objects, resource)
		}
	}
	if s.names(policy.S3GetBucketPolicy) {
		add(readACL, union(contents))
	}
	allBut := statement{Sid: s.Sid, Effect: s.Effect, Resource: union(buckets, objects), Condition: s.Condition}
	switch {
	case !s.namesAll(), len(s.Resource) == 0, s.allows() && !whole:
		add(s.bucketActions(), union(buckets))
		add(s.actions(objectRules), objects)
	case s.allows():
		allBut.NotAction = ownActions
		statements = append(statements, allBut)
	case whole:
		add(list{"s3:*"}, allBut.Resource)
	default:
		allBut.NotAction = union(readACL, list{"admin:*"})
		statements = append(statements, allBut)
	}
	return statements
}

// bucketOf returns the pattern of the buckets to which MinIO applies a resource. It accepts their
// exact name, or a pattern that matches the name followed by a slash.
func bucketOf(resource string) (bucket string, ok bool) {
	bucket, key, slash := strings.Cut(resource, "/")
	if slash {
		return bucket, strings.Trim(key, "*") == ""
	}
	return bucket, strings.HasSuffix(bucket, "*") || !strings.ContainsAny(bucket, "*?")
}

// sorted yields the entries of a map by name.
func sorted[T any](m map[string]T) iter.Seq2[string, T] {
	return func(yield func(string, T) bool) {
		for _, name := range slices.Sorted(maps.Keys(m)) {
			if !yield(name, m[name]) {
				return
			}
		}
	}
}
