package verify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/remote"
)

const (
	blockSize = 256 << 10
	// readTries allows for a dropped connection, and for a part that is re-encoded while it is read.
	readTries = 3
)

// unreadable reports whether a read has failed in a way that an outage could explain.
func (v verdict) unreadable() bool {
	if v == lostAtTarget {
		return false
	}
	return v.kind == admin.FoundUnreadableHere || v.kind == admin.FoundUnreadableAtTarget
}

// compareData reads an object on both sides.
func (c *comparison) compareData(ctx context.Context, p *pair) (v verdict, err error) {
	for range readTries {
		if v, err = c.readBoth(ctx, p); err != nil || !v.unreadable() {
			p.read = v == equal
			return v, err
		}
		if v.kind == admin.FoundUnreadableAtTarget { // fail at once if the whole store is down
			if err := c.lookUp(ctx, wantedKey{p.key, unmatched{p.name: {}}}); err != nil {
				return v, err
			}
		}
	}
	return v, ctx.Err()
}

// ruleOutOutage returns an error if the unreadable objects of a page are not to blame. A store may
// list its objects while it serves none.
func (c *comparison) ruleOutOutage(ctx context.Context, page []*pair) error {
	var failures []*pair
	for _, p := range page {
		if p.verdict.unreadable() {
			failures = append(failures, p)
		} else if p.read && p.ours.Size > 0 && (c.intact == nil || p.ours.Size < c.intact.ours.Size) {
			c.intact = p
		}
	}
	if len(failures) == 0 || len(failures) == 1 && c.intact == nil {
		return nil
	}
	failure := *failures[0]
	if c.intact != nil {
		failure = *c.intact
		var err error
		if failure.verdict, err = c.compareData(ctx, &failure); err != nil || !failure.verdict.unreadable() {
			return err
		}
	}
	if failure.verdict.kind == admin.FoundUnreadableHere {
		return fmt.Errorf("%w: this cluster serves no data of the bucket at present; see \"partctl health\". Reading %.200q failed: %s",
			admin.ErrUnavailable, failure.key, failure.verdict.detail)
	}
	return failed(fmt.Errorf("it serves no data at present. Reading %.200q failed: %s", failure.key, failure.verdict.detail))
}

// readBoth makes one attempt.
func (c *comparison) readBoth(ctx context.Context, p *pair) (verdict, error) {
	o, parts, err := c.Registry.VersionParts(ctx, c.Bucket.Name, p.key, p.ours.Version())
	if object.IsAbsent(err) || err == nil && (o.DeleteMarker || o.Stub != metadata.NoStub || o.ETag != p.ours.ETag || o.Size != p.ours.Size) {
		return verdict{admin.FoundChanged, "it was replaced or deleted here during the comparison"}, nil
	}
	if err != nil {
		return equal, err
	}
	theirs, err := c.Target.Do(ctx, request(p))
	if err != nil {
		return c.refused(p, err)
	}
	defer theirs.Body.Close()
	if !c.Request.Bytes && sse.ReportsKMS(theirs.Header) {
		return incomparable(p, "the target encrypts it with SSE-KMS"), nil // so all ETags there differ
	}
	reader, err := c.Objects.OpenParts(o, parts)
	if err != nil {
		return unreadable(admin.FoundUnreadableHere, err), nil
	}
	ours, err := reader.Range(ctx, 0, o.Size)
	if errors.Is(err, object.ErrAwaitsData) {
		return equal, fmt.Errorf("%w: the data of %.200q has not been restored yet; finish partctl backup repair first", admin.ErrRefused, p.key)
	}
	if err != nil {
		return unreadable(admin.FoundUnreadableHere, err), nil
	}
	defer ours.Close()
	return c.compareStreams(ours, theirs.Body, o.Size), nil
}

// request asks for an object as it is stored. Some stores decompress gzip objects unless the client
// accepts gzip, and some proxies compress other objects if it does.
func request(p *pair) remote.Request {
	r := remote.Request{Method: http.MethodGet, Key: p.key, Header: http.Header{"Accept-Encoding": {"identity"}}}
	if strings.Contains(strings.ToLower(p.ours.Headers["content-encoding"]), "gzip") {
		r.Header.Set("Accept-Encoding", "gzip")
	}
	if p.version != "" {
		r.Query = url.Values{"versionId": {string(p.version)}}
	}
	return r
}

// refused interprets a failed GET. It returns an error unless the failure may be about this object alone.
func (c *comparison) refused(p *pair, err error) (verdict, error) {
	switch status, code := remote.Status(err), remote.Code(err); {
	case needsCustomerKey(err):
		return notCompared("the target encrypts it with SSE-C"), nil
	case remote.AboutKMSKey(err):
		return keyUnusable(false, err), nil
	case denied(err) && !c.Request.Bytes:
		return incomparable(p, "the target's key may not read it"), nil
	case denied(err) && c.Versions:
		return equal, needs(err, "s3:GetObject and s3:GetObjectVersion to compare bytes")
	case denied(err):
		return equal, needs(err, "s3:GetObject to compare bytes")
	case status == 0, code != "" && status >= http.StatusInternalServerError, code == "NoSuchKey", code == "NoSuchVersion", code == "InvalidObjectState":
		return unreadable(admin.FoundUnreadableAtTarget, err), nil
	}
	return equal, failed(fmt.Errorf("reading %.200q: %w", p.key, err))
}

// needsCustomerKey recognizes the refusal to read an SSE-C object, which has no code of its own.
func needsCustomerKey(err error) bool {
	e, ok := errors.AsType[*remote.Error](err)
	return ok && e.Status < http.StatusInternalServerError && (strings.Contains(e.Message, "SSE-C") || strings.Contains(e.Message, "form of Server Side Encryption"))
}

func unreadable(kind string, err error) verdict {
	if kms.Unusable(err) { // the key was disabled during the read
		return keyUnusable(true, err)
	}
	return verdict{kind, fmt.Sprintf("%.300s", err)}
}

// compareStreams expects size bytes from both.
func (c *comparison) compareStreams(ours, theirs io.Reader, size int64) verdict {
	a, b := make([]byte, min(size, blockSize)), make([]byte, min(size, blockSize))
	for offset := int64(0); offset < size; offset += blockSize {
		n := min(size-offset, blockSize)
		if _, err := io.ReadFull(ours, a[:n]); err != nil {
			return unreadable(admin.FoundUnreadableHere, err)
		}
		if got, err := io.ReadFull(theirs, b[:n]); err != nil {
			return unreadable(admin.FoundUnreadableAtTarget, fmt.Errorf("the response ended after %d of %d bytes: %w", offset+int64(got), size, err))
		}
		c.advance(func(p *admin.VerifyProgress) { p.BytesRead += n })
		if !bytes.Equal(a[:n], b[:n]) {
			i := 0
			for a[i] == b[i] {
				i++
			}
			return differs("the data differs at byte %d", offset+int64(i))
		}
	}
	switch n, err := io.ReadFull(theirs, make([]byte, 1)); {
	case n > 0:
		return differs("the target sends more than the %d bytes that it lists", size)
	case err != io.EOF:
		return unreadable(admin.FoundUnreadableAtTarget, err)
	}
	return equal
}
