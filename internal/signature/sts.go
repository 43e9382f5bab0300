package signature

import (
	"crypto/sha256"
	"net/http"
	"slices"
)

// VerifySTS checks the version 4 signature of a request to the STS API, and returns its access
// key ID, which is empty if the request is unsigned. The signature must be for the service "sts"
// and must cover the body, because the parameters are there. The Secret function must check a
// session token. A refusal is an *Error.
func (v *Verifier) VerifySTS(r *http.Request, body []byte, secret Secret) (accessKeyID string, err error) {
	path, rawQuery := target(r)
	q, err := parseQuery(rawQuery)
	if err != nil {
		return "", err
	}
	s := signable{r: r, path: path, query: q, hash: hexSum(sha256.Sum256(body))}
	authorization, presigned := r.Header["Authorization"], q.has("X-Amz-Algorithm") || q.has("X-Amz-Signature")
	var c claim
	switch {
	case len(authorization) > 1, len(authorization) == 1 && presigned:
		return "", refuse(InvalidArgument, "Only one auth mechanism allowed")
	case len(authorization) == 1:
		s.rawQuery = rawQuery
		c, err = v.headerClaim(authorization[0], r.Header, serviceSTS)
	case presigned:
		// The AWS SDK for Go omits the expiry, which AWS fixes at 15 minutes. The first value counts.
		c, err = v.presignedClaim(append(slices.Clip(q), param{"X-Amz-Expires", "900"}), serviceSTS)
	default:
		return "", nil
	}
	if err != nil {
		return "", err
	}
	word, err := lookUp(secret, c.accessKeyID)
	if err != nil {
		return "", err
	}
	key := v.keys.get(word, c.date, c.region, c.service)
	s.signed = c.signed
	if err = s.verify(key, c); err != nil && len(body) == 0 {
		s.hash = UnsignedPayload // as signers that are made for S3 describe a missing body
		err = s.verify(key, c)
	}
	if err != nil {
		return "", err
	}
	return c.accessKeyID, nil
}
