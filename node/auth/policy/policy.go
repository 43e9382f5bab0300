package policy

import (
	"slices"
	"unsafe"

	"github.com/partstore/partstore/metadata"
)

// Policy is a list of statements, in the order of evaluation. The parser of AWS documents
// puts every Deny first; in a QingStor policy the first statement that matches decides.
type Policy []Statement

// Statement allows or denies actions.
type Statement struct {
	Index int    // in the document, from 0
	Sid   string // or the id of a QingStor statement

	Users     []string // IDs, Everybody, or BucketOwner
	NotUsers  bool     // it speaks of all others
	Actions   Actions  // of a QingStor policy, or an S3 policy in the old format
	Allow     bool
	Resources []string // patterns of "bucket/key", or a bucket
	Beyond    bool     // it speaks of all other resources
	Globs     bool     // ? in a pattern is any character
	Condition Condition
	Narrow    bool // its condition keeps it from being public
	WantsTags bool // its condition asks for those of the object
	// Since is the version of a cluster all of whose nodes can read it.
	Since metadata.Version

	format    format
	ofHolder  bool       // it has no Users, and applies to the caller whose Identity has it
	names     S3Actions  // of an S3 policy
	templates []template // one for each resource of an S3 policy; nil for a resource without variables

	admin        AdminActions // that it allows or denies
	adminIgnored bool         // it would allow some, but its resources are not all buckets
	unknownAdmin string       // the first admin: action that it allows and that does not exist here

	minio      bool // its document has MinIOVersion
	headBucket bool // it applies to s3:HeadBucket, which only such documents have
}

// format is the kind of document that a statement comes from.
type format uint8

const (
	qingstorFormat format = iota
	oldFormat             // an S3 policy that was stored below cluster version 7; see oldformat.go
	currentFormat
)

// These values stand for users in policies, but are not user IDs. Everybody means all users, including anonymous
// ones, and is also used in ACLs.
const (
	Everybody   = "*"
	BucketOwner = ""
)

// Condition says of which requests a statement speaks, in the terms of its dialect.
type Condition interface {
	Holds(e *Effort, who Subject) bool
}

// Current reports whether p is an S3 policy in the current format.
func (p Policy) Current() bool { return len(p) > 0 && p[0].format == currentFormat }

// Since returns the first cluster version in which every node can read p.
func (p Policy) Since() (v metadata.Version) {
	for i := range p {
		v = max(v, p[i].Since)
	}
	return v
}

// Overhead estimates the memory of a parsed policy, without its texts.
func (p Policy) Overhead() int {
	const perValue = 64
	size := cap(p) * int(unsafe.Sizeof(Statement{}))
	for i := range p {
		size += perValue * (len(p[i].Users) + len(p[i].Resources))
		for _, t := range p[i].templates {
			size += perValue * len(t)
		}
		tests, _ := p[i].Condition.(condition)
		for _, t := range tests {
			size += perValue * (2 + len(t.matches))
		}
	}
	return size
}

// Public reports whether a policy is public, in the sense of Block Public Access.
func (p Policy) Public() bool {
	for i := range p {
		if p[i].public() {
			return true
		}
	}
	return false
}

func (s *Statement) public() bool {
	return s.Allow && !s.Narrow && slices.Contains(s.Users, Everybody)
}
