package qingstor

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"math"
	"net/http"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/object"
)

// maxSkew is how far a client's clock may be from ours.
const maxSkew = 15 * time.Minute

// claim is the unverified identity and signature of a request.
type claim struct {
	accessKeyID string
	mac         []byte
	date        string // what the date line of the string to sign holds
	expired     bool   // the clock differs too much, or the URL is out of date
}

// authenticate determines the caller, who may be anonymous.
func (c *call) authenticate(ctx context.Context) error {
	if c.preflight() {
		return nil
	}
	cl, err := readClaim(c.r.Header, c.query, c.Now())
	if err != nil || cl == nil {
		return err
	}
	if err := checkMerged(c.query); err != nil {
		return err
	}
	credential, ok, err := api.FindKey(ctx, c.Keys, cl.accessKeyID)
	if err != nil {
		return err
	}
	s := signable{method: c.r.Method, header: c.r.Header, date: cl.date, addr: c.addr, query: c.query}
	switch {
	case !ok:
		return errInvalidAccessKeyID
	case cl.expired:
		return c.expired()
	case !s.signedBy(credential.Secret, cl.mac):
		return c.explainSignature(s, credential.Secret, cl.mac)
	}
	c.caller = &credential
	return nil
}

// explainSignature returns the error for a wrong signature. It names the cause if the client has signed for a bucket
// in the host name, and the request was read in path style.
func (c *call) explainSignature(s signable, secret string, mac []byte) error {
	host := front.NormalHost(c.r.Host)
	s.addr.bucket, _, _ = strings.Cut(host, ".")
	s.addr.virtualHost = true
	if c.bases.Cover(host) || !s.signedBy(secret, mac) {
		return errSignatureNotMatched
	}
	return object.Refuse(errSignatureNotMatched,
		"The request is signed for the bucket %s in its host name. Add the server's own name to base_domains.", s.addr.bucket)
}

// expired is the error for a claim that is out of date by our clock.
func (c *call) expired() error {
	if c.ClockUsable != nil && c.ClockUsable() != nil {
		return errOwnClock
	}
	return errRequestExpired
}

// readClaim returns the claim of a request, or nil if it is unsigned. A request with two claims is ambiguous, and is
// refused.
func readClaim(h http.Header, q query, now time.Time) (*claim, error) {
	values, header := h["Authorization"]
	presigned := q.has("access_key_id") || q.has("expires") || q.has("signature")
	switch {
	case header && presigned:
		return nil, object.Refuse(object.ErrInvalid, "The request is signed both in its Authorization header and in its query")
	case header:
		return headerClaim(values[0], h, now)
	case presigned:
		return queryClaim(q, now)
	}
	return nil, nil
}

// headerClaim reads "QS access_key_id:signature" and the clock beside it.
func headerClaim(authorization string, h http.Header, now time.Time) (*claim, error) {
	id, mac, err := parseAuthorization(authorization)
	if err != nil {
		return nil, err
	}
	cl := &claim{accessKeyID: id, mac: mac}
	clock := h.Get("X-Qs-Date")
	if clock == "" {
		clock = h.Get("Date")
		cl.date = clock
	}
	sent, ok := parseClock(clock)
	cl.expired = !ok || now.Sub(sent).Abs() > maxSkew
	return cl, nil
}

// parseClock parses the one date format that clients sign. It refuses other formats, and a date with the wrong weekday.
func parseClock(s string) (time.Time, bool) {
	t, err := time.Parse(http.TimeFormat, s)
	return t, err == nil && t.Format(http.TimeFormat) == s
}

func parseAuthorization(s string) (accessKeyID string, mac []byte, err error) {
	rest, ok1 := strings.CutPrefix(s, "QS ")
	id, signature, ok2 := strings.Cut(rest, ":")
	mac, ok3 := parseMAC(signature)
	if !ok1 || !ok2 || !ok3 || id == "" {
		return "", nil, object.Refuse(errSignatureNotMatched, "The Authorization header is not of the form QS access_key_id:signature")
	}
	return id, mac, nil
}

// queryClaim reads the three parameters of a presigned URL. Nothing limits how
// far ahead it may expire, and the Date header does not count.
func queryClaim(q query, now time.Time) (*claim, error) {
	id, expires, signature := q.get("access_key_id"), q.get("expires"), q.get("signature")
	if id == "" || expires == "" || signature == "" {
		return nil, object.Refuse(object.ErrInvalid, "A presigned URL needs access_key_id, expires and signature")
	}
	until, ok := decimal[int64](expires, math.MaxInt64)
	if !ok {
		return nil, object.Refuse(object.ErrInvalid, "The parameter expires is not a decimal number: %q", expires)
	}
	// Some clients do not escape the plus sign of base64, so it is decoded as a space.
	mac, ok := parseMAC(strings.ReplaceAll(signature, " ", "+"))
	if !ok {
		return nil, object.Refuse(errSignatureNotMatched, "The parameter signature is malformed")
	}
	return &claim{accessKeyID: id, mac: mac, date: expires, expired: now.Unix() > until}, nil
}

func parseMAC(s string) (mac []byte, ok bool) {
	mac, err := base64.StdEncoding.Strict().DecodeString(s)
	return mac, err == nil && len(mac) == sha256.Size
}
