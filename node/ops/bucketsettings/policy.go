package bucketsettings

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/minio/miniopolicy"
	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/policy"
)

// list is a JSON array, or one value that stands alone.
type list[T any] []T

func (l *list[T]) UnmarshalJSON(b []byte) error {
	if b[0] == '[' {
		return json.Unmarshal(b, (*[]T)(l))
	}
	*l = make(list[T], 1)
	return json.Unmarshal(b, &(*l)[0])
}

type policyDocument[S any] struct {
	Version   string `json:",omitempty"`
	ID        string `json:"Id,omitempty"`
	Statement list[S]
}

// statement has no negated fields: what they leave over differs between stores.
type statement struct {
	Sid       string `json:",omitempty"`
	Effect    string
	Principal json.RawMessage
	Action    list[string]
	Resource  list[string]
	Condition map[string]map[string]json.RawMessage `json:",omitempty"` // by operator and key
}

// portableKeys are the condition keys that describe a request in the same way in every store.
var portableKeys = []string{
	"aws:sourceip", "aws:securetransport", "aws:referer", "aws:useragent", "aws:currenttime", "aws:epochtime", "s3:prefix", "s3:delimiter",
	"s3:existingobjecttag", "s3:requestobjecttag", "s3:x-amz-acl", "s3:x-amz-server-side-encryption", "s3:tlsversion",
}

// versionForms pairs an action with its form for versions. MinIO asks for the first in both cases.
var versionForms = [][2]string{
	{"s3:DeleteObject", "s3:DeleteObjectVersion"}, {"s3:GetObjectTagging", "s3:GetObjectVersionTagging"},
	{"s3:PutObjectTagging", "s3:PutObjectVersionTagging"}, {"s3:DeleteObjectTagging", "s3:DeleteObjectVersionTagging"},
}

// alsoDenied pairs an action with another that its Deny can cover in MinIO.
var alsoDenied = append([][2]string{
	{"s3:GetObjectVersion", "s3:GetObject"}, {"s3:GetObject", "s3:GetObjectVersion"}, {"s3:ListBucket", "s3:ListBucketVersions"},
	{"s3:GetObject", "s3:GetObjectAttributes"}, {"s3:GetObject", "s3:GetObjectVersionAttributes"},
}, versionForms...)

var errNamesUsers = errors.New("it names users of the source")

type policyConverter struct {
	bucket  string
	minio   bool  // the source applies its bucket policies only to anonymous requests
	blocked error // why the source's public statements may grant nothing there
}

// convert returns the stored form of a bucket policy, or nil if nothing of it is left.
func (c policyConverter) convert(document []byte) (stored []byte, warnings []Warning, err error) {
	stored, warnings, err = c.rewrite(document)
	if err != nil && c.minio { // without a policy, all anonymous requests are denied
		return nil, []Warning{{Text: "the bucket is private here: " + err.Error(), LosesAccess: true}}, nil
	}
	return stored, warnings, err
}

func (c policyConverter) rewrite(document []byte) (stored []byte, warnings []Warning, err error) {
	var in policyDocument[json.RawMessage]
	if err := json.Unmarshal(document, &in); err != nil {
		return nil, nil, err
	}
	out := policyDocument[statement]{Version: in.Version, ID: in.ID}
	for i, text := range in.Statement {
		switch s, err := c.parse(text); {
		case err == nil:
			out.Statement = append(out.Statement, s)
		case s.allows(), c.minio && errors.Is(err, errNamesUsers):
			text := fmt.Sprintf("statement %d is left out: %v", i+1, err)
			warnings = append(warnings, Warning{Text: text, LosesAccess: !errors.Is(err, errNamesUsers)})
		default:
			return nil, nil, fmt.Errorf("the Deny in statement %d cannot be copied: %w", i+1, err)
		}
	}
	if len(out.Statement) == 0 {
		return nil, warnings, nil
	}
	// A policy without a Deny stays as it is, so that "mc anonymous" can still show and remove it.
	if slices.ContainsFunc(out.Statement, func(s statement) bool { return !s.allows() }) {
		for i := range out.Statement {
			if c.minio || slices.ContainsFunc(out.Statement, statement.allows) {
				out.Statement[i].widenDeny()
			}
			if c.minio {
				out.Statement[i].limitToAnonymous()
			}
		}
	} else if c.minio && slices.ContainsFunc(out.Statement, statement.writes) {
		warnings = append(warnings, Warning{Text: "it lets anyone write; unlike in MinIO, that includes requests that a read-only user signs"})
	}
	if stored, err = c.encode(out); err != nil {
		return nil, nil, err
	}
	if bytes.Contains(bytes.ToLower(stored), []byte("aws:sourceip")) {
		warnings = append(warnings, Warning{Text: "it tests aws:SourceIp; behind a proxy, set trusted_proxies"})
	}
	return stored, warnings, nil
}

func (c policyConverter) encode(d policyDocument[statement]) ([]byte, error) {
	text, err := json.Marshal(d)
	if err != nil {
		return nil, err
	}
	return s3.StoredPolicy(c.bucket, text)
}

// parse fails unless a statement means the same here.
func (c policyConverter) parse(text []byte) (s statement, err error) {
	if err := strictjson.DecodeFirst(text, &s); err != nil {
		return s, errors.New(strings.Replace(err.Error(), "json: unknown field", "it uses", 1))
	}
	var principal struct{ AWS list[string] }
	switch {
	case string(s.Principal) == `"*"`:
	case json.Unmarshal(s.Principal, &principal) == nil && slices.Contains(principal.AWS, "*"):
		s.Principal = json.RawMessage(`{"AWS":["*"]}`)
	case bytes.ContainsAny(s.Principal, "*?"):
		return s, errors.New("its principal is a pattern")
	default:
		return s, errNamesUsers
	}
	if c.minio && slices.ContainsFunc(s.Resource, miniopolicy.IsAnyResource) {
		s.Resource = list[string]{"arn:aws:s3:::" + c.bucket, "arn:aws:s3:::" + c.bucket + "/*"}
	}
	for _, operator := range slices.Sorted(maps.Keys(s.Condition)) {
		for _, key := range slices.Sorted(maps.Keys(s.Condition[operator])) {
			if !c.isPortable(key) {
				return s, fmt.Errorf("the condition key %.50q may have another value here", key)
			}
		}
	}
	switch {
	case bytes.Contains(text, []byte("${")):
		return s, errors.New("its variables may have other values here")
	case s.allows() && c.blocked != nil:
		return s, c.blocked
	case s.allows() && c.minio && slices.ContainsFunc(versionForms, func(pair [2]string) bool { return s.names(pair[1]) && !s.names(pair[0]) }):
		return s, errors.New("it allows an action only for versions, which has no effect in MinIO")
	case s.allows():
		_, err = c.encode(policyDocument[statement]{Version: "2012-10-17", Statement: []statement{s}})
	}
	return s, err
}

// isPortable reports whether a condition key has the same value here. Only MinIO's KMS keys keep their names.
func (c policyConverter) isPortable(key string) bool {
	name, _, _ := strings.Cut(strings.ToLower(key), "/")
	return slices.Contains(portableKeys, name) || c.minio && name == "s3:x-amz-server-side-encryption-aws-kms-key-id"
}

func (s statement) allows() bool { return s.Effect == "Allow" }

func (s statement) writes() bool { return s.names("s3:PutObject") || s.names("s3:DeleteObject") }

func (s statement) names(action string) bool {
	return slices.ContainsFunc(s.Action, func(pattern string) bool {
		return policy.NewEffort().Glob(strings.ToLower(pattern), strings.ToLower(action))
	})
}

// widenDeny makes a Deny cover what it can cover in MinIO: versions and, with BUCKET/*, the bucket.
func (s *statement) widenDeny() {
	if s.allows() {
		return
	}
	for _, pair := range alsoDenied {
		if s.names(pair[0]) && !s.names(pair[1]) {
			s.Action = append(s.Action, pair[1])
		}
	}
	for _, resource := range s.Resource {
		if bucket, key, _ := strings.Cut(resource, "/"); strings.Trim(key, "*") == "" && !slices.Contains(s.Resource, bucket) {
			s.Resource = append(s.Resource, bucket)
		}
	}
}

func (s *statement) limitToAnonymous() {
	equals := map[string]json.RawMessage{"aws:PrincipalType": json.RawMessage(`"Anonymous"`)}
	maps.Copy(equals, s.Condition["StringEquals"])
	if s.Condition == nil {
		s.Condition = map[string]map[string]json.RawMessage{}
	}
	s.Condition["StringEquals"] = equals
}

// storedStatements returns none if stored is not an S3 policy.
func storedStatements(stored []byte) []statement {
	var d policyDocument[statement]
	if start := bytes.IndexByte(stored, '{'); start < 0 || json.Unmarshal(stored[start:], &d) != nil {
		return nil
	}
	return d.Statement
}

func allowsAnyone(stored []byte) bool {
	return slices.ContainsFunc(storedStatements(stored), func(s statement) bool { return s.allows() && bytes.Contains(s.Principal, []byte(`"*"`)) })
}

// allowsAllDownloads reports whether a converted policy grants at least what s3.DownloadPolicy does.
func allowsAllDownloads(stored []byte, bucket string) (allowed bool) {
	for _, s := range storedStatements(stored) {
		if !s.allows() {
			return false
		}
		allowed = allowed || len(s.Condition) == 0 && s.names("s3:GetObject") && slices.Contains(s.Resource, "arn:aws:s3:::"+bucket+"/*")
	}
	return allowed
}
