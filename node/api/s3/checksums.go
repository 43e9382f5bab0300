package s3

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

const checksumPrefix = "X-Amz-Checksum-"

// The types of checksums: of the parts' checksums, or of all bytes.
const (
	composite  = "COMPOSITE"
	fullObject = "FULL_OBJECT"
)

var errTrailerForm = object.Refuse(signature.InvalidRequest,
	"A trailing checksum needs an aws-chunked body and an x-amz-content-sha256 that ends in -TRAILER. Otherwise, send the checksum as a header.")

// isChecksum reports whether a header carries a checksum value, of any algorithm.
func isChecksum(header string) bool {
	name, ok := strings.CutPrefix(header, checksumPrefix)
	return ok && name != "Type" && name != "Algorithm" && name != "Mode"
}

// checkUnusedChecksums prevents a checksum of a write from being ignored. An HTTP trailer is
// refused. On a write without a payload, a checksum is compared with the request body.
func (c *call) checkUnusedChecksums(context.Context) error {
	for name := range c.r.Trailer {
		if name == "Content-Md5" || isChecksum(name) && !c.body.form.Trailer {
			return errTrailerForm
		}
	}
	if c.route.header != copySource && c.route.action != policy.CreateUpload {
		return nil
	}
	for name := range c.r.Header {
		if !isChecksum(name) && name != "Content-Md5" && name != "X-Amz-Trailer" {
			continue
		}
		_, err := c.text(maxSettingBody)
		if errors.Is(err, object.ErrBadDigest) {
			return object.Refuse(err, "The checksum does not match the request body. %s cannot verify a checksum of the object.", c.route.op)
		}
		return err
	}
	return nil
}

// readChecksum finds the one checksum that a request has, or announces as its trailer.
func readChecksum(h http.Header, form signature.Body) (name string, sum checksum.Algorithm, err error) {
	var names []string
	for name, values := range h {
		if isChecksum(name) {
			names = append(names, slices.Repeat([]string{name}, len(values))...)
		}
	}
	if trailer := strings.Join(h["X-Amz-Trailer"], ","); trailer != "" {
		if !form.Trailer {
			return "", 0, errTrailerForm
		}
		names = append(names, http.CanonicalHeaderKey(trailer))
	}
	switch len(names) {
	case 0:
		return "", 0, nil
	case 1:
	default:
		return "", 0, object.Refuse(signature.InvalidRequest, "Expecting a single x-amz-checksum- header. Multiple checksum Types are not allowed.")
	}
	name = names[0]
	algorithm, _ := strings.CutPrefix(name, checksumPrefix)
	sum, ok := checksum.Parse(algorithm)
	if !ok {
		return "", 0, object.Refuse(signature.InvalidRequest, "The checksum %s is not supported", strings.ToLower(name))
	}
	if text := h.Get(name); text != "" {
		if _, ok := sum.Decode(text); !ok {
			return "", 0, object.Refuse(signature.InvalidRequest, "Value for %s header is invalid.", strings.ToLower(name))
		}
	}
	return name, sum, nil
}

// ofNothing reports whether a parameter is the checksum of an empty body. Clients add that to URLs that they presign
// before the body exists.
func ofNothing(header, value string) bool {
	name, _ := strings.CutPrefix(header, checksumPrefix)
	sum, ok := checksum.Parse(name)
	return ok && value == checksum.Encode(sum.New().Sum(nil))
}

// readAlgorithm returns the requested checksum algorithm, or 0 if there is none.
func readAlgorithm(h http.Header) (checksum.Algorithm, error) {
	name := h.Get(checksumPrefix + "Algorithm")
	sum, ok := checksum.Parse(name)
	if name != "" && !ok {
		return 0, object.Refuse(signature.InvalidRequest, "Checksum algorithm provided is unsupported.")
	}
	return sum, nil
}

// readUploadChecksum reads which checksum the object of an upload is to have.
func readUploadChecksum(h http.Header) (want metadata.Checksum, err error) {
	kind := h.Get(checksumPrefix + "Type")
	sum, err := readAlgorithm(h)
	if err != nil || sum == 0 && kind == "" {
		return want, err
	}
	want = metadata.Checksum{Algorithm: sum, Composite: kind == composite || kind == "" && sum.HasComposite()}
	switch {
	case sum == 0:
		return want, object.Refuse(signature.InvalidRequest, "The x-amz-checksum-type header can only be used with the x-amz-checksum-algorithm header.")
	case kind != "" && kind != composite && kind != fullObject:
		return want, object.Refuse(signature.InvalidRequest, "Value for x-amz-checksum-type header is invalid.")
	case want.Composite && !sum.HasComposite() || !want.Composite && !sum.HasFullObject():
		return want, object.Refuse(signature.InvalidRequest, "The %s checksum type cannot be used with the %s checksum algorithm.", typeOf(want), sum)
	}
	return want, nil
}

func typeOf(sum metadata.Checksum) string {
	if sum.Composite {
		return composite
	}
	return fullObject
}

// tellChecksum writes checksum elements as response headers.
func tellChecksum(h http.Header, said []element) {
	for _, e := range said {
		name, _ := strings.CutPrefix(e.XMLName.Local, "Checksum")
		h.Set(checksumPrefix+name, e.Text)
	}
}

// sumOf returns the XML form of a part's checksum, or nil if it has none.
func sumOf(sum metadata.Checksum) []element {
	if sum.Algorithm == 0 {
		return nil
	}
	return []element{{XMLName: xml.Name{Local: "Checksum" + sum.Algorithm.String()}, Text: checksum.Encode(sum.Sum)}}
}

// sumOfObject returns the XML form of an object's checksum.
func sumOfObject(o metadata.Object) []element {
	said := sumOf(o.Checksum)
	if said == nil {
		return nil
	}
	if o.Checksum.Composite {
		said[0].Text += "-" + strconv.Itoa(o.Parts)
	}
	return append(said, typeElement(o.Checksum))
}

// sumOfPart returns the checksum and type of a part that is read by its number.
func sumOfPart(sum metadata.Checksum) []element {
	if !hasSum(sum) {
		return nil
	}
	return append(sumOf(sum), typeElement(sum))
}

// kindOf describes a checksum in responses that omit its value.
func kindOf(sum metadata.Checksum) []element {
	if sum.Algorithm == 0 {
		return nil
	}
	return []element{{XMLName: xml.Name{Local: "ChecksumAlgorithm"}, Text: sum.Algorithm.String()}, typeElement(sum)}
}

func typeElement(sum metadata.Checksum) element {
	return element{XMLName: xml.Name{Local: "ChecksumType"}, Text: typeOf(sum)}
}
