package admin

import (
	"time"

	"github.com/partstore/partstore/metadata"
)

// ObjectVersion is a version of an object, or a delete marker.
type ObjectVersion struct {
	Key          string    `json:"key"`
	VersionID    string    `json:"version_id"`
	Modified     time.Time `json:"modified"`
	Size         int64     `json:"size"`
	Current      bool      `json:"current"`
	DeleteMarker bool      `json:"delete_marker"`
}

// VersionsQuery selects the versions of one key, or else of all keys with a prefix.
type VersionsQuery struct {
	Bucket       string `query:"bucket,required"`
	Key          string `query:"key"`
	Prefix       string `query:"prefix"`
	AfterKey     string `query:"after_key"`
	AfterVersion string `query:"after_version"`
}

// VersionList is one page of versions, by key and then newest first.
type VersionList struct {
	Versions    []ObjectVersion `json:"versions"`
	NextKey     string          `json:"next_key,omitempty"` // absent on the last page
	NextVersion string          `json:"next_version,omitempty"`
}

// UndeleteRequest removes the delete markers that hide one key, or the keys with a prefix.
type UndeleteRequest struct {
	Bucket string    `json:"bucket"`
	Key    string    `json:"key,omitempty"`
	Prefix *string   `json:"prefix,omitempty"` // instead of Key; "" is the whole bucket
	Since  time.Time `json:"since,omitzero"`   // skip objects that were deleted earlier
	After  string    `json:"after,omitempty"`  // Next of the previous page
	DryRun bool      `json:"dry_run,omitempty"`
}

// Undeleted is a deleted object, with the version that is current after the undelete.
type Undeleted struct {
	ObjectVersion
	Deleted time.Time `json:"deleted"`
	Problem string    `json:"problem,omitempty"` // why it was not undeleted
}

// UndeletePage is the result for one page of keys.
type UndeletePage struct {
	Objects   []Undeleted `json:"objects"`
	Earlier   int         `json:"earlier"`    // skipped, because they were deleted before Since
	NoVersion int         `json:"no_version"` // skipped, because only delete markers are left
	Next      string      `json:"next,omitempty"`
}

// The routes that list versions and undelete objects.
var (
	ListVersions = reveals[VersionsQuery, VersionList]("GET /v1/object/versions").holds(pageMemory, 0)
	Undelete     = changes[UndeleteRequest, UndeletePage]("POST /v1/object/undelete", metadata.EventSettings, "undelete objects").
			holds(pageMemory, 0)
)
