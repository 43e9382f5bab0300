package s3

import (
	"context"
	"encoding/hex"
	"encoding/xml"
	"net/http"
	"strconv"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

type uploadCreated struct {
	XMLName  xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ InitiateMultipartUploadResult"`
	Bucket   string
	Key      string
	UploadID string `xml:"UploadId"`
}

func (c *call) createUpload(ctx context.Context) error {
	draft, err := c.draft()
	if err != nil {
		return err
	}
	draft.UploadACL, _ = c.headerACL() // checkACL has refused it, unless it is ignored
	if draft.If, err = c.replaces(); err != nil {
		return err
	}
	if draft.Checksum, err = readUploadChecksum(c.r.Header); err != nil {
		return err
	}
	key, err := readCustomerKey(c.r.Header, ownKey)
	if err != nil {
		return err
	}
	u, err := c.Objects.CreateUpload(ctx, draft, key)
	if err != nil {
		return err
	}
	c.tellEncryption(ctx, u.Headers, u.DataKey)
	tellChecksum(c.w.Header(), kindOf(draft.Checksum))
	return c.xml(uploadCreated{Bucket: u.Bucket, Key: u.Key, UploadID: u.ID.String()})
}

func (c *call) uploadPart(ctx context.Context) error {
	u, number, err := c.partRef(ctx)
	if err != nil {
		return err
	}
	payload, err := c.payload(metadata.MaxPartSize)
	if err != nil {
		return err
	}
	if payload.Key, err = readCustomerKey(c.r.Header, ownKey); err != nil {
		return err
	}
	part, err := c.Objects.UploadPart(ctx, u, number, payload)
	if err != nil {
		return err
	}
	tellChecksum(c.w.Header(), sumOf(part.Checksum))
	tellKey(c.w.Header(), payload.Key.MD5())
	c.w.Header().Set("ETag", quoted(hexETag(part.ETag)))
	return c.empty(http.StatusOK)
}

// partRef finds the upload and the number of the part that a request uploads.
func (c *call) partRef(ctx context.Context) (u metadata.Upload, number layout.PartNumber, err error) {
	if !c.query.has("uploadId") || !c.query.has("partNumber") {
		return u, 0, object.Refuse(signature.InvalidArgument, "This operation needs both partNumber and uploadId")
	}
	if number, err = parsePartNumber(c.query["partNumber"]); err != nil {
		return u, 0, err
	}
	ref, err := c.uploadRef()
	if err != nil {
		return u, 0, err
	}
	if u, err = c.Registry.UploadOpen(ctx, ref); err != nil {
		return u, 0, err
	}
	if err := c.checkUploadSSE(u.DataKey); err != nil {
		return u, 0, err
	}
	c.tellSSE(ctx, c.w.Header(), sse.Of(u.DataKey))
	return u, number, nil
}

// parsePartNumber parses an S3 part number. An upload may also have a part 0, written through the QingStor API.
func parsePartNumber(s string) (layout.PartNumber, error) {
	n, err := strconv.ParseUint(s, 10, 16)
	if err != nil || n < 1 || n > uint64(layout.MaxPartNumber) {
		return 0, object.Refuse(signature.InvalidArgument, "Part number must be an integer between 1 and %d, inclusive", layout.MaxPartNumber)
	}
	return layout.PartNumber(n), nil
}

// uploadRef names the upload a request is about.
func (c *call) uploadRef() (metadata.UploadRef, error) {
	return object.ParseUploadRef(c.bucket.Name, c.addr.key, c.query["uploadId"])
}

// abortUpload ends an upload, which must be there.
func (c *call) abortUpload(ctx context.Context) error {
	ref, err := c.uploadRef()
	if err != nil {
		return err
	}
	if _, err := c.Registry.Upload(ctx, ref); err != nil {
		return err
	}
	return api.Empty(c.w, http.StatusNoContent, c.Objects.Abort(ctx, ref))
}

// maxCompleteBody holds 10,000 parts with the checksums that clients repeat.
const maxCompleteBody = 4 << 20

type completeRequest struct {
	XMLName xml.Name `xml:"CompleteMultipartUpload"`
	Parts   []struct {
		Number int `xml:"PartNumber"`
		ETag   string
		Others []detail `xml:",any"`
	} `xml:"Part"`
	Others []detail `xml:",any"`
}

type completeResult struct {
	XMLName  xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ CompleteMultipartUploadResult"`
	Location string
	Bucket   string
	Key      string
	ETag     string
	Checksum []element
}

// completeUpload creates an object from its parts. That takes only one registry command, so the connection needs no
// keep-alive, and the status always reflects the result.
func (c *call) completeUpload(ctx context.Context) error {
	ref, err := c.uploadRef()
	if err != nil {
		return err
	}
	if c.requestedSSE().IsKMS() { // some SDKs repeat the headers with which they started the upload
		if u, err := c.Registry.UploadOpen(ctx, ref); err == nil { // Complete reports an error, or recognizes a retry
			if err := c.checkUploadSSE(u.DataKey); err != nil {
				return err
			}
		}
	}
	said, err := takeClaims(c.r.Header)
	if err != nil {
		return err
	}
	text, err := c.text(maxCompleteBody)
	if err != nil {
		return err
	}
	complete := metadata.CompleteUpload{UploadRef: ref}
	if complete.Parts, said.parts, err = parseComplete(text); err != nil {
		return err
	}
	if err := c.compare(ctx, ref, complete.Parts, said); err != nil {
		return err
	}
	if complete.If, err = c.replaces(); err != nil {
		return err
	}
	o, err := c.Objects.Complete(ctx, complete)
	if err != nil {
		return c.nameUploadCondition(ctx, complete, err)
	}
	location := c.TrustedProxies.Scheme(c.r) + "://" + c.r.Host + c.addr.path
	c.tellEncryption(ctx, o.Headers, o.DataKey)
	c.tellExpiration(o)
	c.tellNewVersion(o)
	return c.xml(completeResult{Location: location, Bucket: o.Bucket, Key: o.Key, ETag: quoted(o.ETag), Checksum: sumOfObject(o)})
}

// parseComplete reads the list of parts, and the checksum that it has of each. It is
// never sorted for the client: an order other than ascending says that the client mixed
// something up.
func parseComplete(text []byte) (parts []metadata.CompletePart, sums []metadata.Checksum, err error) {
	const most = int(layout.MaxPartNumber) + 1
	var req completeRequest
	if err := parseXML(text, 6*most, &req); err != nil {
		return nil, nil, err
	}
	if len(req.Parts) == 0 || len(req.Parts) > most {
		return nil, nil, object.Refuse(errMalformedXML, "The request lists %d parts; it must list 1 to %d", len(req.Parts), most)
	}
	if sum, err := claimOf(req.Others); err != nil || hasSum(sum) {
		return nil, nil, object.Refuse(errMalformedXML, "Send the checksum of the object in an x-amz-checksum-* header, not in the body")
	}
	parts, sums = make([]metadata.CompletePart, 0, len(req.Parts)), make([]metadata.Checksum, 0, len(req.Parts))
	before := int(layout.MinPartNumber) - 1
	for _, p := range req.Parts {
		switch {
		case p.Number < int(layout.MinPartNumber) || p.Number > int(layout.MaxPartNumber):
			return nil, nil, metadata.ErrPartNotFound
		case p.Number <= before:
			return nil, nil, errInvalidPartOrder
		}
		before = p.Number
		etag, err := hex.DecodeString(object.Unquote(p.ETag))
		if err != nil || len(etag) != len(metadata.ETag{}) {
			return nil, nil, metadata.ErrPartMismatch
		}
		sum, err := claimOf(p.Others)
		if err != nil {
			return nil, nil, err
		}
		sums = append(sums, sum)
		parts = append(parts, metadata.CompletePart{Number: layout.PartNumber(before), ETag: (*metadata.ETag)(etag)})
	}
	return parts, sums, nil
}

func hexETag(e metadata.ETag) string { return hex.EncodeToString(e[:]) }
