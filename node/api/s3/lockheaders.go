package s3

import (
	"context"
	"net/http"
	"strings"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

const (
	lockPrefix      = "X-Amz-Object-Lock-"
	lockModeHeader  = lockPrefix + "Mode"
	lockUntilHeader = lockPrefix + "Retain-Until-Date"
	legalHoldHeader = lockPrefix + "Legal-Hold"

	lockBucketHeader = "X-Amz-Bucket-Object-Lock-Enabled"
	bypassHeader     = "X-Amz-Bypass-Governance-Retention"
)

// firstValue is Header.Get for a name in canonical form, which is faster. Every request asks
// for the headers of this file.
func firstValue(h http.Header, name string) string {
	if values := h[name]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// readFlag reads a header that is true or false, in any letter case. An absent one is false.
func readFlag(h http.Header, name string) (bool, error) {
	switch value := firstValue(h, name); {
	case value == "" || strings.EqualFold(value, "false"):
		return false, nil
	case strings.EqualFold(value, "true"):
		return true, nil
	}
	return false, object.Refuse(signature.InvalidArgument, "The header %s must be true or false", strings.ToLower(name))
}

// readLock returns the lock that headers ask for on a new version.
func readLock(h http.Header) (l metadata.Lock, err error) {
	l.Retention, err = parseRetention(firstValue(h, lockModeHeader), firstValue(h, lockUntilHeader), signature.InvalidArgument)
	if status := firstValue(h, legalHoldHeader); status != "" && err == nil {
		l.Hold, err = parseLegalHold(status, signature.InvalidArgument)
	}
	return l, err
}

// checkLockHeaders refuses object lock headers that would not be applied, so that no client
// believes in a lock that does not exist. It also checks the permission to set a lock.
func (c *call) checkLockHeaders(ctx context.Context) error {
	h := c.r.Header
	for name := range h {
		if strings.HasPrefix(name, lockPrefix) && name != lockModeHeader && name != lockUntilHeader && name != legalHoldHeader {
			return object.Refuse(signature.NotImplemented, "The header %.100s is not supported", strings.ToLower(name))
		}
	}
	if _, err := readFlag(h, bypassHeader); err != nil {
		return err
	}
	switch enable, err := readFlag(h, lockBucketHeader); {
	case err != nil:
		return err
	case enable && c.route.action != policy.CreateBucket:
		return object.Refuse(signature.InvalidRequest, "Only CreateBucket accepts %s. Use PutObjectLockConfiguration on an existing bucket.", strings.ToLower(lockBucketHeader))
	}
	switch lock, err := readLock(h); {
	case err != nil || lock == metadata.Lock{}:
		return err
	case c.describesObject():
		return api.Checker(c.check).Lock(c, lock, c.bucket, c.addr.key)
	case c.route.action == policy.UploadPart || c.route.action == policy.CompleteUpload:
		return c.checkRepeatedLock(ctx, lock)
	}
	return object.Refuse(signature.InvalidRequest, "%s does not accept x-amz-object-lock-* headers", c.route.op)
}

// checkRepeatedLock accepts lock headers on a part or on Complete if the upload has that lock.
// Some clients send the same headers with every request of an upload.
func (c *call) checkRepeatedLock(ctx context.Context, l metadata.Lock) error {
	ref, err := c.uploadRef()
	if err != nil {
		return err
	}
	u, err := c.Registry.UploadOpen(ctx, ref)
	if err != nil {
		return unlessEnded(err)
	}
	if l.Mode != 0 && (l.Mode != u.Lock.Mode || !l.Until.Equal(u.Lock.Until)) || l.Hold != 0 && l.Hold != u.Lock.Hold {
		return object.Refuse(signature.InvalidRequest, "The object lock headers differ from those of CreateMultipartUpload, which sets the lock of an upload")
	}
	return nil
}

// bypasses reports whether the request asks to override governance retention, and may. Without
// the permission it still succeeds on a version that has no such retention.
func (c *call) bypasses() bool {
	asked, _ := readFlag(c.r.Header, bypassHeader) // checkLockHeaders has validated it
	return asked && c.may(object.BypassNeed)
}

// tellLock reports the parts of a lock that the caller may read.
func (c *call) tellLock(l metadata.Lock) {
	h := c.w.Header()
	if l.Mode != 0 && c.may(object.ReadRetentionNeed) {
		h.Set(lockModeHeader, lockModes[l.Mode])
		h.Set(lockUntilHeader, xmlTime(l.Until))
	}
	if l.Hold != 0 && c.may(object.ReadLegalHoldNeed) {
		h.Set(legalHoldHeader, legalHolds[l.Hold])
	}
}
