package policy

import (
	"slices"

	"github.com/partstore/partstore/internal/strictjson"
	"github.com/partstore/partstore/metadata"
)

// Policies are stored as text and parsed on load, so every new action name would widen the
// wildcards and the NotAction of stored ones. A policy that was stored below cluster version 7
// must never allow more than it did then:
//
//   - An Allow must cover the request both by its S3 action, among oldActions, and by its Action.
//   - A Deny applies if it covers either. Its wildcards include all actions on objects.
//   - Conditions do not see the values in hidesFromOld, except to make a Deny apply.
//   - Only a narrow aws:SourceIp keeps a statement from being public.

// oldActions are the action names of the old format, in lower case, and what each covered.
var oldActions = map[string]Actions{
	"s3:getobject":                  Of(GetObject, HeadObject),
	"s3:getobjectversion":           0,
	"s3:getobjectattributes":        Of(ReadAttributes),
	"s3:getobjectversionattributes": 0,
	"s3:getobjecttagging":           Of(ReadTags),
	"s3:getobjectversiontagging":    0,
	"s3:putobject":                  Of(CreateObject, MoveObject, FetchObject, CreateUpload, UploadPart, CompleteUpload),
	"s3:putobjecttagging":           Of(WriteTags),
	"s3:putobjectversiontagging":    0,
	"s3:deleteobjecttagging":        Of(WriteTags),
	"s3:deleteobject":               Of(DeleteObject),
	"s3:deleteobjectversion":        0,
	"s3:abortmultipartupload":       Of(AbortUpload),
	"s3:listmultipartuploadparts":   Of(ListParts),
	"s3:listbucket":                 Of(ListObjects, HeadBucket),
	"s3:listbucketversions":         Of(ListVersions),
	"s3:listbucketmultipartuploads": Of(ListUploads),
	"s3:getbucketlocation":          Of(HeadBucket),
}

// parseOld parses a policy in the old format. It decodes the statements in place, as the
// releases did: they merged the statements of a repeated Statement field.
func parseOld(text []byte) (Policy, error) {
	var d document[statement]
	if err := strictjson.DecodeFirst(text, &d); err != nil {
		return nil, malformed("Invalid policy: %v", err)
	}
	return newParser(oldFormat, d.Version).policy(d.Statements)
}

// setOldActions sets the actions of a statement in the old format.
func (s *Statement) setOldActions(patterns []text, not bool) error {
	var all Actions
	var oldNames S3Actions
	for name, actions := range oldActions {
		all, oldNames = all|actions, oldNames.union(actionsByName[name])
	}
	for _, pattern := range patterns {
		known := false
		// Each pattern has its own limit: there are more names now, and stored policies must stay readable.
		for name := range matchingActions(NewEffort(), string(pattern), oldCandidates) {
			actions, old := oldActions[name]
			s.Actions, s.names, known = s.Actions|actions, s.names.union(actionsByName[name]), known || old
		}
		if !known {
			return malformed("The action %.100q needs a finished upgrade; see partctl upgrade status", string(pattern))
		}
	}
	if not {
		s.Actions, s.names = all&^s.Actions, oldNames.union(objectActions).without(s.names)
	}
	if s.Allow {
		s.names = s.names.without(objectActions.without(oldNames))
		if s.Actions.Has(HeadBucket) {
			s.names = s.names.With(S3GetBucketLocation) // s3:ListBucket granted it, and clients depend on that
		}
	}
	return nil
}

// oldCandidates are the names that a pattern in the old format is compared with.
var oldCandidates = slices.DeleteFunc(slices.Clone(actionNames), func(name string) bool {
	_, old := oldActions[name]
	return !old && !actionsByName[name].overlaps(objectActions)
})

// hidesFromOld reports whether a key had no value in the releases that wrote the old format.
func (r *request) hidesFromOld(key Key) bool {
	switch key {
	case keyUserID:
		return r.User == ""
	case KeyACL, KeyStorageClass, KeySSE, keyRequestTag, keyRequestTagKeys:
		return r.onUpload() // now inherited from the upload
	}
	return false
}

// onUpload reports whether the request is about an open multipart upload.
func (r *request) onUpload() bool {
	return Of(UploadPart, ListParts, CompleteUpload, AbortUpload).Has(r.action)
}

// oldSince returns the first cluster version that knew a key of the old format.
func oldSince(key Key) metadata.Version {
	switch key {
	case keyPrincipalARN, keyExistingTag, keyRequestTag, keyRequestTagKeys:
		return metadata.Version4
	}
	return 0
}

// EncodeOld is Encode for a cluster below version 7. It returns an *Error if the old format
// cannot express the policy, or would not enforce one of its Deny statements.
func EncodeOld(text []byte, bucket string) ([]byte, error) {
	if _, err := parseOld(text); err != nil {
		return nil, err
	}
	p, err := parse(text)
	if err != nil {
		return nil, err
	}
	unenforced := bucketActions.without(S3(S3ListBucket, S3ListBucketVersions, S3ListBucketMultipartUploads, S3GetBucketLocation))
	e := NewEffort()
	for _, s := range p {
		if !s.Allow && s.names.overlaps(unenforced) && s.covers(e, caller{}, bucket, false) {
			return nil, inStatement(s.Index, malformed("A Deny that includes bucket settings or DeleteBucket needs a finished upgrade; see partctl upgrade status"))
		}
	}
	return append([]byte{metadata.LaterForm}, text...), e.Err()
}
