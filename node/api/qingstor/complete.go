package qingstor

import (
	"context"
	"encoding/hex"
	"strings"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// maxCompleteBody holds 10,001 parts with every field that clients echo, four
// times over.
const maxCompleteBody = 8 << 20

// maxGivenETag bounds the ETag a client may give to an object.
const maxGivenETag = 255

type completeRequest struct {
	Parts []struct {
		Number *int    `json:"part_number"`
		ETag   *string `json:"etag"`
	} `json:"object_parts"`
}

func (c *call) completeUpload(ctx context.Context) error {
	ref, err := c.uploadRef()
	if err != nil {
		return err
	}
	complete := metadata.CompleteUpload{UploadRef: ref, Headers: metadata.Headers{}, If: writeCondition(c.r.Header)}
	if err := c.checkUploadKey(ctx, ref); err != nil {
		return err
	}
	if complete.ETag, err = givenETag(c.r.Header.Get("ETag")); err != nil {
		return err
	}
	if err := keep(object.Attributes(complete.Headers), "content-disposition", c.r.Header); err != nil {
		return err
	}
	text, err := c.document(maxCompleteBody)
	if err != nil {
		return err
	}
	if complete.Parts, err = parseComplete(text); err != nil {
		return err
	}
	return c.created(c.Objects.Complete(ctx, complete))
}

// parseComplete reads the list of parts. It is never sorted for the client: an
// order other than ascending says that the client mixed something up.
func parseComplete(text []byte) ([]metadata.CompletePart, error) {
	if longestList(text) > int(layout.MaxPartNumber)+1 {
		return nil, object.Refuse(errInvalidRequest, "object_parts lists more parts than an upload can have")
	}
	var req completeRequest
	if err := parseJSON(text, &req); err != nil {
		return nil, err
	}
	if len(req.Parts) == 0 {
		return nil, object.Refuse(errInvalidRequest, "object_parts is missing or empty")
	}
	parts := make([]metadata.CompletePart, 0, len(req.Parts))
	before := -1
	for _, p := range req.Parts {
		switch {
		case p.Number == nil:
			return nil, object.Refuse(errInvalidRequest, "A part has no part_number")
		case *p.Number < int(layout.MinPartNumber) || *p.Number > int(layout.MaxPartNumber):
			return nil, object.Refuse(errInvalidRequest, "The part_number %d is out of range", *p.Number)
		case *p.Number <= before:
			return nil, object.Refuse(errInvalidRequest, "The part_number %d is out of order; list parts in ascending order", *p.Number)
		}
		before = *p.Number
		etag, err := partETag(p.ETag)
		if err != nil {
			return nil, err
		}
		parts = append(parts, metadata.CompletePart{Number: layout.PartNumber(before), ETag: etag})
	}
	return parts, nil
}

// partETag parses the ETag of a listed part. An empty or null ETag is absent, and one that is not an MD5 matches no
// part.
func partETag(s *string) (*metadata.ETag, error) {
	if s == nil || *s == "" {
		return nil, nil
	}
	b, err := hex.DecodeString(object.Unquote(*s))
	if err != nil || len(b) != len(metadata.ETag{}) {
		return nil, metadata.ErrPartMismatch
	}
	return (*metadata.ETag)(b), nil
}

// givenETag reads the ETag header, with or without quotes. It is kept, not
// verified; but it must come back as one entity tag.
func givenETag(s string) (string, error) {
	etag := object.Unquote(s)
	bad := strings.IndexFunc(etag, func(r rune) bool { return r <= ' ' || r > '~' || r == '"' })
	if bad >= 0 || len(etag) > maxGivenETag {
		return "", object.Refuse(object.ErrInvalid, "The ETag header must be an entity tag of at most %d bytes", maxGivenETag)
	}
	return etag, nil
}
