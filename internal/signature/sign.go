package signature

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Signer signs requests by version 4.
type Signer struct {
	AccessKeyID, Secret string
	Region              string // any will do here
}

// Sign signs a request with all its current headers. Content is the value of x-amz-content-sha256: the body's SHA-256
// in hex, or one of the constants. The returned chain signs the chunks of a chunked body.
func (s Signer) Sign(r *http.Request, content string, at time.Time) *Chain {
	r.Header.Set(contentHeader, content)
	return s.sign(r, content, at, serviceS3)
}

// SignSTS signs a request to the STS API that has the given body.
func (s Signer) SignSTS(r *http.Request, body []byte, at time.Time) {
	s.sign(r, hexSum(sha256.Sum256(body)), at, serviceSTS)
}

func (s Signer) sign(r *http.Request, content string, at time.Time, to service) *Chain {
	at = at.UTC()
	r.Header.Set("X-Amz-Date", at.Format(timeForm))
	r.Header.Del("Authorization")
	c := s.claim(r, at, to)
	chain := s.complete(&c, r, content)
	r.Header.Set("Authorization", algorithm+" Credential="+s.AccessKeyID+"/"+c.scope()+
		", SignedHeaders="+strings.Join(c.signed, ";")+", Signature="+c.signature)
	return chain
}

// Presign signs the URL of a request for a lifetime of at most seven days, in whole seconds. Users of the URL must send
// the request's current headers.
func (s Signer) Presign(r *http.Request, valid time.Duration, at time.Time) {
	at = at.UTC()
	c := s.claim(r, at, serviceS3)
	q := r.URL.Query()
	q.Set("X-Amz-Algorithm", algorithm)
	q.Set("X-Amz-Credential", s.AccessKeyID+"/"+c.scope())
	q.Set("X-Amz-Date", at.Format(timeForm))
	q.Set("X-Amz-Expires", strconv.FormatInt(int64(valid/time.Second), 10))
	q.Set("X-Amz-SignedHeaders", strings.Join(c.signed, ";"))
	r.URL.RawQuery = strings.ReplaceAll(q.Encode(), "+", "%20")
	s.complete(&c, r, UnsignedPayload)
	r.URL.RawQuery += "&X-Amz-Signature=" + c.signature
}

// SignPolicy signs the policy of a POST form, in base64, and returns the fields that prove it. The policy must allow
// all of them except the signature.
func (s Signer) SignPolicy(policy string, at time.Time) map[string]string {
	c := claim{date: at.UTC().Format(dateForm), region: s.Region, service: serviceS3}
	sum := newKey(s.Secret, c.date, c.region, c.service).sign([]byte(policy))
	return map[string]string{
		"policy":           policy,
		"x-amz-algorithm":  algorithm,
		"x-amz-credential": s.AccessKeyID + "/" + c.scope(),
		"x-amz-date":       at.UTC().Format(timeForm),
		"x-amz-signature":  hex.EncodeToString(sum[:]),
	}
}

// claim returns the claim for a request, without the signature.
func (s Signer) claim(r *http.Request, at time.Time, to service) claim {
	names := []string{"host"}
	for name := range maps.Keys(r.Header) {
		if name != "User-Agent" { // proxies add to it
			names = append(names, strings.ToLower(name))
		}
	}
	slices.Sort(names)
	return claim{accessKeyID: s.AccessKeyID, date: at.Format(dateForm), region: s.Region, service: to, time: at, signed: names}
}

// complete adds the signature to a claim.
func (s Signer) complete(c *claim, r *http.Request, hash string) *Chain {
	path, rawQuery := target(r)
	q, err := parseQuery(rawQuery)
	if err != nil {
		panic(err) // a query of our own
	}
	text := (&signable{r: r, query: q, signed: c.signed, hash: hash}).canonical(nil, spelling{path: path, plus: "%2B"})
	key := newKey(s.Secret, c.date, c.region, c.service)
	sum := key.sign(c.stringToSign(text))
	c.signature = hex.EncodeToString(sum[:])
	return newChain(key, *c)
}

// DefaultRegion is the one region of a cluster.
const DefaultRegion = "us-east-1"
