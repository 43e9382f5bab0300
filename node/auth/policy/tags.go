package policy

import (
	"slices"

	"github.com/partstore/partstore/metadata"
)

// ExistingTagWord is part of every document that tests the tags of an object, in lower case.
const ExistingTagWord = "existingobjecttag"

// SetsTags reports whether the request writes an object that gets tags.
func (n Need) SetsTags() bool { return n.NotDenied.Has(S3PutObjectTagging) }

// TestsTags reports whether one of these tags on an object can decide any caller's request for it.
func (p Policy) TestsTags(bucket, key string, tags metadata.Tags) bool {
	isTested := func(t test) bool {
		_, has := tags[t.tag]
		return has && t.key == keyExistingTag
	}
	return slices.ContainsFunc(p, func(s Statement) bool {
		tests, _ := s.Condition.(condition)
		return slices.ContainsFunc(tests, isTested) && s.mayCover(bucket+"/"+key)
	})
}

// MayAllowOn reports whether the policy has an Allow for an object, under any condition.
func (p Policy) MayAllowOn(bucket, key string) bool {
	return slices.ContainsFunc(p, func(s Statement) bool {
		return s.Allow && s.names.overlaps(objectActions) && s.mayCover(bucket+"/"+key)
	})
}

// mayCover reports whether the resources of an S3 statement include "bucket/key" for some caller.
// In doubt, they do.
func (s *Statement) mayCover(name string) bool {
	e := NewEffort()
	for i, pattern := range s.Resources {
		if t := s.templates[i]; t != nil {
			if !s.Allow || s.Beyond { // a variable without a value can make these apply to everything
				return true
			}
			pattern = t.loosely()
		}
		if !IsGlob(pattern) {
			return true
		}
		if e.Glob(pattern, name) {
			return !s.Beyond
		}
	}
	return s.Beyond || e.Err() != nil
}
