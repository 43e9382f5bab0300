package verify

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/migrate/source"
	"github.com/partstore/partstore/node/transfer/remote"
)

// retryDelay is the unit of the time between attempts to read attributes.
const retryDelay = 100 * time.Millisecond

// errNoAnswer means that the target has failed to describe an object.
var errNoAnswer = errors.New("it does not return the metadata, tags or lock of objects at present")

// compareAttributesOf compares the metadata, tags and locks of the objects that have no difference so far.
func (c *comparison) compareAttributesOf(ctx context.Context, page []*pair) error {
	page = slices.DeleteFunc(slices.Clone(page), func(p *pair) bool {
		return p.ours.DeleteMarker || p.verdict != equal && p.verdict.kind != admin.FoundNotCompared || object.Attributes(p.ours.Headers).Encrypted()
	})
	if err := each(ctx, parallelAttributes, page, c.compareAttributes); err != nil {
		return err
	}
	if len(page) > 1 && !slices.ContainsFunc(page, func(p *pair) bool { return p.described }) {
		return failed(fmt.Errorf("%w. For %.200q: %s", errNoAnswer, page[0].key, page[0].verdict.detail))
	}
	return nil
}

func (c *comparison) compareAttributes(ctx context.Context, p *pair) error {
	v, err := c.readAttributes(ctx, p)
	for try := 1; err != nil && try < readTries && tick.Sleep(ctx, time.Duration(try)*retryDelay) == nil; try++ {
		v, err = c.readAttributes(ctx, p)
	}
	if p.described = err == nil; err != nil {
		if source.Outage(err) {
			return failed(fmt.Errorf("reading the attributes of %.200q: %w", p.key, err))
		}
		if err := c.lookUp(ctx, wantedKey{p.key, unmatched{p.name: {}}}); err != nil { // fail at once if the whole store is down
			return err
		}
		v = unreadable(admin.FoundUnreadableAtTarget, err)
	}
	if p.verdict == equal || v != equal && v.kind != admin.FoundNotCompared {
		p.verdict = v
	}
	return nil
}

// readAttributes makes one attempt. A difference outweighs a missing permission.
func (c *comparison) readAttributes(ctx context.Context, p *pair) (verdict, error) {
	ours := &p.ours.Object
	wanted, _ := c.copyEncryption(p)
	if listed := p.theirs.digest; listed != nil {
		if !listed.MatchesState(ours) {
			return verdict{admin.FoundAttributesDiffer, "the tags, ACL or lock are different"}, nil
		}
		if wanted.IsKMS() && !listed.HasKMS(wanted) {
			return verdict{admin.FoundAttributesDiffer, fmt.Sprintf("the target does not encrypt it with the KMS key %q and the same context", wanted.KeyName())}, nil
		}
		if listed.KeyUnusable() {
			return notCompared("its KMS key is disabled or unavailable at the target"), nil
		}
		return equal, nil
	}
	h, err := c.headers(ctx, p)
	switch {
	case needsCustomerKey(err):
		return notCompared("the target encrypts it with SSE-C"), nil
	case remote.AboutKMSKey(err):
		return keyUnusable(false, err), nil
	case denied(err):
		return notCompared("to compare its metadata, the target's key needs " + c.action("s3:GetObject", "s3:GetObjectVersion")), nil
	case err != nil:
		return equal, err
	}
	found := differentNames("metadata", ourMetadata(ours), theirMetadata(h))
	if wanted.IsKMS() && !sse.ReportsKMS(h) { // stores rewrite key IDs, so those are not compared
		found = append(found, "it uses SSE-KMS only here")
	}
	var needed []string

	switch tags, err := c.Reader.Tags(ctx, *ours, h); {
	case err == nil:
		found = append(found, differentNames("tag", ours.Tags, tags)...)
	case !denied(err):
		return equal, err
	case len(ours.Tags) > 0 || !c.Destination: // otherwise the copy cannot lack any
		needed = append(needed, c.action("s3:GetObjectTagging", "s3:GetObjectVersionTagging"))
	}

	now := c.Objects.Now()
	if inForce(ours.Lock, now) != (metadata.Lock{}) || hasLockHeaders(h) || c.locking && !c.Destination {
		switch lock, err := c.Reader.Lock(ctx, *ours, h); {
		case err == nil:
			found = append(found, differentLocks(ours.Lock, lock, now, c.Destination)...)
		case !denied(err):
			return equal, err
		default:
			needed = append(needed, "s3:GetObjectRetention", "s3:GetObjectLegalHold")
		}
	}

	switch {
	case len(found) > 0:
		return verdict{admin.FoundAttributesDiffer, strings.Join(found, "; ")}, nil
	case len(needed) > 0:
		return notCompared("to compare its tags and lock, the target's key needs " + strings.Join(needed, ", ")), nil
	case sse.ReportsKMS(h) && !p.read:
		return c.tryKey(ctx, p)
	}
	return equal, nil
}

// tryKey downloads one byte of an SSE-KMS object, because HEAD succeeds without its key.
func (c *comparison) tryKey(ctx context.Context, p *pair) (verdict, error) {
	r := request(p)
	if p.ours.Size > 0 {
		r.Header.Set("Range", "bytes=0-0")
	}
	resp, err := c.Target.Do(ctx, r)
	switch {
	case remote.AboutKMSKey(err), denied(err):
		return keyUnusable(false, err), nil
	case err != nil:
		return equal, err
	}
	return equal, resp.Body.Close()
}

// action returns the permission that a request about an entry needs.
func (c *comparison) action(current, version string) string {
	if c.Versions {
		return version
	}
	return current
}

// headers falls back to GET, because the response to HEAD has no error code, and because some stores
// ignore its version ID.
func (c *comparison) headers(ctx context.Context, p *pair) (http.Header, error) {
	r := request(p)
	r.Method, r.Unpaced = http.MethodHead, true
	resp, err := c.Target.Do(ctx, r)
	if err == nil {
		defer resp.Body.Close()
		if id := resp.Header.Get("X-Amz-Version-Id"); resp.Header.Get("ETag") != "" && (p.version == "" || id == "" || id == string(p.version)) {
			return resp.Header, nil
		}
	}
	r.Method = http.MethodGet
	whole, err := c.Target.Do(ctx, r)
	if err != nil {
		return nil, err
	}
	defer whole.Body.Close()
	if whole.Header.Get("ETag") == "" && p.theirs.etag != "" {
		return nil, fmt.Errorf("%w: it has no ETag", remote.ErrNotS3)
	}
	return whole.Header, nil
}
