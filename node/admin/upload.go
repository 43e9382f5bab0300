package admin

import (
	"context"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// UploadQuery selects open uploads. The zero value selects the first
// DefaultUploadLimit of all.
type UploadQuery struct {
	Bucket   string `query:"bucket"`                 // "" for every bucket
	Prefix   string `query:"prefix"`                 // only keys with this prefix
	Limit    int    `query:"limit,omitzero,orempty"` // 1 to MaxUploadLimit
	AfterKey string `query:"after_key"`              // continue after this key of Bucket, and after AfterID within it
	AfterID  string `query:"after_id"`
}

// Limits of one page of uploads.
const (
	DefaultUploadLimit = 100
	MaxUploadLimit     = 1000
)

// UploadList is one page of open uploads.
type UploadList struct {
	Uploads []Upload `json:"uploads"`
	More    bool     `json:"more"` // there are uploads after the last one of the page
}

// Upload describes an open upload.
type Upload struct {
	Bucket  string          `json:"bucket"`
	Key     string          `json:"key"`
	ID      layout.UploadID `json:"id"`
	Created time.Time       `json:"created"`
	// Bytes is the size of its parts. It is set only in an UploadList.
	Bytes *int64 `json:"size,omitempty"`
}

// UploadDetail is an open upload with all its parts.
type UploadDetail struct {
	Upload
	Size  int64  `json:"size"` // bytes, of all parts
	Parts []Part `json:"parts"`
}

// Part describes a part record.
type Part struct {
	Number   layout.PartNumber `json:"number"`
	Size     int64             `json:"size"`
	ETag     string            `json:"etag"`
	Modified time.Time         `json:"modified"`
	Scheme   layout.Scheme     `json:"scheme"`
	Group    layout.GroupID    `json:"group"`
	Attempt  layout.AttemptID  `json:"attempt"`
}

// The routes of multipart uploads.
var (
	ListUploads = shows[UploadQuery, UploadList]("GET /v1/uploads").withLimit("limit", DefaultUploadLimit, 1, MaxUploadLimit).
			holds(pageMemory, 0).loads(metadata.AllBuckets)
	ShowUpload  = shows[UploadRef, UploadDetail]("GET /v1/upload")
	AbortUpload = changes[UploadRef, None]("DELETE /v1/upload", NoEvent, "abort upload", "bucket", "key", "id")

	// CheckIdleUpload reports whether an upload has received nothing for some time, and no node is receiving a part of it.
	CheckIdleUpload = shows[IdleUploadQuery, UploadIdleness]("GET /v1/upload/idle")
	// AbortIdleUpload makes the same check, and aborts the upload if it is idle.
	AbortIdleUpload = changes[IdleUploadQuery, UploadIdleness]("DELETE /v1/upload/idle", NoEvent, "abort upload if idle",
		"bucket", "key", "id", "idle_for")
)

// IdleUploadQuery names an upload, and how long it must have been idle.
type IdleUploadQuery struct {
	Bucket string          `query:"bucket,required"`
	Key    string          `query:"key,required"`
	ID     layout.UploadID `query:"id,required"`
	For    time.Duration   `query:"idle_for,required"` // at least a second
}

// Ref returns the upload.
func (q IdleUploadQuery) Ref() metadata.UploadRef {
	return metadata.UploadRef{Bucket: q.Bucket, Key: q.Key, ID: q.ID}
}

// UploadIdleness is the response to an IdleUploadQuery.
type UploadIdleness struct {
	Idle bool `json:"idle"` // also false if an online node did not respond
}

// UploadRef names a multipart upload.
type UploadRef struct {
	Bucket string          `query:"bucket,required"`
	Key    string          `query:"key,required"`
	ID     layout.UploadID `query:"id,required"`
}

// Uploads lists open uploads.
func (c *Client) Uploads(ctx context.Context, q UploadQuery) (UploadList, error) {
	return ListUploads.Call(ctx, c, q)
}

// Upload describes an open upload.
func (c *Client) Upload(ctx context.Context, ref metadata.UploadRef) (UploadDetail, error) {
	return ShowUpload.Call(ctx, c, UploadRef(ref))
}

// AbortUpload ends an open upload.
func (c *Client) AbortUpload(ctx context.Context, ref metadata.UploadRef) error {
	return AbortUpload.do(ctx, c, UploadRef(ref))
}

// Keys can contain any byte, so they are sent in the query, never in the path.
