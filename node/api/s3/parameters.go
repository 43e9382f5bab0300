package s3

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

// This file gives the signature verifier and the operation the same value for each header
// and parameter. Otherwise the holder of a presigned URL could show one value to each.

// ofSignature are the parameters of a presigned URL that do not stand for a header.
var ofSignature = strings.Fields("X-Amz-Algorithm X-Amz-Credential X-Amz-Date X-Amz-Expires X-Amz-Signedheaders X-Amz-Signature")

const contentSHA256 = "X-Amz-Content-Sha256"

// The readings of a plus sign in a query. Clients send it for either character.
const (
	plusIsSpace = "%20"
	plusIsPlus  = "%2B"
	plusAsSent  = "+" // a space that was signed without encoding
)

// readParameters sets the query, the headers and the route from the request as it was
// sent, with one reading of the plus sign.
func (c *call) readParameters(plus string) (err error) {
	if c.preflight() { // its query belongs to the request that follows
		l := c.addr.level
		if l == serviceLevel && len(c.CORSOrigins) > 0 {
			l = bucketLevel // STS and ListBuckets are answered like a bucket without rules
		}
		c.route, err = dispatch(c.r.Method, l, nil, nil)
		return err
	}
	joinRepeats(c.sent.Header)
	c.signed = withPlus(c.sent, plus)
	c.r = c.signed
	_, rawQuery := front.SplitTarget(c.r.RequestURI)
	if c.query, err = parseQuery(rawQuery); err != nil {
		return err
	}
	if c.r.Header["Authorization"] == nil {
		if err := c.takeParameters(); err != nil {
			return err
		}
	}
	c.route, err = dispatch(c.r.Method, c.addr.level, c.query, c.r.Header)
	return err
}

// authenticateReading authenticates the request, and keeps the reading of its query that
// the signature is valid for.
func (c *call) authenticateReading(ctx context.Context) error {
	if c.console != nil {
		return c.admitConsoleUser()
	}
	if c.preflight() {
		return nil
	}
	err := c.authenticate(ctx)
	_, rawQuery := front.SplitTarget(c.sent.RequestURI)
	for _, plus := range []string{plusIsPlus, plusAsSent} {
		if !errors.Is(err, signature.SignatureDoesNotMatch) && !errors.Is(err, signature.InvalidAccessKeyID) || !strings.Contains(rawQuery, "+") {
			break
		}
		if err = c.readParameters(plus); err == nil {
			err = c.authenticate(ctx)
		}
	}
	if err != nil {
		return err
	}
	return c.checkVersion2()
}

// checkVersion2 refuses an operation that a version 2 URL does not sign: its holder could
// have turned CreateBucket into PutPublicAccessBlock, for example.
func (c *call) checkVersion2() error {
	if !c.presigned2() {
		return nil
	}
	for name := range strings.FieldsSeq(c.route.params) {
		// list-type only selects the format of a listing.
		if c.query.has(name) && name != "list-type" && !signature.Version2Signs(name) {
			return object.Refuse(signature.AccessDenied, "Signature Version 2 does not sign the parameter %s. Use Signature Version 4.", name)
		}
	}
	return nil
}

func (c *call) presigned2() bool { return c.query.has("AWSAccessKeyId") }

// withPlus returns the request with each plus sign in its query replaced.
func withPlus(r *http.Request, plus string) *http.Request {
	before, rawQuery, _ := strings.Cut(r.RequestURI, "?")
	if !strings.Contains(rawQuery, "+") {
		return r
	}
	read, target := *r, *r.URL
	target.RawQuery = strings.ReplaceAll(rawQuery, "+", plus)
	read.URL, read.RequestURI = &target, before+"?"+target.RawQuery
	return &read
}

// joinRepeats merges repeated headers with commas, as signatures do, so that no operation
// reads only the first part of a signed value.
func joinRepeats(h http.Header) {
	for name, values := range h {
		// Some clients send the date and the payload hash twice; the verifier reads those.
		if len(values) > 1 && mayBeParameter(name) && name != "X-Amz-Date" && name != contentSHA256 {
			h[name] = []string{strings.Join(values, ",")}
		}
	}
}

// mayBeParameter reports whether a presigned URL can carry a header in its query.
func mayBeParameter(header string) bool {
	const prefix = "X-Amz-"
	return header == "Content-Type" || header == "Content-Md5" || len(header) >= len(prefix) && strings.EqualFold(header[:len(prefix)], prefix)
}

// takeParameters adds the headers that a URL carries as parameters to the request.
func (c *call) takeParameters() error {
	taken := http.Header{}
	for _, name := range slices.Sorted(maps.Keys(c.query)) {
		header, value := http.CanonicalHeaderKey(name), c.query[name]
		switch {
		case !mayBeParameter(header) || slices.Contains(ofSignature, header) || ofNothing(header, value):
		case taken[header] != nil:
			return object.Refuse(signature.InvalidArgument, "The parameter %q is given more than once", strings.ToLower(name))
		case !headerName(name) || !api.IsHeaderValue(value):
			return object.Refuse(signature.InvalidArgument, "The parameter %.100q is not a valid HTTP header", name)
		default:
			taken.Set(header, value)
		}
	}
	if len(taken) == 0 {
		return nil
	}
	merged := *c.r
	merged.Header = c.r.Header.Clone()
	for header, values := range taken {
		switch sent := c.r.Header.Get(header); {
		case sent == "":
			merged.Header[header] = values
		case sent != values[0] && c.query.has("X-Amz-Signature") && header != contentSHA256:
			return object.Refuse(signature.AccessDenied, "The header %s differs from the value signed in the URL", strings.ToLower(header))
		}
	}
	c.r = &merged
	if c.presigned2() { // version 2 signs these as headers, version 4 as part of the query
		c.signed = c.r
	}
	return nil
}

// headerName reports whether a text is a valid name of an HTTP header.
func headerName(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r) })
}
