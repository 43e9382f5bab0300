package policy

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
)

// Simulation is a request that an operator describes instead of sending it.
type Simulation struct {
	Who      Subject // with a Trace
	Need     Need
	Key      string // of the object, or the prefix of a listing
	OnObject bool
}

// actionOf is the Action of the requests that need an S3 action, unless that is ManageBucket.
var actionOf = map[S3Action]Action{
	S3ListAllMyBuckets: ListBuckets, S3ListenNotification: ListBuckets,
	S3CreateBucket: CreateBucket, S3GetBucketStats: ReadStats, S3GetBucketLocation: HeadBucket,
	S3ListBucket: ListObjects, S3ListBucketVersions: ListVersions, S3ListBucketMultipartUploads: ListUploads,
	S3GetObject: GetObject, S3GetObjectVersion: GetObject, S3PutObject: CreateObject, S3RestoreObject: CreateObject,
	S3DeleteObject: DeleteObject, S3DeleteObjectVersion: DeleteObject,
	S3GetObjectAttributes: ReadAttributes, S3GetObjectVersionAttributes: ReadAttributes,
	S3GetObjectTagging: ReadTags, S3GetObjectVersionTagging: ReadTags,
	S3PutObjectTagging: WriteTags, S3PutObjectVersionTagging: WriteTags,
	S3DeleteObjectTagging: WriteTags, S3DeleteObjectVersionTagging: WriteTags,
	S3ListMultipartUploadParts: ListParts, S3AbortMultipartUpload: AbortUpload,
}

// Simulate describes a request for an action such as "s3:GetObject", with values for condition
// keys. Values for s3:ExistingObjectTag end up in Who.Tags. It returns an *Error for invalid input.
func Simulate(who Subject, action, key string, context map[string]string) (Simulation, error) {
	names := actionsByName["s3:"+strings.TrimPrefix(strings.ToLower(action), "s3:")]
	if names.empty() {
		return Simulation{}, malformed("%.100q is not an action of any request: use a name such as s3:GetObject", action)
	}
	name := names.List()[0]
	do, ok := actionOf[name]
	if !ok {
		do = ManageBucket
	}
	given := &givenValues{values: map[Key]string{}, tags: metadata.Tags{}}
	who.Values, who.Trace = given, &Trace{}
	for _, name := range slices.Sorted(maps.Keys(context)) {
		if err := given.set(&who, name, context[name]); err != nil {
			return Simulation{}, err
		}
	}
	s := Simulation{Who: who, Need: Needs(do, name), Key: key, OnObject: objectActions.Has(name)}
	if s.OnObject {
		s.Need = s.Need.ForVersion(metadata.VersionID(given.values[KeyVersionID]))
	}
	prefix, hasPrefix := given.values[KeyPrefix]
	switch lists := Of(ListObjects, ListVersions, ListUploads).Has(do); {
	case lists && key == "":
		s.Key = prefix
	case lists && hasPrefix && prefix != key:
		return s, malformed("the prefix %.100q differs from the value of s3:prefix", key)
	case lists:
		given.values[KeyPrefix] = key
	case s.OnObject && key == "":
		return s, malformed("%s is an action on an object: name it as BUCKET/KEY", name)
	case !s.OnObject && key != "":
		return s, malformed("%s is not an action on an object: leave out the key", name)
	}
	return s, nil
}

// givenValues are the Values of a Simulation.
type givenValues struct {
	values map[Key]string
	tags   metadata.Tags
}

// Value implements Values.
func (g *givenValues) Value(key Key) (value string, ok bool, err error) {
	value, ok = g.values[key]
	return value, ok, nil
}

// RequestTags implements Values.
func (g *givenValues) RequestTags() (metadata.Tags, error) { return g.tags, nil }

// set stores the value of a condition key where the evaluator reads it.
func (g *givenValues) set(who *Subject, name, text string) error {
	key, tag, err := (&parser{format: currentFormat, identity: true}).key(name)
	if err != nil {
		return malformed("%.100q is not a condition key", name)
	}
	valid := true
	switch key {
	case keyCurrentTime, keyEpochTime:
		var seconds float64
		seconds, valid = parseDate(text)
		who.At = time.Unix(int64(seconds), 0)
	case keyReferer:
		who.SetReferer(text)
	case keySecureTransport:
		who.Secure, valid = strings.EqualFold(text, "true"), truth(text) != nil
	case keySourceIP:
		who.From, valid = parseAddress(text)
		who.From = who.From.Unmap()
	case keyUserAgent:
		who.Agent = text
	case keyRequestTag:
		g.tags[tag] = text
	case keyExistingTag:
		who.Tags = with(who.Tags, tag, text)
	case keyClaim:
		if who.User == "" {
			return malformed("an anonymous request has no %.100q", name)
		}
		id := who.Identity.copy()
		id.Claims = with(id.Claims, tag, text)
		who.Identity = id
	default:
		if key >= keyCurrentTime {
			return malformed("%.100q cannot be set: it follows from the caller or the request tags, or never has a value", name)
		}
		g.values[key] = text
	}
	if !valid {
		return malformed("%.100q is not a valid value for %.100q", text, name)
	}
	return nil
}

// with returns a copy of a map with one more entry.
func with(m map[string]string, key, value string) map[string]string {
	more := map[string]string{}
	maps.Copy(more, m)
	more[key] = value
	return more
}
