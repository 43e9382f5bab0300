package admin

import "github.com/partstore/partstore/metadata"

// MaxLostLimit is the largest page of lost objects.
const MaxLostLimit = 1000

// LostQuery selects a page of lost objects.
type LostQuery struct {
	Limit int    `query:"limit,omitzero,orempty"` // 1 to MaxLostLimit, which is the default
	After string `query:"after"`                  // Next of the previous page
}

// LostList is one page of the objects that have an unreadable part.
type LostList struct {
	Objects []LostObject `json:"objects"`
	Next    string       `json:"next,omitempty"` // absent on the last page
	// Incomplete lists the nodes that may know of more lost objects, with the reason.
	Incomplete Lapses `json:"incomplete,omitempty"`
}

// LostObject is a version of an object, or an open multipart upload.
type LostObject struct {
	Bucket    string             `json:"bucket"`
	Key       string             `json:"key"`
	VersionID metadata.VersionID `json:"version_id,omitempty"`
	UploadID  string             `json:"upload_id,omitempty"` // only of an open upload
	Size      int64              `json:"size,omitempty"`
}

// ListLost lists the objects that can be neither read nor healed.
var ListLost = reveals[LostQuery, LostList]("GET /v1/objects/lost").withLimit("limit", MaxLostLimit, 1, MaxLostLimit)
