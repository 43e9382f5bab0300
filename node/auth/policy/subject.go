package policy

import (
	"net/netip"
	"net/url"
	"time"

	"github.com/partstore/partstore/metadata"
)

// Subject is who asks, and from where.
type Subject struct {
	User       string    // "" for somebody nobody knows
	Identity   *Identity // nil for an ordinary key or an anonymous request
	Referer    string
	Site       string // the host in the referer
	HasReferer bool
	From       netip.Addr
	Forwarded  bool // From may be a proxy, so the client's address is unknown
	Alone      bool // permissions granted to all users do not apply to this subject

	Agent  string // the program that asks
	Secure bool   // nobody listens between the client and us, or a proxy that we trust
	At     time.Time
	Words  Words  // nil: none
	Values Values // nil: none
	Trace  *Trace // nil unless the request is explained

	// Tags are those of the object that is asked for, and there for conditions that want them.
	Tags metadata.Tags
}

func (s *Subject) caller() caller { return caller{s.User, s.Identity, s.Trace} }

// Grantee returns the name under which a target must be granted to the caller.
func (s *Subject) Grantee() string {
	if s.User == metadata.RootUser && s.Identity.Limited() {
		return metadata.LimitedRoot
	}
	return s.User
}

// SetReferer records that the request has a Referer header.
func (s *Subject) SetReferer(referer string) {
	s.Referer, s.HasReferer = referer, true
	if u, err := url.Parse(referer); err == nil {
		s.Site = u.Hostname()
	}
}

// Values supplies the values of condition keys, from the parsed operation and never from raw
// headers. It is asked only for the keys of statements that name the caller and the action,
// and once for each key in one evaluation. An error fails the request.
type Values interface {
	Value(key Key) (value string, ok bool, err error)
	// RequestTags returns the tags that the request gives an object.
	RequestTags() (metadata.Tags, error)
}

// Words is the earlier form of Values, with fewer keys.
type Words interface {
	Says(w Word) (value string, said bool)
}

// Word is something that a request may say, and policies ask for.
type Word uint8

// The words.
const (
	Prefix Word = iota
	Delimiter
	Limit // of a list
	Version
	CannedACL
	StorageClass
	ServiceEncryption // by which algorithm
	IfMatch
	IfNoneMatch
)

var wordsByKey = map[Key]Word{
	KeyPrefix: Prefix, KeyDelimiter: Delimiter, KeyMaxKeys: Limit, KeyVersionID: Version, KeyACL: CannedACL,
	KeyStorageClass: StorageClass, KeySSE: ServiceEncryption, KeyIfMatch: IfMatch, KeyIfNoneMatch: IfNoneMatch,
}
