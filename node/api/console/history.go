package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api/sts"
)

const (
	historyPageSize = 200
	defaultLookBack = time.Hour
)

// historyRegistry reads the earlier states of buckets.
type historyRegistry interface {
	CheckRestore(ctx context.Context, req metadata.RestoreRequest, now time.Time) error
	RestoreHorizon(ctx context.Context, bucket string) (time.Time, error)
	ListPast(ctx context.Context, req metadata.RestoreRequest, after string, limit int) ([]metadata.PastEntry, error)
}

// historyPage is a page of a folder at an earlier time.
type historyPage struct {
	At            time.Time      `json:"at"`
	EarliestExact time.Time      `json:"earliest_exact"`
	Exact         bool           `json:"exact"`
	Entries       []historyEntry `json:"entries"`
	Next          string         `json:"next,omitempty"`
}

type historyEntry struct {
	Key      string             `json:"key"`
	Folder   bool               `json:"folder,omitempty"`
	Lost     bool               `json:"lost,omitempty"`
	Version  metadata.VersionID `json:"version_id,omitempty"`
	Size     int64              `json:"size"`
	Modified time.Time          `json:"modified,omitzero"`
	Differs  bool               `json:"differs,omitempty"`
	Deleted  bool               `json:"deleted,omitempty"`
}

// getHistory lists a folder as a restore would leave it. The page cannot work that out from
// ListObjectVersions, which does not show which versions are missing or dated by another clock.
func (h *handler) getHistory(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) error {
	query, err := bucketQuery(r, "prefix", "at", "after")
	if err != nil {
		return err
	}
	req := metadata.RestoreRequest{Bucket: query.Get("bucket"), Prefix: query.Get("prefix"), Inexact: true}
	if query.Has("at") {
		if req.To, err = time.Parse(time.RFC3339, query.Get("at")); err != nil || req.To.Unix() < 0 {
			return invalid("The time must be in 1970 or later, and have a form like 2026-01-31T12:00:00Z.")
		}
	}
	var page historyPage
	err = h.inOneBucket(r.Context(), req.Bucket, func(metadata.Bucket) (err error) {
		if err = h.mayListVersions(w, r, s, req.Bucket, req.Prefix); err == nil {
			page, err = h.readHistory(r.Context(), req, query.Get("after"))
		}
		return err
	})
	if err != nil {
		return explainHistory(err)
	}
	return writeJSON(w, http.StatusOK, page)
}

// mayListVersions sends the S3 request that reveals the same entries, and returns its refusal.
func (h *handler) mayListVersions(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession, bucket, prefix string) error {
	query := url.Values{"versions": {""}, "prefix": {prefix}, "delimiter": {"/"}, "encoding-type": {"url"}, "max-keys": {strconv.Itoa(historyPageSize)}}
	response := newRelay(w, func(int, http.Header) bool { return false })
	h.S3.ServeHTTP(response, s3Request(r, s, pathStyle(bucket, "", query), []string{"ListObjectVersions"}))
	if response.status != http.StatusOK {
		return cmp.Or[error](r.Context().Err(), response.refusal())
	}
	return nil
}

func (h *handler) readHistory(ctx context.Context, req metadata.RestoreRequest, after string) (page historyPage, err error) {
	now, err := h.IAM.Now()
	if err != nil {
		return page, err
	}
	if page.EarliestExact, err = h.History.RestoreHorizon(ctx, req.Bucket); err != nil {
		return page, err
	}
	if req.To.IsZero() {
		req.To = slices.MaxFunc([]time.Time{now.Add(-defaultLookBack).Truncate(time.Minute), page.EarliestExact}, time.Time.Compare)
	}
	req.To = req.To.UTC().Truncate(time.Microsecond)
	if err := h.History.CheckRestore(ctx, req, now); err != nil {
		return page, err
	}
	entries, err := h.History.ListPast(ctx, req, after, historyPageSize+1)
	if len(entries) > historyPageSize {
		entries, page.Next = entries[:historyPageSize], entries[historyPageSize-1].Key
	}
	page.At, page.Exact, page.Entries = req.To, !req.To.Before(page.EarliestExact), []historyEntry{}
	for _, e := range entries {
		page.Entries = append(page.Entries, historyEntry(e))
	}
	return page, err
}

func explainHistory(err error) error {
	switch {
	case errors.Is(err, metadata.ErrFutureRestore):
		return invalid("This time is in the future. Choose an earlier one.")
	case errors.Is(err, metadata.ErrBucketRestoring):
		return refuse(http.StatusServiceUnavailable, "ServiceUnavailable", "The bucket is being restored.")
	case errors.Is(err, metadata.ErrMigrating):
		return refuse(http.StatusConflict, "NoHistory", "The history is available once the migration of this bucket is finished.")
	case errors.Is(err, metadata.ErrReplicaBucket):
		return refuse(http.StatusConflict, "NoHistory", "This bucket is a replica. Use the history of its source, or promote it first.")
	case errors.Is(err, metadata.ErrFeedFull):
		return refuse(http.StatusConflict, "NoHistory", "The history is available once the notification backlog of this bucket is no longer full.")
	case errors.Is(err, metadata.ErrBucketState):
		return refuse(http.StatusConflict, "VersioningRequired", "Enable versioning to browse and restore this bucket as it was at any time from then on.")
	}
	return err
}
