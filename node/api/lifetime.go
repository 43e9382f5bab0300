package api

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// This file keeps a request within its permissions and its memory for as long as it is open.

// PinBuckets returns a request that can only ever use the buckets it is authorized for, and no
// later ones with their names.
func PinBuckets(r *http.Request, now time.Time) *http.Request {
	return r.WithContext(metadata.PinBuckets(r.Context(), now))
}

// FindKey looks up an access key, and makes sure that the credential has the ID to look it up again.
func FindKey(ctx context.Context, keys object.Keyring, id string) (iam.Credential, bool, error) {
	c, ok, err := keys.Credential(ctx, id)
	c.ID = cmp.Or(c.ID, id)
	return c, ok, err
}

// Reads reports whether the method of a request is GET or HEAD.
func Reads(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// GuardWrites has a request authorized again before it commits data. It is not for reads: what they
// store, such as a mirrored object, is stored for the bucket and may outlast the request.
func GuardWrites(ctx context.Context, j *object.Judge, reauthorize func(context.Context) error) context.Context {
	return j.Guard(ctx, reauthorize)
}

// listingMemory is for building a page of 1,000 typical entries.
const listingMemory = 1 << 20

// PlainPage makes a query keep only what a plain listing shows. Its page still has 1,000 entries with the longest keys.
func PlainPage(q metadata.ListQuery) metadata.ListQuery {
	q.OnlyHeader, q.MaxBytes = object.IsListed, listingMemory*3/2
	return q
}

// DetailedPage makes the page of a query end before its metadata outgrows the memory of a listing.
func DetailedPage(q metadata.ListQuery) metadata.ListQuery {
	q.MaxBytes = listingMemory * 3 / 2
	return q
}

// ReserveBucketList is Response.Reserve for a list of buckets. It takes the registry's estimate for that table.
func ReserveBucketList(ctx context.Context, body *front.Body, memory *shares.Pool, estimate int64) error {
	return body.Reserve(ctx, memory, max(listingMemory, min(estimate, memory.Total()/4)))
}

// settingMemory is the memory for each stored byte of a setting, while it is converted to a response.
const settingMemory = 8

// A Response is what a request asks for, as far as its memory depends on that.
type Response struct {
	Action  policy.Action
	Bucket  string
	Setting metadata.Setting // the request's sub-resource, which need not be a setting
}

// SettingSizes is the part of the registry that Reserve uses.
type SettingSizes interface {
	SettingSize(bucket string, s metadata.Setting) int
}

// Reserve waits for memory before a listing or a large setting is built, or each request in the queue would hold one.
// It does nothing for other requests.
func (p Response) Reserve(ctx context.Context, r *http.Request, sizes SettingSizes, body *front.Body, memory *shares.Pool) error {
	if a := p.Action; a == policy.ListObjects || a == policy.ListVersions || a == policy.ListUploads || a == policy.ListParts {
		return body.Reserve(ctx, memory, listingMemory)
	}
	if r.Method != http.MethodGet || p.Action != policy.ManageBucket {
		return nil
	}
	if n := sizes.SettingSize(p.Bucket, p.Setting); n > freeResponse {
		return body.Reserve(ctx, memory, min(settingMemory*int64(n), memory.Total()/4))
	}
	return nil
}

// freeResponse is the size of a response document that does not count against the memory budget.
const freeResponse = 32 << 10

// HoldResponse takes memory for the response to a read, which a client can leave unread. The
// response to a write is covered by its request: it must not fail once the write is done.
func HoldResponse(r *http.Request, body *front.Body, size int) error {
	defer body.Unreserve()
	if size <= freeResponse || r.Method != http.MethodGet {
		return nil
	}
	return body.Hold(int64(size))
}
