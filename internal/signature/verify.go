package signature

import (
	"cmp"
	"crypto/hmac"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"
	"time"
)

// maxSkew is how far a client's clock may be from ours.
const maxSkew = 15 * time.Minute

// maxShown limits the length of the canonical request in an error.
const maxShown = 16 << 10

// Verifier finds out who signed a request. Its zero value is ready, and it is safe for concurrent use.
type Verifier struct {
	// Now is the clock. Default: time.Now.
	Now func() time.Time

	// RefuseVersion2 refuses Signature Version 2 in headers, presigned URLs and forms.
	RefuseVersion2 bool

	// AllowSessionToken leaves X-Amz-Security-Token to the caller, whose Secret function must
	// check it. By default, a signed request with a token is refused.
	AllowSessionToken bool

	keys keyCache
}

// Secret returns the secret of an access key, and false if there is no such key or
// it may not be used. An error ends the verification and is passed on.
type Secret func(accessKeyID string) (secret string, ok bool, err error)

// Signed is what is known of a request before its body is read.
type Signed struct {
	AccessKeyID string // the signer; empty for an anonymous request
	Body        Body

	// Pending is set, and AccessKeyID is empty, if the signature cannot be checked
	// until the body has been read.
	Pending *Pending
}

// Verify checks the signature of a request as the server got it. The bucket is the
// one that its host names, if it does: version 2 signs that too. A refusal is an
// *Error.
func (v *Verifier) Verify(r *http.Request, bucket string, secret Secret) (Signed, error) {
	path, rawQuery := target(r)
	q, err := parseQuery(rawQuery)
	if err != nil {
		return Signed{}, err
	}
	authorization := r.Header["Authorization"]
	presigned4 := q.has("X-Amz-Algorithm") || q.has("X-Amz-Signature")
	presigned2 := q.has("AWSAccessKeyId") || q.has("Signature")
	s := signable{r: r, path: path, query: q, allowToken: v.AllowSessionToken}
	switch {
	case len(authorization) > 1, len(authorization) == 1 && (presigned4 || presigned2), presigned4 && presigned2:
		return Signed{}, refuse(InvalidArgument, "Only one auth mechanism allowed")
	case len(authorization) == 1 && strings.HasPrefix(authorization[0], prefix2):
		return v.header2(authorization[0], s, bucket, secret)
	case len(authorization) == 1:
		s.rawQuery = rawQuery
		return v.header(authorization[0], s, secret)
	case presigned4:
		return v.presigned(s, secret)
	case presigned2:
		return v.presigned2(s, bucket, secret)
	}
	body, err := readBody(cmp.Or(s.parameter(contentHeader), r.Header.Get(contentHeader)), nil)
	return Signed{Body: body}, err
}

// header verifies a request that is signed in its Authorization header.
func (v *Verifier) header(authorization string, s signable, secret Secret) (Signed, error) {
	c, err := v.headerClaim(authorization, s.r.Header, serviceS3)
	if err != nil {
		return Signed{}, err
	}
	s.content = s.r.Header.Get(contentHeader)
	s.hash = s.content
	return v.version4(c, s, secret)
}

// headerClaim parses an Authorization header and checks the time of the request.
func (v *Verifier) headerClaim(authorization string, h http.Header, to service) (claim, error) {
	c, err := parseAuthorization(authorization, to)
	if err != nil {
		return claim{}, err
	}
	if c.time, err = headerTime(h); err != nil {
		return claim{}, err
	}
	if c.date != c.time.Format(dateForm) {
		return claim{}, refuse(AuthorizationHeaderMalformed, "The date of the credential does not match the date of the request")
	}
	return c, v.checkSkew(c.time)
}

// checkSkew refuses a request that was signed too long before or after now.
func (v *Verifier) checkSkew(signed time.Time) error {
	if now := v.now(); now.Sub(signed).Abs() > maxSkew {
		return untimely(RequestTimeTooSkewed, "The difference between the request time and the server's time is too large", now,
			Detail{"RequestTime", signed.Format(timeForm)}, Detail{"MaxAllowedSkewMilliseconds", "900000"})
	}
	return nil
}

// version4 verifies the claim of a request whose time has been checked.
func (v *Verifier) version4(c claim, s signable, secret Secret) (Signed, error) {
	word, err := lookUp(secret, c.accessKeyID)
	if err != nil {
		return Signed{}, err
	}
	key := v.keys.get(word, c.date, c.region, c.service)
	s.signed = c.signed
	switch {
	case s.hash != "":
	case c.presigned:
		return Signed{}, refuse(InvalidRequest, "Missing required header for this request: x-amz-content-sha256")
	default:
		return withoutContentHash(s, key, c)
	}
	if err := s.verify(key, c); err != nil {
		return Signed{}, err
	}
	body, err := readBody(s.content, func() *Chain { return newChain(key, c) })
	if err != nil {
		return Signed{}, err
	}
	return Signed{AccessKeyID: c.accessKeyID, Body: body}, s.checkToken()
}

// verify checks the claim's signature, and that it covers every header that it must.
func (s *signable) verify(key signingKey, c claim) error {
	if !s.signedBy(key, c) {
		text := s.canonical(s.buffer[:0], spelling{path: s.path, plus: "%2B"})
		err := mismatch(string(c.stringToSign(text)), Detail{"CanonicalRequest", string(text[:min(len(text), maxShown)])})
		err.Message += s.proxyHint()
		return err
	}
	if name := s.unsigned(c.presigned); name != "" {
		return &Error{Code: AccessDenied, Message: "There were headers present in the request which were not signed",
			Details: []Detail{{"HeadersNotSigned", name}}}
	}
	return nil
}

// signedBy reports whether the claim's signature is that of the request, as it arrived
// or as it was before a proxy changed its transport headers.
func (s *signable) signedBy(key signingKey, c claim) bool {
	encoded := encode(s.path, "/")
	if size := 1024 + len(encoded) + s.query.size() + len(s.r.Header.Get(TokenHeader)); cap(s.buffer) < size {
		s.buffer = make([]byte, 0, size)
	}
	matches := func(as spelling) bool {
		s.buffer = s.canonical(s.buffer[:0], as)
		want := key.sign(c.stringToSign(s.buffer))
		return hmac.Equal([]byte(hex.EncodeToString(want[:])), []byte(c.signature))
	}
	// The path is as sent, or as clients encode it in case a proxy did it otherwise. A plus
	// in the query has two meanings, and older curl signs the query as it was typed.
	spellings := slices.Compact([]spelling{
		{path: s.path, plus: "%2B"}, {path: encoded, plus: "%2B"}, {path: s.path, plus: "%20"}, {path: encoded, plus: "%20"},
	})
	if s.rawQuery != "" {
		spellings = append(spellings, spelling{path: s.path, rawQuery: true})
	}
	if slices.ContainsFunc(spellings, matches) {
		return true
	}
	defer func() { s.assumed = nil }()
	for _, s.assumed = range s.beforeProxy() {
		if slices.ContainsFunc(spellings, matches) {
			return true
		}
	}
	return false
}

// mismatch returns an error with the text that the server signed. It omits keys, and never includes the expected
// signature.
func mismatch(stringToSign string, details ...Detail) *Error {
	details = append([]Detail{{"StringToSign", stringToSign}}, details...)
	for i, d := range details {
		details[i].Value = withoutKeys(d.Value)
	}
	return &Error{
		Code:    SignatureDoesNotMatch,
		Message: "The request signature we calculated does not match the signature you provided. Check your key and signing method.",
		Details: details,
	}
}

// withoutKeys removes SSE-C keys and session tokens from the signed text, whether they are
// headers or parameters.
func withoutKeys(text string) string {
	var kept strings.Builder
	from := 0
	for i := 0; i < len(text); i++ {
		if text[i] != ':' && text[i] != '=' || !hasSuffixFold(text[:i], "-customer-key") && !hasSuffixFold(text[:i], "-security-token") {
			continue
		}
		kept.WriteString(text[from:i+1] + "...")
		for i < len(text) && text[i] != '\n' && text[i] != '&' {
			i++
		}
		from = i
	}
	return kept.String() + text[from:]
}

func hasSuffixFold(s, suffix string) bool {
	return len(s) >= len(suffix) && strings.EqualFold(s[len(s)-len(suffix):], suffix)
}

// lookUp returns the secret of an access key, which must exist.
func lookUp(secret Secret, accessKeyID string) (string, error) {
	word, ok, err := secret(accessKeyID)
	if err == nil && !ok {
		err = refuse(InvalidAccessKeyID, "The access key ID you provided does not exist in our records.")
	}
	return word, err
}

func (v *Verifier) now() time.Time {
	if v.Now == nil {
		return time.Now()
	}
	return v.Now()
}
