package signature

import (
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testrand"
)

const (
	expires2 = "1369354500" // 15 minutes after testTime
	proof2   = "AWSAccessKeyId=" + testKey + "&Expires=" + expires2 + "&Signature="
)

// request2 returns a request as a server gets it, with the parameters of version 2.
func request2(t testing.TB, method, target, signature string, header ...string) *http.Request {
	t.Helper()
	sep := "?"
	if strings.Contains(target, "?") {
		sep = "&"
	}
	r, err := http.NewRequest(method, "http://"+local+target+sep+proof2+url.QueryEscape(signature), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range header {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Add(name, value)
	}
	return arrive(t, r)
}

// vectors2 were computed with botocore.
var vectors2 = []struct{ method, target, text, signature string }{
	{"GET", "/mybucket/a%20b%2Bc", "GET\n\n\n" + expires2 + "\n/mybucket/a%20b%2Bc", "qP3JN7BCivCixC3j+kvZk2WJEzI="},
	{"GET", "/mybucket/photo.jpg?response-content-type=video%2Fmp4%3B%20charset%3Dutf8&versionId=null",
		"GET\n\n\n" + expires2 + "\n/mybucket/photo.jpg?response-content-type=video/mp4; charset=utf8&versionId=null", "AubhFOUPO3EwjZbLOymZNZXZwJE="},
	{"PUT", "/mybucket/up.bin?uploadId=abc&partNumber=2&content-type=text%2Fplain&x-amz-meta-k=v",
		"PUT\n\ntext/plain\n" + expires2 + "\nx-amz-meta-k:v\n/mybucket/up.bin?partNumber=2&uploadId=abc", "HgWfqD3Z2IACXN9pY4WiBABjsrY="},
}

func TestVectorsOfVersion2(t *testing.T) {
	v := testVerifier(testTime)
	for _, tc := range vectors2 {
		if got := sign2(testSecret, tc.text); got != tc.signature {
			t.Errorf("%q signed %s, want %s", tc.text, got, tc.signature)
		}
		got, err := v.Verify(request2(t, tc.method, tc.target, tc.signature), "", secretOf)
		if err != nil || got.AccessKeyID != testKey {
			t.Errorf("%s %s: %+v, %v", tc.method, tc.target, got, err)
		}
		inHost := request2(t, tc.method, strings.TrimPrefix(tc.target, "/mybucket"), tc.signature)
		if _, err := v.Verify(inHost, "mybucket", secretOf); err != nil {
			t.Errorf("%s %s with the bucket in the host: %v", tc.method, tc.target, err)
		}
		_, err = v.Verify(request2(t, tc.method, tc.target, "AAAA"), "", secretOf)
		var refused *Error
		if !errors.As(err, &refused) || refused.Code != SignatureDoesNotMatch || refused.Details[0] != (Detail{"StringToSign", tc.text}) {
			t.Errorf("%s %s with another signature: %+v", tc.method, tc.target, err)
		}
	}
}

func TestRefusalsOfVersion2(t *testing.T) {
	get, put := vectors2[0], vectors2[2]
	const twoHeaders = "GET\n\n\n" + expires2 + "\nx-amz-meta-a:1\nx-amz-meta-b:2\n/b/k"
	tests := []struct {
		name   string
		r      *http.Request
		change func(*http.Request)
		after  time.Duration
		want   Code
	}{
		{"at its end", request2(t, get.method, get.target, get.signature), nothing, 15 * time.Minute, ""},
		{"of a bucket, signed with a slash", request2(t, "GET", "/mybucket", sign2(testSecret, "GET\n\n\n"+expires2+"\n/mybucket/")), nothing, 0, ""},
		{"of a key, signed with a slash", request2(t, "GET", "/mybucket/k", sign2(testSecret, "GET\n\n\n"+expires2+"\n/mybucket/k/")), nothing, 0, SignatureDoesNotMatch},
		{"after its end", request2(t, get.method, get.target, get.signature), nothing, 15*time.Minute + time.Second, AccessDenied},
		{"without an end", request2(t, get.method, get.target, get.signature), uri("Expires", "x"), 0, AccessDenied},
		{"without a key", request2(t, get.method, get.target, get.signature), uri("AWSAccessKeyId", "x"), 0, AccessDenied},
		{"without a signature", request2(t, get.method, get.target, get.signature), uri("Signature", "x"), 0, AccessDenied},
		{"an end that is no number", request2(t, get.method, get.target, get.signature), uri("Expires=", "Expires=x"), 0, AccessDenied},
		{"a later end", request2(t, get.method, get.target, get.signature), uri("Expires=1", "Expires=2"), 0, SignatureDoesNotMatch},
		{"an unknown key", request2(t, get.method, get.target, get.signature), uri(testKey, "x"), 0, InvalidAccessKeyID},
		{"another method", request2(t, "HEAD", get.target, get.signature), nothing, 0, SignatureDoesNotMatch},
		{"another type", request2(t, get.method, get.target, get.signature, "Content-Type: text/html"), nothing, 0, SignatureDoesNotMatch},
		{"another header", request2(t, get.method, get.target, get.signature, "X-Amz-Acl: public-read"), nothing, 0, SignatureDoesNotMatch},
		{"another parameter for a header", request2(t, get.method, get.target, get.signature), uri("?", "?X-Amz-Acl=public-read&"), 0, SignatureDoesNotMatch},
		{"another parameter", request2(t, get.method, get.target, get.signature), uri("?", "?x-id=GetObject&"), 0, ""},
		{"a sub-resource", request2(t, get.method, get.target, get.signature), uri("?", "?acl&"), 0, SignatureDoesNotMatch},
		{"the same header again", request2(t, put.method, put.target, put.signature, "X-Amz-Meta-K: v"), nothing, 0, ""},
		{"the header with another value", request2(t, put.method, put.target, put.signature, "X-Amz-Meta-K: w"), nothing, 0, SignatureDoesNotMatch},
		{"one parameter in place of two", request2(t, put.method, put.target, put.signature),
			uri("uploadId=abc&partNumber=2", "partNumber=2%26uploadId%3Dabc"), 0, SignatureDoesNotMatch},
		{"one header in place of two", request2(t, "GET", "/b/k?x-amz-meta-a=1%0Ax-amz-meta-b%3A2", sign2(testSecret, twoHeaders)), nothing, 0, SignatureDoesNotMatch},
		{"two headers", request2(t, "GET", "/b/k?x-amz-meta-a=1&x-amz-meta-b=2", sign2(testSecret, twoHeaders)), nothing, 0, ""},
	}
	for _, tc := range tests {
		tc.change(tc.r)
		_, err := testVerifier(testTime.Add(tc.after)).Verify(tc.r, "", secretOf)
		if tc.want == "" && err != nil || tc.want != "" && !errors.Is(err, tc.want) {
			t.Errorf("%s: %v, want %q", tc.name, err, string(tc.want))
		}
	}
}

// policyText is that of vector Q.
const policyText = `{"expiration":"2013-05-24T12:00:00.000Z","conditions":[{"bucket":"mybucket"},["starts-with","$key","user/"],` +
	`{"x-amz-credential":"AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request"},{"x-amz-algorithm":"AWS4-HMAC-SHA256"},{"x-amz-date":"20130524T000000Z"}]}`

func TestForms(t *testing.T) {
	policy := base64.StdEncoding.EncodeToString([]byte(policyText))
	s := Signer{AccessKeyID: testKey, Secret: testSecret, Region: "us-east-1"}
	if got := s.SignPolicy(policy, testTime)["x-amz-signature"]; got != "267f5ceca7c48b63d317390785876dea828a2f62a1be90e11adcc34c9de13d9b" {
		t.Errorf("policy signed %s", got)
	}
	version2 := map[string]string{"policy": policy, "awsaccesskeyid": testKey, "signature": sign2(testSecret, policy)}
	tests := []struct {
		name   string
		fields map[string]string
		change [2]string // a field and its value
		want   Code      // empty: none
		id     string
	}{
		{"version 4", s.SignPolicy(policy, testTime), [2]string{}, "", testKey},
		{"version 2", version2, [2]string{}, "", testKey},
		{"nobody's", map[string]string{"policy": policy}, [2]string{}, "", ""},
		{"both", s.SignPolicy(policy, testTime), [2]string{"awsaccesskeyid", testKey}, InvalidArgument, ""},
		{"no policy", s.SignPolicy(policy, testTime), [2]string{"policy", ""}, InvalidArgument, ""},
		{"another policy", s.SignPolicy(policy, testTime), [2]string{"policy", "e30="}, SignatureDoesNotMatch, ""},
		{"another policy, version 2", version2, [2]string{"policy", "e30="}, SignatureDoesNotMatch, ""},
		{"another signature", s.SignPolicy(policy, testTime), [2]string{"x-amz-signature", "00"}, SignatureDoesNotMatch, ""},
		{"another algorithm", s.SignPolicy(policy, testTime), [2]string{"x-amz-algorithm", "MD5"}, InvalidArgument, ""},
		{"another date", s.SignPolicy(policy, testTime), [2]string{"x-amz-date", "20130525T000000Z"}, InvalidArgument, ""},
		{"a credential that is none", s.SignPolicy(policy, testTime), [2]string{"x-amz-credential", testKey}, InvalidArgument, ""},
		{"an unknown key", s.SignPolicy(policy, testTime), [2]string{"x-amz-credential", "x/20130524/us-east-1/s3/aws4_request"}, InvalidAccessKeyID, ""},
		{"an unknown key, version 2", version2, [2]string{"awsaccesskeyid", "x"}, InvalidAccessKeyID, ""},
		{"a session", s.SignPolicy(policy, testTime), [2]string{"x-amz-security-token", "x"}, InvalidToken, ""},
	}
	for _, tc := range tests {
		field := func(name string) string {
			if name == tc.change[0] {
				return tc.change[1]
			}
			return tc.fields[name]
		}
		id, err := testVerifier(testTime).VerifyForm(field, secretOf)
		if id != tc.id || tc.want == "" && err != nil || tc.want != "" && !errors.Is(err, tc.want) {
			t.Errorf("%s: %q, %v, want %q", tc.name, id, err, string(tc.want))
		}
	}
}

// encode has one spelling for whatever it is given, and says the same.
func TestEncode(t *testing.T) {
	random := testrand.New(t)
	for range 10000 {
		s := randomText(random)
		once := encode(s, "")
		if again := encode(once, ""); again != once {
			t.Fatalf("%q encodes to %q, then %q", s, once, again)
		}
		if back, err := url.PathUnescape(s); err == nil && decode(once) != back {
			t.Fatalf("%q says %q, encoded %q", s, back, decode(once))
		}
	}
	for s, want := range map[string]string{"": "", "a%": "a%25", "%2": "%252", "%2f%7e": "%2F~", "a b+c": "a%20b%2Bc", "%zz": "%25zz"} {
		if got := encode(s, ""); got != want {
			t.Errorf("encode(%q) = %q, want %q", s, got, want)
		}
	}
}
