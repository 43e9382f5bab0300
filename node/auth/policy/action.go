package policy

// Action is what a request asks for, as far as it matters for who may have it. Several
// operations of a dialect may be one action.
type Action uint8

// The actions. What is not an action on a bucket asks for no right to one.
const (
	Public        Action = iota // open to any caller, or permissions are checked later
	ListBuckets                 // those of who asks
	CreateBucket                // for who asks
	DeleteObjects               // each key is checked as DeleteObject

	ManageBucket // its settings, and its end; whatever a policy says
	ReadStats
	HeadBucket
	ListObjects
	ListVersions
	ListUploads

	GetObject
	HeadObject
	CreateObject
	MoveObject  // to this key
	FetchObject // from another server
	DeleteObject
	ReadAttributes
	ReadTags
	WriteTags

	CreateUpload
	UploadPart
	ListParts
	CompleteUpload
	AbortUpload

	NumActions // their number
)

// OnBucket is the actions on a bucket as a whole.
const OnBucket Actions = 1<<ReadStats | 1<<HeadBucket | 1<<ListObjects | 1<<ListVersions | 1<<ListUploads

// Actions is a set of them.
type Actions uint32

// Of returns a set.
func Of(list ...Action) (s Actions) {
	for _, a := range list {
		s |= 1 << a
	}
	return s
}

// Has reports whether a is in the set.
func (s Actions) Has(a Action) bool { return s&(1<<a) != 0 }
