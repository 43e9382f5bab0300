package verify

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/remote"
)

// verdict is the kind and the detail of a finding.
type verdict struct{ kind, detail string }

// equal is no finding.
var equal verdict

// lostAtTarget is for a copy that the target itself reports as permanently unreadable.
var lostAtTarget = verdict{admin.FoundUnreadableAtTarget, "the target has lost its data or its KMS key; replicate it again"}

func differs(format string, args ...any) verdict {
	return verdict{admin.FoundContentDiffers, fmt.Sprintf(format, args...)}
}

func notCompared(why string) verdict { return verdict{admin.FoundNotCompared, why} }

func missing(kind string, marker bool) verdict {
	if marker {
		return verdict{kind, "a delete marker"}
	}
	return verdict{kind: kind}
}

// comparePair sets the verdict of a pair.
func (c *comparison) comparePair(ctx context.Context, p *pair) (err error) {
	defer c.advance(func(p *admin.VerifyProgress) { p.Here++ })
	if p.verdict = compareListed(p); p.verdict != equal || p.ours.DeleteMarker {
		if _, skipped := c.copyEncryption(p); skipped && p.verdict.kind == admin.FoundMissingAtTarget {
			p.verdict.detail = "it uses SSE-KMS, and its replication rule has SseKmsEncryptedObjects disabled"
		}
		return nil
	}
	if err := c.Objects.CheckKMSKey(ctx, &p.ours.Object); kms.Unusable(err) {
		p.verdict = keyUnusable(true, err)
		return nil
	} else if err != nil {
		return err
	}
	sameETag := p.theirs.digest != nil || p.ours.Size == 0 || p.ours.ETag != "" && strings.EqualFold(p.ours.ETag, p.theirs.etag)
	switch {
	case object.Attributes(p.ours.Headers).Encrypted():
		p.verdict = notCompared("it is encrypted with SSE-C")
	case c.Request.Bytes:
		p.verdict, err = c.compareData(ctx, p)
	case sameETag:
	case c.Versions && (c.replica || p.version != metadata.NullVersion): // a copy that keeps the ID keeps the ETag
		p.verdict = differs("%s", bothETags(p))
	case sameLayout(p.ours.ETag, p.theirs.etag):
		// The data is very likely different, but some stores have ETags that only look like an MD5.
		p.verdict, err = c.compareData(ctx, p)
	default:
		p.verdict = incomparable(p, "they are computed in different ways")
	}
	return err
}

// copyEncryption returns the encryption that replication gives the copy of a version, and whether it leaves the
// version out. The result is zero unless the bucket replicates to the target.
func (c *comparison) copyEncryption(p *pair) (m sse.Mode, skipped bool) {
	if c.CopyEncryption == nil {
		return m, false
	}
	return c.CopyEncryption(&p.ours.Object)
}

func keyUnusable(here bool, err error) verdict {
	if remote.KMSKeyLost(err) {
		return lostAtTarget
	}
	return notCompared(fmt.Sprintf("its KMS key cannot be used %s: %.300s", side(here), err))
}

// compareListed compares everything that the listings have, except for the ETags.
func compareListed(p *pair) verdict {
	ours, theirs := &p.ours, p.theirs
	switch {
	case ours.Stub != metadata.NoStub:
		return verdict{admin.FoundNotCopied, "the migration has not copied its data yet"}
	case theirs == nil:
		return missing(admin.FoundMissingAtTarget, ours.DeleteMarker)
	case theirs.digest != nil:
		if theirs.digest.Damaged() {
			return lostAtTarget
		}
		if !theirs.digest.Matches(&ours.Object) {
			return differs("the size, ETag, time or metadata is different")
		}
	case ours.DeleteMarker != theirs.marker:
		return differs("it is a delete marker only %s", side(ours.DeleteMarker))
	case !ours.DeleteMarker && ours.Size != theirs.size:
		return differs("%d bytes here, %d at the target", ours.Size, theirs.size)
	}
	if ours.Latest != theirs.latest {
		return verdict{admin.FoundCurrentDiffers, "it is the current version only " + side(ours.Latest)}
	}
	return equal
}

func side(here bool) string {
	if here {
		return "here"
	}
	return "at the target"
}

var md5ETag = regexp.MustCompile(`^[0-9a-fA-F]{32}(-[0-9]+)?$`)

// sameLayout reports whether both ETags look like the MD5 of the same number of parts.
func sameLayout(a, b string) bool {
	return md5ETag.MatchString(a) && md5ETag.MatchString(b) && a[32:] == b[32:]
}

func bothETags(p *pair) string {
	return fmt.Sprintf("ETag %.80q here, %.80q at the target", p.ours.ETag, p.theirs.etag)
}

func incomparable(p *pair, why string) verdict { return notCompared(bothETags(p) + "; " + why) }
