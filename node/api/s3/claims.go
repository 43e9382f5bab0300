package s3

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// maxReadBack limits the size of an upload that is read to verify a checksum at completion,
// because the client waits for the response.
const maxReadBack = 5 << 30

// claims are the values that a client declares for the object when it completes an upload.
type claims struct {
	sum   metadata.Checksum   // of the object
	count string              // suffix of a composite checksum, such as "-3"
	kind  string              // of that checksum
	size  string              // of the object
	parts []metadata.Checksum // one of each part
}

// takeClaims takes the claims out of the headers: a checksum there is not that of the body.
func takeClaims(h http.Header) (said claims, err error) {
	own := http.Header{}
	for name, values := range h {
		if !isChecksum(name) {
			continue
		}
		own[name] = slices.Clone(values)
		if at := strings.IndexByte(values[0], '-'); at >= 0 {
			own[name][0], said.count = values[0][:at], values[0][at:]
		}
		delete(h, name)
	}
	said.kind, said.size = h.Get(checksumPrefix+"Type"), h.Get("X-Amz-Mp-Object-Size")
	if said.kind != "" && said.kind != composite && said.kind != fullObject {
		return said, object.Refuse(signature.InvalidRequest, "Value for x-amz-checksum-type header is invalid.")
	}
	name, algorithm, err := readChecksum(own, signature.Body{})
	if err == nil && name != "" {
		said.sum.Algorithm = algorithm
		said.sum.Sum, _ = algorithm.Decode(own.Get(name))
	}
	return said, err
}

// claimOf reads the checksum that a document has beside the ETag of a part.
func claimOf(others []detail) (said metadata.Checksum, err error) {
	for _, e := range others {
		name, isSum := strings.CutPrefix(e.XMLName.Local, "Checksum")
		value := strings.TrimSpace(e.Value)
		if !isSum || value == "" || name == "Type" || name == "Algorithm" {
			continue
		}
		algorithm, ok := checksum.Parse(name)
		switch {
		case !ok:
			return said, object.Refuse(signature.InvalidRequest, "The checksum algorithm %.40s is not supported", name)
		case hasSum(said):
			return said, object.Refuse(signature.InvalidRequest, "A part can have only one checksum")
		}
		said.Algorithm = algorithm
		if said.Sum, ok = algorithm.Decode(value); !ok {
			return said, metadata.ErrPartMismatch
		}
	}
	return said, nil
}

// compare checks the claims against the parts of the new object. Each part is identified by its ETag, so the registry
// either uses the same data or refuses the request.
func (c *call) compare(ctx context.Context, ref metadata.UploadRef, wanted []metadata.CompletePart, said claims) error {
	if !hasSum(said.sum) && said.kind == "" && said.size == "" && !slices.ContainsFunc(said.parts, hasSum) {
		return nil
	}
	o, parts, err := c.claimed(ctx, ref, wanted)
	if err != nil {
		return unlessEnded(err)
	}
	if want := o.Checksum; hasSum(want) && (said.kind != "" && said.kind != typeOf(want) || hasSum(said.sum) && said.sum.Algorithm != want.Algorithm) {
		return object.Refuse(signature.InvalidRequest, "The upload was created with a %s checksum of the type %s", want.Algorithm, typeOf(want))
	}
	if said.size != "" && said.size != strconv.FormatInt(o.Size, 10) {
		return object.Refuse(signature.InvalidRequest, "The parts have %d bytes, and x-amz-mp-object-size is %s", o.Size, said.size)
	}
	open := sync.OnceValues(func() (*object.Reader, error) { return c.readBack(o, parts) })
	var sums []checksum.Part
	for i, p := range parts {
		if claim := said.parts[i]; hasSum(claim) {
			if p.Checksum, err = partChecksum(ctx, open, i+1, p.Checksum, claim.Algorithm); err != nil {
				return err
			}
			if !bytes.Equal(claim.Sum, p.Checksum.Sum) {
				return object.Refuse(metadata.ErrPartMismatch, "The checksum of part %d does not match the uploaded part.", p.Number)
			}
		}
		if hasSum(said.sum) {
			if p.Checksum, err = partChecksum(ctx, open, i+1, p.Checksum, said.sum.Algorithm); err != nil {
				return err
			}
			sums = append(sums, checksum.Part{Sum: p.Checksum.Sum, Size: p.Size})
		}
	}
	if hasSum(said.sum) && !said.sumIs(o.Checksum, sums) {
		return object.ErrBadDigest
	}
	return nil
}

// claimed returns the object that a completion would create, and its parts. If the request
// is a retry, the object exists already.
func (c *call) claimed(ctx context.Context, ref metadata.UploadRef, wanted []metadata.CompletePart) (metadata.Object, []metadata.Part, error) {
	var u metadata.Upload
	page, err := c.Registry.Parts(ctx, ref, int(layout.MinPartNumber)-1, int(layout.MaxPartNumber)+1)
	if err == nil { // after the parts, because copying one may have given the upload its key
		u, err = c.Registry.UploadOpen(ctx, ref)
	}
	o := metadata.Object{ID: ref.ID, Headers: u.Headers, Optional: u.Optional}
	if errors.Is(err, metadata.ErrUploadNotFound) {
		o, page.Parts, err = c.Objects.StatParts(ctx, c.target())
		if errors.Is(err, metadata.ErrObjectNotFound) || err == nil && o.ID != ref.ID {
			err = metadata.ErrUploadNotFound
		}
	}
	if err != nil {
		return o, nil, err
	}
	o.Size = 0
	parts := make([]metadata.Part, len(wanted))
	for i, want := range wanted {
		at, found := slices.BinarySearchFunc(page.Parts, want.Number, func(p metadata.Part, n layout.PartNumber) int { return cmp.Compare(p.Number, n) })
		if !found {
			return o, nil, metadata.ErrPartNotFound
		}
		if parts[i] = page.Parts[at]; parts[i].ETag != *want.ETag {
			return o, nil, metadata.ErrPartMismatch
		}
		o.Size += parts[i].Size
	}
	return o, parts, nil
}

// readBack opens the parts of an upload to compute checksums that are not stored.
func (c *call) readBack(o metadata.Object, parts []metadata.Part) (*object.Reader, error) {
	if o.Size > maxReadBack {
		return nil, object.Refuse(signature.InvalidRequest,
			"The checksum cannot be verified: the upload is larger than 5 GiB and its parts have no checksum of that algorithm. Set x-amz-checksum-algorithm when you create the upload, or complete it without the checksum.")
	}
	reader, err := c.Objects.OpenParts(o, parts)
	if err != nil {
		return nil, err
	}
	return reader, c.unlock(reader, ownKey)
}

// partChecksum returns the checksum of the nth part: the stored one if it has the algorithm,
// otherwise one computed from the data.
func partChecksum(ctx context.Context, open func() (*object.Reader, error), n int, stored metadata.Checksum, by checksum.Algorithm) (metadata.Checksum, error) {
	if stored.Algorithm == by {
		return stored, nil
	}
	reader, err := open()
	if err != nil {
		return stored, err
	}
	span, _ := reader.Part(n)
	body, err := reader.Range(ctx, span.Offset, span.Length)
	if err != nil {
		return stored, err
	}
	defer body.Close()
	h := by.New()
	_, err = io.Copy(h, body)
	return metadata.Checksum{Algorithm: by, Sum: h.Sum(nil)}, err
}

// sumIs reports whether the object's checksum matches its parts and has the upload's checksum type. If the upload has
// no type, the request may choose one.
func (said claims) sumIs(want metadata.Checksum, parts []checksum.Part) bool {
	types := []metadata.Checksum{want}
	if !hasSum(want) {
		types = []metadata.Checksum{{Algorithm: said.sum.Algorithm}, {Algorithm: said.sum.Algorithm, Composite: true}}
	}
	if said.count != "" && said.count != "-"+strconv.Itoa(len(parts)) {
		return false
	}
	return slices.ContainsFunc(types, func(t metadata.Checksum) bool {
		made := t.OfParts(parts)
		return hasSum(made) && (said.kind == "" || said.kind == typeOf(t)) && bytes.Equal(made.Sum, said.sum.Sum)
	})
}

func hasSum(sum metadata.Checksum) bool { return sum.Algorithm != 0 }

// unlessEnded lets the registry decide about an upload that is no longer open, because an earlier attempt of this
// request may have completed it.
func unlessEnded(err error) error {
	if errors.Is(err, metadata.ErrUploadNotFound) {
		return nil
	}
	return err
}
