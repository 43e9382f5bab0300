package admin

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"github.com/partstore/partstore/metadata"
)

// QuotaService manages the quotas of buckets and users.
type QuotaService interface {
	// Quotas lists the buckets that have a quota by name, and then the users by ID.
	Quotas(ctx context.Context) ([]QuotaStatus, error)

	// SetQuota changes limits, and returns the quota with its current usage.
	SetQuota(ctx context.Context, c QuotaChange) (QuotaStatus, error)
}

// Quota holds the limits of a bucket or user. Zero means no limit.
type Quota struct {
	Bytes   int64 `json:"bytes"`
	Objects int64 `json:"objects"`
}

// QuotaSubject names either a bucket or a user.
type QuotaSubject struct {
	Bucket string `json:"bucket,omitempty"`
	User   string `json:"user,omitempty"` // ID
}

// Kind returns "bucket" or "user".
func (s QuotaSubject) Kind() string {
	if s.User != "" {
		return "user"
	}
	return "bucket"
}

// Name returns the name of the bucket or the ID of the user.
func (s QuotaSubject) Name() string { return s.Bucket + s.User }

// QuotaStatus is a quota with the usage that counts toward it.
type QuotaStatus struct {
	QuotaSubject
	Limit       Quota `json:"limit"`
	UsedBytes   int64 `json:"used_bytes"`   // all versions, and the parts of open uploads
	UsedObjects int64 `json:"used_objects"` // all versions, without delete markers

	OtherRecords int64 `json:"other_records,omitempty"` // delete markers and open uploads
}

// Records returns the number of versions, delete markers and open uploads, and how many the quota allows.
func (q QuotaStatus) Records() (used, limit int64) {
	return q.UsedObjects + q.OtherRecords, metadata.Quota(q.Limit).RecordLimit()
}

// Fraction returns how much of the tightest limit is used. It is above 1 if a limit was set below
// the usage, and 0 without limits.
func (q QuotaStatus) Fraction() (f float64) {
	if q.Limit.Bytes > 0 {
		f = float64(q.UsedBytes) / float64(q.Limit.Bytes)
	}
	if q.Limit.Objects > 0 {
		f = max(f, float64(q.UsedObjects)/float64(q.Limit.Objects))
	}
	if used, limit := q.Records(); limit > 0 {
		f = max(f, float64(used)/float64(limit))
	}
	return f
}

// Percent is Fraction rounded down, so that 100 means full.
func (q QuotaStatus) Percent() string {
	f := q.Fraction()
	if f >= 1 {
		return fmt.Sprintf("%.0f%%", 100*f)
	}
	return fmt.Sprintf("%d%%", min(99, int(100*f+1e-9)))
}

// QuotaList is the response to "quota list".
type QuotaList struct {
	Quotas []QuotaStatus `json:"quotas"`
}

// QuotaChange sets limits. A nil limit stays as it is, and 0 removes one.
type QuotaChange struct {
	QuotaSubject
	Bytes, Objects *int64
}

// Apply returns q with the change.
func (c QuotaChange) Apply(q Quota) Quota {
	if c.Bytes != nil {
		q.Bytes = *c.Bytes
	}
	if c.Objects != nil {
		q.Objects = *c.Objects
	}
	return q
}

// Quotas lists all quotas with their usage.
func (c *Client) Quotas(ctx context.Context) (QuotaList, error) {
	return ask[QuotaList](ctx, c, "GET /v1/quotas", nil)
}

func (h *handler) listQuotas(r *http.Request) (any, error) {
	if h.quotas == nil {
		return noRoute(r)
	}
	quotas, err := h.quotas.Quotas(r.Context())
	return QuotaList{Quotas: list(quotas)}, err
}

// SetQuota changes the limits of a bucket or user.
func (c *Client) SetQuota(ctx context.Context, change QuotaChange) (QuotaStatus, error) {
	params := change.params()
	if change.Bytes != nil {
		params.Set("bytes", strconv.FormatInt(*change.Bytes, 10))
	}
	if change.Objects != nil {
		params.Set("objects", strconv.FormatInt(*change.Objects, 10))
	}
	return ask[QuotaStatus](ctx, c, "POST /v1/quota", params)
}

func (h *handler) setQuota(r *http.Request) (_ any, err error) {
	if h.quotas == nil {
		return noRoute(r)
	}
	var c QuotaChange
	query := r.URL.Query()
	if c.QuotaSubject, err = parseQuotaSubject(query); err != nil {
		return nil, err
	}
	if c.Bytes, err = parseQuotaLimit(query, "bytes"); err != nil {
		return nil, err
	}
	if c.Objects, err = parseQuotaLimit(query, "objects"); err != nil {
		return nil, err
	}
	if c.Bytes == nil && c.Objects == nil {
		return nil, fmt.Errorf("%w: give bytes, objects or both", ErrInvalid)
	}
	return h.quotas.SetQuota(r.Context(), c)
}

// RemoveQuota removes both limits of a bucket or user. It succeeds if there are none.
func (c *Client) RemoveQuota(ctx context.Context, s QuotaSubject) error {
	return c.call(ctx, "DELETE /v1/quota", s.params(), nil)
}

func (h *handler) removeQuota(r *http.Request) (any, error) {
	if h.quotas == nil {
		return noRoute(r)
	}
	query := r.URL.Query()
	s, err := parseQuotaSubject(query)
	if err != nil {
		return nil, err
	}
	if query.Has("bytes") || query.Has("objects") {
		return nil, fmt.Errorf("%w: DELETE removes both limits; to remove one, POST it with the value 0", ErrInvalid)
	}
	_, err = h.quotas.SetQuota(r.Context(), QuotaChange{QuotaSubject: s, Bytes: new(int64), Objects: new(int64)})
	return nil, err
}

func (s QuotaSubject) params() url.Values {
	params := url.Values{}
	if s.Bucket != "" {
		params.Set("bucket", s.Bucket)
	}
	if s.User != "" {
		params.Set("user", s.User)
	}
	return params
}

func parseQuotaSubject(query url.Values) (QuotaSubject, error) {
	s := QuotaSubject{Bucket: query.Get("bucket"), User: query.Get("user")}
	if len(query["bucket"])+len(query["user"]) != 1 || s.Name() == "" {
		return s, fmt.Errorf("%w: give either one bucket or one user", ErrInvalid)
	}
	return s, nil
}

// parseQuotaLimit returns nil if the parameter is absent.
func parseQuotaLimit(query url.Values, name string) (limit *int64, err error) {
	if query.Has(name) {
		n, err := strconv.ParseInt(query.Get(name), 10, 64)
		if err != nil || n < 0 || n > metadata.MaxQuota || len(query[name]) > 1 {
			return nil, fmt.Errorf("%w: %s must be one whole number from 0 (no limit) to %d", ErrInvalid, name, int64(metadata.MaxQuota))
		}
		limit = &n
	}
	return limit, nil
}
