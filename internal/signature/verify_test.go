package signature

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testrand"
)

// authorization changes a part of the Authorization header.
func authorization(old, new string) func(*http.Request) {
	return func(r *http.Request) {
		r.Header.Set("Authorization", strings.Replace(r.Header.Get("Authorization"), old, new, 1))
	}
}

func set(name, value string) func(*http.Request) {
	return func(r *http.Request) { r.Header.Set(name, value) }
}

func del(name string) func(*http.Request) {
	return func(r *http.Request) { r.Header.Del(name) }
}

// uri changes a part of the request's target.
func uri(old, new string) func(*http.Request) {
	return func(r *http.Request) { r.RequestURI = strings.Replace(r.RequestURI, old, new, 1) }
}

func nothing(*http.Request) {}

// refusal is what a request comes to after a change.
type refusal struct {
	name    string
	change  func(*http.Request)
	after   time.Duration // the time of signing
	want    Code          // empty: none
	details string        // names
}

func checkRefusals(t *testing.T, vector int, tests []refusal) {
	t.Helper()
	for _, tc := range tests {
		r := signVector(t, vector)
		tc.change(r)
		_, err := testVerifier(testTime.Add(tc.after)).Verify(r, "", secretOf)
		if tc.want == "" {
			if err != nil {
				t.Errorf("%s: %v", tc.name, err)
			}
			continue
		}
		var refused *Error
		if !errors.As(err, &refused) || refused.Code != tc.want || !errors.Is(err, tc.want) {
			t.Errorf("%s: %v, want %s", tc.name, err, string(tc.want))
			continue
		}
		var names []string
		for _, d := range refused.Details {
			names = append(names, d.Name)
		}
		if got := strings.Join(names, " "); got != tc.details || refused.Message == "" {
			t.Errorf("%s: details %q, want %q; message %q", tc.name, got, tc.details, refused.Message)
		}
		if clock := tc.after != 0; refused.Clock != clock {
			t.Errorf("%s: Clock is %v", tc.name, refused.Clock)
		}
	}
}

func TestHeaderRefusals(t *testing.T) {
	const differs = "StringToSign CanonicalRequest"
	const skewed = "RequestTime MaxAllowedSkewMilliseconds ServerTime"
	checkRefusals(t, 0, []refusal{
		{"as it is", nothing, 0, "", ""},
		{"no blanks behind the commas", func(r *http.Request) {
			r.Header.Set("Authorization", strings.ReplaceAll(r.Header.Get("Authorization"), ", ", ","))
		}, 0, "", ""},
		{"signed twice", uri("/test.txt", "/test.txt?X-Amz-Signature=00"), 0, InvalidArgument, ""},
		{"signed by both versions", uri("/test.txt", "/test.txt?AWSAccessKeyId=a"), 0, InvalidArgument, ""},
		{"two headers", func(r *http.Request) { r.Header.Add("Authorization", "x") }, 0, InvalidArgument, ""},
		{"another scheme", set("Authorization", "Basic eDp5"), 0, AuthorizationHeaderMalformed, ""},
		{"version 2", set("Authorization", "AWS "+testKey+":bWq2s1WEIj+Ydj0vQ697zp+IXMU="), 0, SignatureDoesNotMatch, "StringToSign"},
		{"version 4A", authorization("AWS4-HMAC-SHA256", "AWS4-ECDSA-P256-SHA256"), 0, NotImplemented, ""},
		{"no signature", authorization("Signature=", "Sign="), 0, AuthorizationHeaderMalformed, ""},
		{"an empty signature", set("Authorization", "AWS4-HMAC-SHA256 Credential=a/20130524/r/s3/aws4_request, SignedHeaders=host, Signature="), 0, AuthorizationHeaderMalformed, ""},
		{"no credential", authorization("Credential=", ""), 0, AuthorizationHeaderMalformed, ""},
		{"another service", authorization("/s3/", "/ec2/"), 0, AuthorizationHeaderMalformed, ""},
		{"a short scope", authorization("/us-east-1", ""), 0, AuthorizationHeaderMalformed, ""},
		{"another date in the scope", authorization("/20130524/", "/20130525/"), 0, AuthorizationHeaderMalformed, ""},
		{"a signed name twice", authorization("host;", "host;host;"), 0, AuthorizationHeaderMalformed, ""},
		{"a signed name with a colon", authorization("host;", "host;a:b;"), 0, AuthorizationHeaderMalformed, ""},
		{"no date", del("X-Amz-Date"), 0, AccessDenied, ""},
		{"a date that is none", set("X-Amz-Date", "yesterday"), 0, AccessDenied, ""},
		{"15 minutes late", nothing, 15 * time.Minute, "", ""},
		{"15 minutes early", nothing, -15 * time.Minute, "", ""},
		{"more than 15 minutes late", nothing, 15*time.Minute + time.Second, RequestTimeTooSkewed, skewed},
		{"more than 15 minutes early", nothing, -15*time.Minute - time.Second, RequestTimeTooSkewed, skewed},
		{"an unknown key", authorization(testKey, "AKIAother"), 0, InvalidAccessKeyID, ""},
		{"another region", authorization("us-east-1", "us-east-2"), 0, SignatureDoesNotMatch, differs},
		{"another signature", authorization("Signature=f0", "Signature=f1"), 0, SignatureDoesNotMatch, differs},
		{"a signature in upper case", authorization("Signature=f0", "Signature=F0"), 0, SignatureDoesNotMatch, differs},
		{"no content hash", del("X-Amz-Content-Sha256"), 0, SignatureDoesNotMatch, differs},
		{"an unsigned header", set("X-Amz-Meta-K", "v"), 0, AccessDenied, "HeadersNotSigned"},
		{"an unsigned Content-MD5", set("Content-Md5", "1B2M2Y8AsgTpgAmY7PhCfg=="), 0, AccessDenied, "HeadersNotSigned"},
		{"an unsigned header that may be", set("Content-Type", "text/plain"), 0, "", ""},
	})
}

func TestPresignedRefusals(t *testing.T) {
	const differs = "StringToSign CanonicalRequest"
	tests := []refusal{
		{"as it is", nothing, 0, "", ""},
		{"another algorithm", uri("AWS4-HMAC-SHA256", "MD5"), 0, AuthorizationQueryParametersError, ""},
		{"version 4A", uri("AWS4-HMAC-SHA256", "AWS4-ECDSA-P256-SHA256"), 0, NotImplemented, ""},
		{"a scope of another service", uri("%2Fs3%2F", "%2Fec2%2F"), 0, AuthorizationQueryParametersError, ""},
		{"another date in the scope", uri("%2F20130524%2F", "%2F20130525%2F"), 0, AuthorizationQueryParametersError, ""},
		{"a date that is none", uri("Date=2013", "Date=x"), 0, AuthorizationQueryParametersError, ""},
		{"a time that is no number", uri("Expires=86400", "Expires=1d"), 0, AuthorizationQueryParametersError, ""},
		{"no time", uri("Expires=86400", "Expires=0"), 0, AuthorizationQueryParametersError, ""},
		{"a time below none", uri("Expires=86400", "Expires=-1"), 0, AuthorizationQueryParametersError, ""},
		{"more than 7 days", uri("Expires=86400", "Expires=604801"), 0, AuthorizationQueryParametersError, ""},
		{"more than any number", uri("Expires=86400", "Expires=99999999999999999999"), 0, AuthorizationQueryParametersError, ""},
		{"at its end", nothing, 24 * time.Hour, "", ""},
		{"after its end", nothing, 24*time.Hour + time.Second, AccessDenied, "Expires ServerTime"},
		{"a little early", nothing, -15 * time.Minute, "", ""},
		{"too early", nothing, -15*time.Minute - time.Second, AccessDenied, "ServerTime"},
		{"another method", func(r *http.Request) { r.Method = http.MethodHead }, 0, SignatureDoesNotMatch, differs},
		{"an unknown key", uri(testKey, "AKIAother"), 0, InvalidAccessKeyID, ""},
		{"a longer time", uri("Expires=86400", "Expires=86401"), 0, SignatureDoesNotMatch, differs},
		{"another parameter", uri("?", "?versionId=null&"), 0, SignatureDoesNotMatch, differs},
		{"an unsigned header", set("X-Amz-Acl", "public-read"), 0, AccessDenied, "HeadersNotSigned"},
		{"an unsigned content hash", set("X-Amz-Content-Sha256", emptySHA256), 0, "", ""},
		{"an unsigned Content-MD5", set("Content-Md5", "1B2M2Y8AsgTpgAmY7PhCfg=="), 0, "", ""},
	}
	for _, name := range []string{"X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-SignedHeaders", "X-Amz-Signature"} {
		tests = append(tests, refusal{"without " + name, uri(name, "x"), 0, AuthorizationQueryParametersError, ""})
	}
	checkRefusals(t, 4, tests)
	checkRefusals(t, 11, []refusal{ // which signs the length and a header
		{"another length", set("Content-Length", "6"), 0, SignatureDoesNotMatch, differs},
		{"another value", set("X-Amz-Meta-K", "w"), 0, SignatureDoesNotMatch, differs},
		{"without the header", del("X-Amz-Meta-K"), 0, SignatureDoesNotMatch, differs},
	})
}

// Only a time out of its bounds is ErrExpires, which has another status.
func TestErrExpires(t *testing.T) {
	for text, want := range map[string]bool{"0": true, "-1": true, "604801": true, "1d": false, "": false} {
		r := signVector(t, 4)
		uri("Expires=86400", "Expires="+text)(r)
		if _, err := testVerifier(testTime).Verify(r, "", secretOf); errors.Is(err, ErrExpires) != want {
			t.Errorf("X-Amz-Expires=%s: %v", text, err)
		}
	}
}

func TestRefusalsShowWhatWasSigned(t *testing.T) {
	r := signVector(t, 3)
	authorization("Signature=3", "Signature=4")(r)
	_, err := testVerifier(testTime).Verify(r, "", secretOf)
	var refused *Error
	if !errors.As(err, &refused) {
		t.Fatal(err)
	}
	want := []Detail{
		{"StringToSign", "AWS4-HMAC-SHA256\n20130524T000000Z\n20130524/us-east-1/s3/aws4_request\n" +
			"df57d21db20da04d7fa30298dd4488ba3a2b47ca3a489c74750e0f1e7df1b9b7"},
		{"CanonicalRequest", "GET\n/\nmax-keys=2&prefix=J\nhost:examplebucket.s3.amazonaws.com\nx-amz-content-sha256:" + emptySHA256 +
			"\nx-amz-date:20130524T000000Z\n\nhost;x-amz-content-sha256;x-amz-date\n" + emptySHA256},
	}
	if !slices.Equal(refused.Details, want) {
		t.Errorf("details %q, want %q", refused.Details, want)
	}
}

// A failed lookup of the secret is not reported as the signer's error.
func TestErrorsOfTheSecretArePassedOn(t *testing.T) {
	lost := errors.New("lost")
	for _, vector := range []int{0, 4} {
		_, err := testVerifier(testTime).Verify(signVector(t, vector), "", func(string) (string, bool, error) { return "", false, lost })
		if !errors.Is(err, lost) {
			t.Errorf("%s: %v", vectors[vector].name, err)
		}
	}
}

// A signature that does not name the host would hold at another store.
func TestHostMustBeSigned(t *testing.T) {
	r, _ := http.NewRequest(http.MethodGet, "http://"+local+"/b/k", nil)
	s := Signer{AccessKeyID: testKey, Secret: testSecret}
	s.Sign(r, emptySHA256, testTime)
	c := s.claim(r, testTime, serviceS3)
	c.signed = []string{"x-amz-content-sha256", "x-amz-date"}
	s.complete(&c, r, emptySHA256)
	r.Header.Set("Authorization", algorithm+" Credential="+testKey+"/"+c.scope()+",SignedHeaders="+strings.Join(c.signed, ";")+",Signature="+c.signature)
	if _, err := testVerifier(testTime).Verify(arrive(t, r), "", secretOf); !errors.Is(err, AccessDenied) {
		t.Error(err)
	}
}

func TestSessionTokensAreRefused(t *testing.T) {
	r, _ := http.NewRequest(http.MethodGet, "http://"+local+"/b/k", nil)
	r.Header.Set("X-Amz-Security-Token", "token")
	s := Signer{AccessKeyID: testKey, Secret: testSecret}
	s.Sign(r, emptySHA256, testTime)
	if _, err := testVerifier(testTime).Verify(arrive(t, r), "", secretOf); !errors.Is(err, InvalidToken) {
		t.Errorf("in a header: %v", err)
	}
	r, _ = http.NewRequest(http.MethodGet, "http://"+local+"/b/k?X-Amz-Security-Token=token", nil)
	s.Presign(r, time.Hour, testTime)
	if _, err := testVerifier(testTime).Verify(arrive(t, r), "", secretOf); !errors.Is(err, InvalidToken) {
		t.Errorf("in the query: %v", err)
	}
}

func TestDates(t *testing.T) {
	for _, text := range []string{"20130524T000000Z", "Fri, 24 May 2013 00:00:00 GMT", "Friday, 24-May-13 00:00:00 GMT",
		"Fri, 24 May 2013 00:00:00 -0000", "Fri, 24 May 2013 02:00:00 +0200", "Fri, 24 May 2013 00:00:00 UTC"} {
		got, err := headerTime(http.Header{"Date": {text}})
		if err != nil || !got.Equal(testTime) {
			t.Errorf("Date: %s is %v, %v", text, got, err)
		}
		got, err = headerTime(http.Header{"Date": {"Sat, 25 May 2013 00:00:00 GMT"}, "X-Amz-Date": {text}})
		if err != nil || !got.Equal(testTime) {
			t.Errorf("x-amz-date: %s beside another Date is %v, %v", text, got, err)
		}
	}
}

func TestBodies(t *testing.T) {
	sum := sha256.Sum256([]byte("hello"))
	tests := []struct {
		content string
		want    Body // with any chain if there is to be one
		err     error
	}{
		{fmt.Sprintf("%x", sum), Body{SHA256: &sum}, nil},
		{UnsignedPayload, Body{}, nil},
		{SignedChunks, Body{Chunked: true, Chain: new(Chain)}, nil},
		{SignedChunksTrailer, Body{Chunked: true, Trailer: true, Chain: new(Chain)}, nil},
		{UnsignedChunksTrailer, Body{Chunked: true, Trailer: true}, nil},
		{"STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD", Body{}, NotImplemented},
		{"STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD-TRAILER", Body{}, NotImplemented},
		{"STREAMING", Body{}, InvalidArgument},
		{strings.Repeat("g", 64), Body{}, InvalidArgument},
		{strings.Repeat("0", 63), Body{}, InvalidArgument},
	}
	for _, tc := range tests {
		for _, signed := range []bool{true, false} {
			r, _ := http.NewRequest(http.MethodPut, "http://"+local+"/b/k", nil)
			r.Header.Set(contentHeader, tc.content)
			want, id := tc.err, ""
			if signed {
				(Signer{AccessKeyID: testKey, Secret: testSecret}).Sign(r, tc.content, testTime)
				id = testKey
			} else if tc.want.Chain != nil {
				want = InvalidRequest // an anonymous request cannot have signed chunks
			}
			got, err := testVerifier(testTime).Verify(arrive(t, r), "", secretOf)
			if !errors.Is(err, want) {
				t.Errorf("%s, signed %v: %v, want %v", tc.content, signed, err, want)
			}
			if err != nil {
				continue
			}
			b := got.Body
			if got.AccessKeyID != id || b.Chunked != tc.want.Chunked || b.Trailer != tc.want.Trailer || (b.Chain == nil) != (tc.want.Chain == nil) ||
				(b.SHA256 == nil) != (tc.want.SHA256 == nil) || b.SHA256 != nil && *b.SHA256 != *tc.want.SHA256 {
				t.Errorf("%s, signed %v: %+v", tc.content, signed, got)
			}
		}
	}
}

// What a presigned URL says of its body counts, whatever a header says.
func TestPresignedHashCannotBeReplaced(t *testing.T) {
	sum := sha256.Sum256([]byte("hello"))
	r, _ := http.NewRequest(http.MethodPut, fmt.Sprintf("http://%s/b/k?X-Amz-Content-Sha256=%x", local, sum), nil)
	at := testTime
	s := Signer{AccessKeyID: testKey, Secret: testSecret}
	c := s.claim(r, at, serviceS3)
	r.URL.RawQuery += "&" + url.Values{"X-Amz-Algorithm": {algorithm}, "X-Amz-Credential": {testKey + "/" + c.scope()}, "X-Amz-Date": {at.Format(timeForm)},
		"X-Amz-Expires": {"60"}, "X-Amz-SignedHeaders": {"host"}}.Encode()
	s.complete(&c, r, fmt.Sprintf("%x", sum))
	r.URL.RawQuery += "&X-Amz-Signature=" + c.signature
	r.Header.Set(contentHeader, UnsignedPayload)
	got, err := testVerifier(at).Verify(arrive(t, r), "", secretOf)
	if err != nil || got.Body.SHA256 == nil || *got.Body.SHA256 != sum {
		t.Errorf("%+v, %v", got.Body, err)
	}
}

// Clients and proxies differ in what they encode.
func TestTargetsMayBeEncodedOtherwise(t *testing.T) {
	tests := []struct{ signed, sent string }{ // sent with a minus sign: something else
		{"/b/a%28b%29%27%21", "/b/a(b)'!"},
		{"/b/%E4%B8%AD", "/b/%e4%b8%ad"},
		{"/b/a%2Bb", "/b/a+b"},
		{"/b/a(b)", "/b/a(b)"},
		{"/b/a%2Fb", "/b/a%2Fb"},
		{"/b?prefix=a%2Fb", "/b?prefix=a/b"},
		{"/b?prefix=a%2Bb", "/b?prefix=a+b"},
		{"/b?prefix=a%20b", "/b?prefix=a+b"},
		{"/b?prefix=a&x", "/b?x=&prefix=a"},
		{"/b?a-b=1&a=2", "/b?a=2&a-b=1"},
		{"/b?a=1&a=2", "/b?a=2&a=1"},
		{"/b?prefix=a%20b", "-/b?prefix=a%2Bb"},
		{"/b/a%20b", "-/b/a+b"},
	}
	for _, tc := range tests {
		r, _ := http.NewRequest(http.MethodGet, "http://"+local+tc.signed, nil)
		(Signer{AccessKeyID: testKey, Secret: testSecret}).Sign(r, emptySHA256, testTime)
		got := arrive(t, r)
		sent, other := strings.CutPrefix(tc.sent, "-")
		got.RequestURI = sent
		if _, err := testVerifier(testTime).Verify(got, "", secretOf); (err != nil) != other {
			t.Errorf("%s signed as %s: %v", tc.sent, tc.signed, err)
		}
	}
}

// What is signed is verified, and nothing that was signed can be changed.
func TestAnyChangeIsNoticed(t *testing.T) {
	random := testrand.New(t)
	for range 300 {
		r := randomRequest(random)
		s := Signer{AccessKeyID: "a/b c", Secret: randomText(random), Region: []string{"", "us-east-1"}[random.IntN(2)]}
		secret := func(id string) (string, bool, error) { return s.Secret, id == s.AccessKeyID, nil }
		presigned := random.IntN(2) == 0
		if presigned {
			s.Presign(r, time.Hour, testTime)
		} else {
			s.Sign(r, emptySHA256, testTime)
		}
		v := testVerifier(testTime)
		if got, err := v.Verify(arrive(t, r), "", secret); err != nil || got.AccessKeyID != s.AccessKeyID {
			t.Fatalf("%s %s: %+v, %v", r.Method, r.URL, got, err)
		}
		changes := map[string]func(*http.Request){
			"method": func(r *http.Request) { r.Method += "X" },
			"host":   func(r *http.Request) { r.Host += "0" },
			"path":   func(r *http.Request) { r.RequestURI = "/x" + r.RequestURI },
			"new parameter": func(r *http.Request) {
				r.RequestURI += map[bool]string{true: "&", false: "?"}[strings.Contains(r.RequestURI, "?")] + "new"
			},
			"header":         func(r *http.Request) { r.Header["X-Amz-Meta-K"][0] += "x" },
			"repeated":       func(r *http.Request) { r.Header.Add("X-Amz-Meta-K", "") },
			"another header": func(r *http.Request) { r.Header.Set("X-Amz-Tagging", "a=b") },
			"lost header":    func(r *http.Request) { r.Header.Del("X-Amz-Meta-K") },
		}
		if presigned {
			changes["parameter"] = uri("v=", "v=x")
			changes["date"] = uri("Date=20130524T000000Z", "Date=20130524T000001Z")
		} else {
			changes["content"] = set(contentHeader, UnsignedPayload)
			changes["date"] = set("X-Amz-Date", "20130524T000001Z")
		}
		for name, change := range changes {
			changed := arrive(t, r)
			change(changed)
			if got, err := v.Verify(changed, "", secret); err == nil {
				t.Errorf("%s changed in %s %s: %+v", name, r.Method, r.URL, got)
			}
		}
	}
}

func randomRequest(random *rand.Rand) *http.Request {
	target := "http://" + local + "/" + encode(randomText(random), "/") + "?v=" + encode(randomText(random), "")
	for range random.IntN(3) {
		target += "&" + encode(randomText(random), "")
	}
	r, err := http.NewRequest([]string{"GET", "PUT", "DELETE"}[random.IntN(3)], target, nil)
	if err != nil {
		panic(err)
	}
	r.Header.Set("X-Amz-Meta-K", "a  "+strings.Repeat("b ", random.IntN(3))+"c")
	return r
}

func randomText(random *rand.Rand) string {
	b := make([]byte, 1+random.IntN(20))
	for i := range b {
		b[i] = byte(random.IntN(256))
	}
	return string(b)
}

// The cache holds what it may, and its keys are right.
func TestKeyCache(t *testing.T) {
	var c keyCache
	for i := range 3 * maxKeys {
		region := fmt.Sprint(i / 2)
		if got := c.get("secret", "20130524", region, serviceS3); got != newKey("secret", "20130524", region, serviceS3) {
			t.Fatalf("key of region %s is %x", region, got)
		}
	}
	if c.keys.Size() != maxKeys {
		t.Errorf("%d keys", c.keys.Size())
	}
	if c.get("other", "20130524", "0", serviceS3) == c.get("secret", "20130524", "0", serviceS3) {
		t.Error("two secrets have the same key")
	}
}
