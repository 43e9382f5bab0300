package policy

import (
	"fmt"
	"slices"
	"strings"
)

const bucketARN = "arn:aws:s3:::"

// Warnings describes the statements of an S3 or identity policy that are valid, but grant nothing
// or can never match.
func (p Policy) Warnings() (warnings []string) {
	e := NewEffort()
	for _, s := range p.inOrder() {
		found := p.missingBuckets(e, s)
		if len(found) == 0 {
			found = s.resourceWarnings()
		}
		for _, w := range slices.Concat(s.actionWarnings(), found, s.conditionWarnings()) {
			warnings = append(warnings, fmt.Sprintf("statement %d: %s", s.Index+1, w))
		}
	}
	return warnings
}

// inOrder returns the statements in the order of the document.
func (p Policy) inOrder() Policy {
	return slices.SortedFunc(slices.Values(p), func(a, b Statement) int { return a.Index - b.Index })
}

func (s *Statement) actionWarnings() []string {
	switch {
	case s.adminIgnored:
		return []string{`admin: actions cannot be limited to some buckets, so it does not grant them; use the Resource "*"`}
	case s.unknownAdmin != "":
		return []string{fmt.Sprintf("%.100q grants nothing: the only admin: actions are admin:ViewCluster, admin:ManageAccess and admin:ManageOwnKeys", s.unknownAdmin)}
	case s.format == currentFormat && s.names.empty() && s.admin == 0 && !s.headBucket:
		return []string{"it has no effect, because no request needs any of its actions"}
	}
	return nil
}

// missingBuckets warns about bucket actions on "b/*" without the bucket "b".
func (p Policy) missingBuckets(e *Effort, s Statement) (warnings []string) {
	for _, bucket := range p.uncovered(e, s, s.names.without(objectActions).without(S3(S3ListAllMyBuckets, S3ListenNotification))) {
		warnings = append(warnings, fmt.Sprintf("%q matches objects only; add %q for bucket actions such as s3:ListBucket", bucketARN+bucket+"/*", bucketARN+bucket))
	}
	return warnings
}

// uncovered returns each "b" of a resource "b/*" of s, unless a statement with the same effect
// applies one of the actions to that bucket.
func (p Policy) uncovered(e *Effort, s Statement, actions S3Actions) (buckets []string) {
	if s.Beyond || actions.empty() {
		return nil
	}
	for _, resource := range s.Resources {
		bucket, whole := wholeBucket(resource)
		covers := func(other Statement) bool {
			return other.Allow == s.Allow && other.names.overlaps(actions) &&
				slices.ContainsFunc(other.Resources, func(r string) bool { return !strings.Contains(r, "/") && e.Glob(r, bucket) })
		}
		if whole && !slices.ContainsFunc(p, covers) {
			buckets = append(buckets, bucket)
		}
	}
	return buckets
}

// wholeBucket returns the "b" of a resource "b/*".
func wholeBucket(resource string) (bucket string, ok bool) {
	bucket, key, _ := strings.Cut(resource, "/")
	return bucket, key == "*" && bucket != ""
}

func (s *Statement) resourceWarnings() (warnings []string) {
	if s.Beyond || s.names.empty() {
		return nil
	}
	var buckets, objects bool
	for i, resource := range s.Resources {
		pattern := resource
		if t := s.templates[i]; t != nil {
			pattern = t.loosely()
		}
		bucket, key, slash := strings.Cut(pattern, "/")
		buckets, objects = buckets || !slash || key == "*", objects || slash || strings.Contains(resource, "*") // missingBuckets checks "b/*"
		switch {
		case bucket == "" || strings.Trim(bucket, "abcdefghijklmnopqrstuvwxyz0123456789.-*?") != "":
			warnings = append(warnings, fmt.Sprintf("%.200q can never match: a bucket name consists of lowercase letters, digits, dots and hyphens", bucketARN+resource))
		case slash && key == "":
			warnings = append(warnings, fmt.Sprintf("%.200q can never match: remove the slash for the bucket, or add * for its objects", bucketARN+resource))
		case strings.HasPrefix(key, "/"):
			warnings = append(warnings, fmt.Sprintf("%.200q matches only objects whose names start with a slash", bucketARN+resource))
		}
	}
	switch {
	case !objects && s.names.without(objectActions).empty():
		warnings = append(warnings, "it can never match: its actions apply to objects, so they need a resource such as arn:aws:s3:::BUCKET/*")
	case !buckets && s.names.without(bucketActions).empty():
		warnings = append(warnings, "it can never match: its actions apply to buckets, so they need the resource arn:aws:s3:::BUCKET; limit listings with the condition key s3:prefix")
	}
	return warnings
}

func (s *Statement) conditionWarnings() (warnings []string) {
	tests, _ := s.Condition.(condition)
	for _, t := range tests {
		var absent bool
		switch t.key {
		case keyAbsent, keyAbsentSource:
			absent = true
		case keyExistingTag:
			absent = !s.names.overlaps(taggedActions)
		case KeyPrefix, KeyDelimiter, KeyMaxKeys:
			absent = s.names.without(objectActions).empty()
		}
		if absent && !t.ifAbsent {
			warnings = append(warnings, fmt.Sprintf("it can never match: the condition key %.100q has no value for its actions", t.name))
		}
	}
	return warnings
}
