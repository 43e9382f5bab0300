package s3

import (
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// This file tells policy conditions what a request does. It uses the parsers of the operations
// and ignores their errors: an invalid value is absent, and the operation then refuses it.

// Value implements policy.Values. The operation is parsed only if a condition asks.
func (c *call) Value(key policy.Key) (value string, ok bool, err error) {
	if err := c.loadOperation(); err != nil {
		return "", false, err
	}
	return c.operation.Value(key)
}

// RequestTags implements policy.Values.
func (c *call) RequestTags() (metadata.Tags, error) {
	if c.route.op == "PutObjectTagging" {
		tags, _ := c.sentTags()
		return tags, nil
	}
	if err := c.loadOperation(); err != nil {
		return nil, err
	}
	return c.operation.Tags, nil
}

func (c *call) loadOperation() (err error) {
	if c.operation == nil {
		c.operation, err = c.parseOperation()
	}
	return err
}

// parseOperation returns the values of the request on its own bucket or key.
func (c *call) parseOperation() (*api.Operation, error) {
	op, h := c.newOperation(), c.r.Header
	if c.describesObject() {
		c.describeWrite(op)
	}
	op.Set(policy.KeyVersionID, string(c.version()))
	if slices.Contains(heeded[c.route.op], ifNoneMatch) {
		condition, _ := c.replaces()
		op.SetCondition(condition)
	}
	if c.route.header == copySource {
		if source, err := parseSource(h.Get(copySource)); err == nil {
			op.SetSource(source)
		}
	}
	switch c.route.op {
	case "ListObjects", "ListObjectsV2", "ListObjectVersions":
		c.describeListing(op, "max-keys")
	case "ListMultipartUploads":
		c.describeListing(op, "max-uploads")
	case "ListenBucketNotification", "ListenNotification":
		fixed, _, _ := strings.Cut(c.query["prefix"], "*") // a wildcard must not reach keys that a condition excludes
		op.Set(policy.KeyPrefix, fixed)
	case "CopyObject":
		op.SetDirective(h.Get("X-Amz-Metadata-Directive"))
	case "UploadPart", "UploadPartCopy", "CompleteMultipartUpload":
		op.SetCreates(c.route.action == policy.CompleteUpload)
		if err := op.InheritUpload(c.r.Context(), c.Objects, c.target(), c.query["uploadId"]); err != nil {
			return nil, err
		}
	case "DeleteObject":
		op.Set(policy.KeyIfMatch, object.Unquote(meantBy(h).etag))
	case "PutObjectRetention", "PutObjectLegalHold":
		lock, _ := c.bodyLock()
		op.SetLock(lock, c.Now())
	case "PutObjectAcl", "PutBucketAcl":
		c.describeACL(op)
	case "CreateBucket":
		c.describeACL(op)
		op.Set(policy.KeyObjectOwnership, string(c.newOwnership()))
	}
	return op, nil
}

func (c *call) describeWrite(op *api.Operation) {
	op.Tags = c.headerTags()
	op.SetCreates(c.route.action != policy.CreateUpload)
	c.describeACL(op)
	lock, _ := readLock(c.r.Header)
	op.SetLock(lock, c.Now())
	class, _ := readStorageClass(c.r.Header)
	op.Set(policy.KeyStorageClass, class)
	op.Set(policy.KeyWebsiteRedirect, c.r.Header.Get(object.WebsiteRedirect))
	op.SetSSE(c.requestedSSE()) // checkEncryption refuses invalid values
	if key, _ := readCustomerKey(c.r.Header, ownKey); key != nil {
		op.Set(policy.KeySSECustomerAlgorithm, object.KeyAlgorithm)
	}
}

func (c *call) describeACL(op *api.Operation) {
	canned, _ := c.requestedACL()
	op.Set(policy.KeyACL, canned)
	op.Set(policy.KeyGrantFullControl, c.r.Header.Get(grantFullControl))
	if c.r.Header[grantRead] != nil && canned == publicRead {
		op.Set(policy.KeyGrantRead, `uri="`+allUsers+`"`)
	} else if c.ignoresACL() { // otherwise other grants are refused
		op.Set(policy.KeyGrantRead, c.r.Header.Get(grantRead))
	}
}

func (c *call) describeListing(op *api.Operation, limitParameter string) {
	op.SetListing(func(name string) (string, bool) { return c.query[name], c.query.has(name) })
	if limit, err := c.query.number(limitParameter, -1, maxPage); err == nil && limit >= 0 {
		op.Set(policy.KeyMaxKeys, strconv.Itoa(limit))
	}
}

// headerTags are the tags that the headers of a write give its object.
func (c *call) headerTags() metadata.Tags {
	h := c.r.Header
	if h.Get("X-Amz-Tagging") == "" || c.route.header == copySource && h.Get("X-Amz-Tagging-Directive") != "REPLACE" {
		return nil
	}
	tags, _ := readTags(h)
	return tags
}

// sentTags reads the tags that the body has, once.
func (c *call) sentTags() (metadata.Tags, error) {
	if c.tags == nil {
		text, err := c.text(maxSettingBody)
		if err == nil {
			c.tags, err = readTagSet(text)
		}
		if err != nil {
			c.tags, c.badTags = metadata.Tags{}, err
		}
	}
	return c.tags, c.badTags
}

// newOperation returns the values that hold for every check of the request: how it is sent and signed.
func (c *call) newOperation() *api.Operation {
	op := api.NewOperation(c.r)
	op.Set(policy.KeyRequestedRegion, c.Region)
	op.Set(policy.KeySignatureVersion, c.signing.version)
	op.Set(policy.KeyAuthType, c.signing.authType)
	if at, err := time.Parse("20060102T150405Z", c.signing.date); err == nil {
		op.Set(policy.KeySignatureAge, strconv.FormatInt(max(0, c.Now().Sub(at).Milliseconds()), 10))
	}
	op.Set(policy.KeyContentSHA256, c.payloadHash())
	return op
}

// payloadHash is x-amz-content-sha256 as it is verified; "" if the signature covers a hash that
// the request does not state.
func (c *call) payloadHash() string {
	switch form := c.body.form; {
	case c.body.pending != nil:
		return ""
	case form.SHA256 != nil:
		return hex.EncodeToString(form.SHA256[:])
	case !form.Chunked:
		return signature.UnsignedPayload
	case form.Chain == nil:
		return signature.UnsignedChunksTrailer
	case form.Trailer:
		return signature.SignedChunksTrailer
	}
	return signature.SignedChunks
}

// signing is how a request is signed, in the words of policy conditions.
type signing struct {
	version, authType string
	date              string // X-Amz-Date of a version 4 signature
}

func newSigning(version2 bool, authType, date string) signing {
	if version2 {
		return signing{"AWS", authType, ""}
	}
	return signing{"AWS4-HMAC-SHA256", authType, date}
}

// requestSigning is how a request is signed in its header or its URL.
func (c *call) requestSigning() signing {
	if authorization := c.r.Header.Get("Authorization"); authorization != "" {
		return newSigning(strings.HasPrefix(authorization, "AWS "), "REST-HEADER", c.r.Header.Get("X-Amz-Date"))
	}
	return newSigning(!c.query.has("X-Amz-Signature"), "REST-QUERY-STRING", c.query["X-Amz-Date"])
}
