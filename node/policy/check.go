package policy

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/jsondoc"
)

// Check validates a new bucket policy, and returns an *Error if it is invalid. Stored policies
// are only parsed, so a rule that is added here never makes one unreadable.
func Check(text []byte, bucket string) error {
	if err := checkSyntax(text); err != nil {
		return err
	}
	p, err := parse(text)
	if err != nil {
		return err
	}
	for i := range p {
		if err := p[i].check(bucket); err != nil {
			return inStatement(p[i].Index, err)
		}
	}
	return nil
}

func checkSyntax(text []byte) error {
	if why := jsondoc.Syntax(text); why != "" {
		return malformed("This policy is not valid JSON: %s", why)
	}
	if field := jsondoc.RepeatedField(text, 2); field != "" { // deeper ones all apply
		return malformed("Invalid policy: the field %.100q appears twice in one object", field)
	}
	return nil
}

// check refuses resources of other buckets, and a Deny that no request could ever match.
func (s *Statement) check(bucket string) error {
	e := NewEffort()
	var ofBucket, ofObjects bool
	for i, resource := range s.Resources {
		pattern := resource
		if t := s.templates[i]; t != nil {
			pattern = t.loosely()
		}
		name, _, slash := strings.Cut(pattern, "/")
		if !e.Glob(name, bucket) {
			return malformed("Policy has invalid resource: %.100q does not belong to this bucket", resource)
		}
		ofBucket, ofObjects = ofBucket || !slash, ofObjects || slash || strings.Contains(name, "*")
	}
	if s.Allow || s.names.empty() {
		return nil
	}
	c, _ := s.Condition.(condition)
	switch {
	case s.names.without(serviceActions).empty():
		return malformed("A bucket policy cannot deny s3:CreateBucket or s3:ListAllMyBuckets, or s3:ListenNotification alone")
	case s.Beyond:
	case (!ofBucket || !s.names.overlaps(bucketActions)) && (!ofObjects || !s.names.overlaps(objectActions)):
		return malformed("Action does not apply to any resource(s) in statement: use arn:aws:s3:::%s for bucket actions and arn:aws:s3:::%[1]s/* for object actions", bucket)
	}
	if !s.names.overlaps(taggedActions) && slices.ContainsFunc(c, func(t test) bool { return t.key == keyExistingTag && !t.ifAbsent }) {
		return malformed("Conditions do not apply to combination of actions and resources in statement: s3:ExistingObjectTag has no value for these actions")
	}
	return nil
}
