package signature

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	algorithm = "AWS4-HMAC-SHA256"
	dateForm  = "20060102"
	timeForm  = "20060102T150405Z"
	// maxNames bounds the headers that are signed and the parameters of a query; no
	// client has as many.
	maxNames = 1024
	// maxRegion limits the length of a region name. Any name within the limit is accepted.
	maxRegion = 64
)

// service is the API that a version 4 signature is made for.
type service string

const (
	serviceS3  service = "s3"
	serviceSTS service = "sts"
)

// claim is the unverified identity and signature of a version 4 request.
type claim struct {
	accessKeyID  string
	date, region string // of the scope
	service      service
	time         time.Time
	signed       []string // names of headers, sorted
	signature    string
	presigned    bool
}

// scope returns the credential scope of the signing key.
func (c *claim) scope() string {
	return c.date + "/" + c.region + "/" + string(c.service) + "/aws4_request"
}

// stringToSign is made of a canonical request.
func (c *claim) stringToSign(canonical []byte) []byte {
	sum := sha256.Sum256(canonical)
	text := []byte(algorithm + "\n" + c.time.Format(timeForm) + "\n" + c.scope() + "\n")
	return hex.AppendEncode(text, sum[:])
}

// parseAuthorization reads an Authorization header: the algorithm, then Credential,
// SignedHeaders and Signature in any order, with or without blanks behind the commas.
func parseAuthorization(s string, to service) (claim, error) {
	method, rest, _ := strings.Cut(s, " ")
	switch {
	case method == asymmetric:
		return claim{}, errAsymmetric
	case method != algorithm:
		return claim{}, refuse(AuthorizationHeaderMalformed, "The authorization header does not begin with AWS4-HMAC-SHA256")
	}
	var credential, signed, signature string
	for field := range strings.SplitSeq(rest, ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(field), "=")
		var into *string
		switch name {
		case "Credential":
			into = &credential
		case "SignedHeaders":
			into = &signed
		case "Signature":
			into = &signature
		}
		if into == nil || *into != "" || value == "" {
			return claim{}, refuse(AuthorizationHeaderMalformed, "The authorization header needs Credential, SignedHeaders and Signature, each once")
		}
		*into = value
	}
	c, problem := newClaim(credential, signed, signature, to)
	if problem != "" {
		return claim{}, refuse(AuthorizationHeaderMalformed, "The authorization header is malformed; %s", problem)
	}
	return c, nil
}

// newClaim reads what both forms of version 4 have in common, or says what is wrong.
func newClaim(credential, signed, signature string, to service) (c claim, problem string) {
	var ok bool
	if c, ok = parseCredential(credential, to); !ok {
		return claim{}, "the credential is not of the form ID/date/region/" + string(to) + "/aws4_request"
	}
	if c.signed, ok = parseNames(signed); !ok {
		return claim{}, "SignedHeaders must list unique lowercase names separated by semicolons"
	}
	if signature == "" {
		return claim{}, "the signature is missing"
	}
	c.signature = signature
	return c, ""
}

// parseCredential reads from the right, because an access key ID may hold slashes.
func parseCredential(s string, to service) (claim, bool) {
	rest, ok := strings.CutSuffix(s, "/"+string(to)+"/aws4_request")
	rest, region, _ := strings.CutLast(rest, "/")
	accessKeyID, date, found := strings.CutLast(rest, "/")
	if !ok || !found || accessKeyID == "" || len(region) > maxRegion {
		return claim{}, false
	}
	return claim{accessKeyID: accessKeyID, date: date, region: region, service: to}, true
}

// parseNames reads the names of the signed headers, and sorts them. A name with a
// line break or a colon would let one header pass for another.
func parseNames(s string) ([]string, bool) {
	if s == "" || strings.Count(s, ";") >= maxNames {
		return nil, false
	}
	names := strings.Split(s, ";")
	slices.Sort(names)
	for i, name := range names {
		odd := strings.ContainsFunc(name, func(c rune) bool { return c <= ' ' || c == ':' || c >= 0x7f || c >= 'A' && c <= 'Z' })
		if name == "" || odd || i > 0 && name == names[i-1] {
			return nil, false
		}
	}
	return names, true
}

// headerTime is when a request was signed, by its x-amz-date or else its Date.
func headerTime(h http.Header) (time.Time, error) {
	text := h.Get("X-Amz-Date")
	if text == "" {
		text = h.Get("Date")
	}
	for _, form := range headerTimeForms {
		if t, err := time.Parse(form, text); err == nil && t.Unix() >= 0 {
			return t.UTC(), nil
		}
	}
	return time.Time{}, errNoDate
}

// headerTimeForms are ISO 8601, the forms of HTTP, and those of RFC 5322 that clients send.
var headerTimeForms = []string{
	timeForm, "Mon, 2 Jan 2006 15:04:05 GMT", "Mon, 2 Jan 2006 15:04:05 -0700", "Mon, 2 Jan 2006 15:04:05 UTC", time.RFC850, time.ANSIC,
}

var errNoDate = refuse(AccessDenied, "AWS authentication requires a valid Date or x-amz-date header")
