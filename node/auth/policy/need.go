package policy

import "github.com/partstore/partstore/metadata"

// S3Actions is a set of S3 actions. The zero value is empty.
type S3Actions struct {
	low, high uint64 // two fields stay in registers; an array would not
}

const _ = 128 - numS3Actions // does not compile once the actions no longer fit

// S3 returns the set of the given actions.
func S3(list ...S3Action) S3Actions { return S3Actions{}.With(list...) }

// between returns the actions from first up to, but not including, end.
func between(first, end S3Action) (s S3Actions) {
	for a := first; a < end; a++ {
		s = s.With(a)
	}
	return s
}

// With returns the set with more actions.
func (s S3Actions) With(list ...S3Action) S3Actions {
	for _, a := range list {
		s = s.union(only(a))
	}
	return s
}

func only(a S3Action) S3Actions {
	if a < 64 {
		return S3Actions{low: 1 << a}
	}
	return S3Actions{high: 1 << (a - 64)}
}

// Has reports whether a is in the set.
func (s S3Actions) Has(a S3Action) bool { return s.overlaps(only(a)) }

// List returns the actions in the set.
func (s S3Actions) List() (list []S3Action) {
	for a := range numS3Actions {
		if s.Has(a) {
			list = append(list, a)
		}
	}
	return list
}

func (s S3Actions) empty() bool { return s == S3Actions{} }

func (s S3Actions) union(t S3Actions) S3Actions   { return S3Actions{s.low | t.low, s.high | t.high} }
func (s S3Actions) without(t S3Actions) S3Actions { return S3Actions{s.low &^ t.low, s.high &^ t.high} }
func (s S3Actions) overlaps(t S3Actions) bool     { return s.low&t.low|s.high&t.high != 0 }

// Need is the permissions that a request needs, either on a bucket or on one key.
//
// An S3 policy denies it if a Deny names any action in the three sets. It allows it if
// every action in All is allowed, and one in Any unless that is empty.
type Need struct {
	Action              Action // for QingStor policies, ACLs, ownership and S3 policies in the old format
	All, Any, NotDenied S3Actions
	Version             metadata.VersionID // that the request names, if any; see ForVersion
}

// Needs returns the Need of a request for which all the given actions must be allowed.
func Needs(do Action, all ...S3Action) Need { return Need{Action: do, All: S3(all...)} }

// OrAny adds actions of which one must be allowed.
func (n Need) OrAny(list ...S3Action) Need {
	n.Any = n.Any.With(list...)
	return n
}

// UnlessDenied adds actions that need no Allow, but must not be denied.
func (n Need) UnlessDenied(list ...S3Action) Need {
	n.NotDenied = n.NotDenied.With(list...)
	return n
}

// Named reports whether the request has any S3 action.
func (n Need) Named() bool { return !n.deniable().empty() }

// AboutPolicy reports whether the request only gets, puts or deletes the bucket policy.
func (n Need) AboutPolicy() bool {
	return n.Named() && n.deniable().without(policyActions).empty()
}

var policyActions = S3(S3GetBucketPolicy, S3PutBucketPolicy, S3DeleteBucketPolicy)

func (n Need) wanted() S3Actions   { return n.All.union(n.Any) }
func (n Need) deniable() S3Actions { return n.wanted().union(n.NotDenied) }
func (n Need) onBucket() bool      { return n.deniable().overlaps(bucketActions.union(serviceActions)) }

func (n Need) metBy(allowed S3Actions) bool {
	return allowed.overlaps(n.wanted()) && n.All.without(allowed).empty() && (n.Any.empty() || n.Any.overlaps(allowed))
}

// Need returns the Need of the plainest request for an action. That of ManageBucket has no S3 action.
func (a Action) Need() Need {
	n := plainNeeds[a]
	n.Action = a
	return n
}

var plainNeeds = [NumActions]Need{
	ListBuckets:    {All: S3(S3ListAllMyBuckets)},
	CreateBucket:   {All: S3(S3CreateBucket)},
	ReadStats:      {All: S3(S3GetBucketStats)},
	HeadBucket:     {Any: S3(S3ListBucket, S3GetBucketLocation)},
	ListObjects:    {All: S3(S3ListBucket)},
	ListVersions:   {All: S3(S3ListBucketVersions)},
	ListUploads:    {All: S3(S3ListBucketMultipartUploads)},
	GetObject:      {All: S3(S3GetObject)},
	HeadObject:     {All: S3(S3GetObject)},
	CreateObject:   {All: S3(S3PutObject)},
	MoveObject:     {All: S3(S3PutObject)},
	FetchObject:    {All: S3(S3PutObject)},
	DeleteObject:   {All: S3(S3DeleteObject)},
	ReadAttributes: {All: S3(S3GetObjectAttributes)},
	ReadTags:       {All: S3(S3GetObjectTagging)},
	WriteTags:      {All: S3(S3PutObjectTagging)},
	CreateUpload:   {All: S3(S3PutObject)},
	UploadPart:     {All: S3(S3PutObject)},
	ListParts:      {All: S3(S3ListMultipartUploadParts)},
	CompleteUpload: {All: S3(S3PutObject)},
	AbortUpload:    {All: S3(S3AbortMultipartUpload)},
}
