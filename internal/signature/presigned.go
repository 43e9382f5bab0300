package signature

import (
	"math"
	"slices"
	"strconv"
	"time"
)

// maxExpires is how long a presigned URL may be good for.
const maxExpires = 7 * 24 * time.Hour

// presigned verifies a request that is signed in its query.
func (v *Verifier) presigned(s signable, secret Secret) (Signed, error) {
	c, err := v.presignedClaim(s.query, serviceS3)
	if err != nil {
		return Signed{}, err
	}
	s.content = s.parameter(contentHeader)
	s.hash = s.content
	if s.content == "" {
		s.content = s.r.Header.Get(contentHeader)
		s.hash = UnsignedPayload
		if slices.Contains(c.signed, "x-amz-content-sha256") {
			s.hash = s.content
		}
	}
	return v.version4(c, s, secret)
}

// presignedClaim parses the signature in a query and checks that the URL is valid now.
func (v *Verifier) presignedClaim(q query, to service) (claim, error) {
	c, expires, err := parsePresigned(q, to)
	if err != nil {
		return claim{}, err
	}
	now, end := v.now(), c.time.Add(expires)
	switch {
	case c.time.Sub(now) > maxSkew:
		return claim{}, untimely(AccessDenied, "Request is not valid yet", now)
	case now.After(end):
		return claim{}, expired(now, end)
	}
	return c, nil
}

// parsePresigned reads the parameters of version 4.
func parsePresigned(q query, to service) (c claim, expires time.Duration, err error) {
	malformed := func(format string, args ...any) (claim, time.Duration, error) {
		return claim{}, 0, refuse(AuthorizationQueryParametersError, format, args...)
	}
	for _, name := range []string{"X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-SignedHeaders", "X-Amz-Signature"} {
		if q.get(name) == "" {
			return malformed("Query-string authentication version 4 requires the parameter %s", name)
		}
	}
	switch q.get("X-Amz-Algorithm") {
	case algorithm:
	case asymmetric:
		return claim{}, 0, errAsymmetric
	default:
		return malformed("X-Amz-Algorithm only supports AWS4-HMAC-SHA256")
	}
	c, problem := newClaim(q.get("X-Amz-Credential"), q.get("X-Amz-SignedHeaders"), q.get("X-Amz-Signature"), to)
	if problem != "" {
		return malformed("The query is malformed; %s", problem)
	}
	c.presigned = true
	if c.time, err = time.Parse(timeForm, q.get("X-Amz-Date")); err != nil {
		return malformed("X-Amz-Date must be in the ISO8601 form 20060102T150405Z")
	}
	if c.date != c.time.Format(dateForm) {
		return malformed("The date of the credential does not match X-Amz-Date")
	}
	seconds, ok := parseSeconds(q.get("X-Amz-Expires"))
	switch {
	case !ok:
		return malformed("X-Amz-Expires should be a number")
	case seconds < 1 || seconds > int64(maxExpires/time.Second):
		return claim{}, 0, ErrExpires
	}
	return c, time.Duration(seconds) * time.Second, nil
}

// parseSeconds parses an integer, and clamps a value that does not fit in 64 bits.
func parseSeconds(s string) (int64, bool) {
	n, err := strconv.ParseInt(s, 10, 64)
	return n, err == nil || n == math.MaxInt64 || n == math.MinInt64
}

// expired refuses a URL after its end.
func expired(now, end time.Time) *Error {
	return untimely(AccessDenied, "Request has expired", now, Detail{"Expires", end.UTC().Format(time.RFC3339)})
}
