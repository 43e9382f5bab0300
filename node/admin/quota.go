package admin

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// Quota holds the limits of a bucket or user. Zero means no limit.
type Quota struct {
	Bytes   int64 `json:"bytes"`
	Objects int64 `json:"objects"`
}

// QuotaSubject names either a bucket or a user.
type QuotaSubject struct {
	Bucket string `json:"bucket,omitempty" query:"bucket"`
	User   string `json:"user,omitempty" query:"user"` // ID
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
	Bytes   *int64 `query:"bytes"`
	Objects *int64 `query:"objects"`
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

// The routes of quotas.
var (
	ListQuotas = shows[None, QuotaList]("GET /v1/quotas").inConsole(policy.ViewCluster | policy.ManageAccess).
			loads(metadata.AllBuckets | metadata.AllUsers)
	SetQuota    = changes[QuotaChange, QuotaStatus]("POST /v1/quota", metadata.EventSettings, "set quota", "bucket", "user", "bytes", "objects").inConsole(policy.ManageAccess)
	RemoveQuota = changes[QuotaSubject, None]("DELETE /v1/quota", metadata.EventSettings, "remove quota", "bucket", "user").inConsole(policy.ManageAccess).
			withHint("DELETE removes both limits; to remove one, POST it with the value 0")
)

// Quotas lists all quotas with their usage.
func (c *Client) Quotas(ctx context.Context) (QuotaList, error) {
	return ListQuotas.Call(ctx, c, None{})
}

// SetQuota changes the limits of a bucket or user.
func (c *Client) SetQuota(ctx context.Context, change QuotaChange) (QuotaStatus, error) {
	return SetQuota.Call(ctx, c, change)
}

// RemoveQuota removes both limits of a bucket or user. It succeeds if there are none.
func (c *Client) RemoveQuota(ctx context.Context, s QuotaSubject) error {
	return RemoveQuota.do(ctx, c, s)
}
