package signature

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"net/http"
	"strings"
	"testing"
)

func TestVersion2Header(t *testing.T) {
	const now, old = "Fri, 24 May 2013 00:00:00 +0000", "Thu, 23 May 2013 23:44:59 GMT"
	const plain = "PUT\n\n\n" + now + "\n"
	dated := []string{"Date: " + now}
	for _, tc := range []struct {
		name, bucket, target string
		header               []string
		signed               string
		want                 error
	}{
		{"path style", "", "/b/a%20b", dated, plain + "/b/a%20b", nil},
		{"virtual host", "b", "/k", dated, plain + "/b/k", nil},
		{"another virtual host", "c", "/k", dated, plain + "/b/k", SignatureDoesNotMatch},
		{"headers", "", "/b/k", []string{"Date: " + now, "Content-Type: a/b", "Content-MD5: x", "X-Amz-Meta-B: 1", "X-Amz-Meta-B: 2", "X-Amz-Acl: private"},
			"PUT\nx\na/b\n" + now + "\nx-amz-acl:private\nx-amz-meta-b:1,2\n/b/k", nil},
		{"an added header", "", "/b/k", []string{"Date: " + now, "X-Amz-Acl: private"}, plain + "/b/k", SignatureDoesNotMatch},
		{"a header moved to the query", "", "/b/k?x-amz-acl=private", dated, plain + "x-amz-acl:private\n/b/k", SignatureDoesNotMatch},
		{"sub-resources", "", "/b/k?uploadId=u&x-id=UploadPart&partNumber=1", dated, plain + "/b/k?partNumber=1&uploadId=u", nil},
		{"an added sub-resource", "", "/b/k?acl", dated, plain + "/b/k", SignatureDoesNotMatch},
		{"a newer sub-resource, signed", "", "/b/?encryption", dated, plain + "/b/?encryption", nil},
		{"a newer sub-resource, not signed", "", "/b/?encryption", dated, plain + "/b/", nil},
		{"x-amz-date", "", "/b/k", []string{"Date: " + old, "X-Amz-Date: " + now}, "PUT\n\n\n\nx-amz-date:" + now + "\n/b/k", nil},
		{"both dates signed", "", "/b/k", []string{"Date: " + now, "X-Amz-Date: " + now}, plain + "x-amz-date:" + now + "\n/b/k", nil},
		{"a replay with a new x-amz-date", "", "/b/k", []string{"Date: " + old, "X-Amz-Date: " + now}, "PUT\n\n\n" + old + "\n/b/k", SignatureDoesNotMatch},
		{"a replay with a new Date", "", "/b/k", []string{"Date: " + now, "X-Amz-Date: " + old}, "PUT\n\n\n\nx-amz-date:" + old + "\n/b/k", RequestTimeTooSkewed},
		{"too old", "", "/b/k", []string{"Date: " + old}, "PUT\n\n\n" + old + "\n/b/k", RequestTimeTooSkewed},
		{"no date", "", "/b/k", nil, "PUT\n\n\n\n/b/k", AccessDenied},
		{"an empty x-amz-date", "", "/b/k", []string{"Date: " + now, "X-Amz-Date: "}, plain + "x-amz-date:\n/b/k", AccessDenied},
	} {
		r, _ := http.NewRequest(http.MethodPut, "http://"+local+tc.target, nil)
		for _, line := range tc.header {
			name, value, _ := strings.Cut(line, ": ")
			r.Header.Add(name, value)
		}
		h := hmac.New(sha1.New, []byte(testSecret))
		h.Write([]byte(tc.signed))
		r.Header.Set("Authorization", "AWS "+testKey+":"+base64.StdEncoding.EncodeToString(h.Sum(nil)))
		got, err := testVerifier(testTime).Verify(arrive(t, r), tc.bucket, secretOf)
		if !errors.Is(err, tc.want) || (got.AccessKeyID == testKey) != (tc.want == nil) {
			t.Errorf("%s: %+v, %v; want %v", tc.name, got, err, tc.want)
		}
	}
	checkRefusals(t, 0, []refusal{
		{"no signature", set("Authorization", "AWS "+testKey), 0, InvalidArgument, ""},
		{"no key", set("Authorization", "AWS :x"), 0, InvalidArgument, ""},
		{"an unknown key", set("Authorization", "AWS other:x"), 0, InvalidAccessKeyID, ""},
	})
}

func TestVersion2CanBeTurnedOff(t *testing.T) {
	v := testVerifier(testTime)
	v.RefuseVersion2 = true
	header := signVector(t, 0)
	if _, err := v.Verify(header, "", secretOf); err != nil {
		t.Errorf("version 4: %v", err)
	}
	header.Header.Set("Authorization", "AWS "+testKey+":x")
	for _, r := range []*http.Request{header, request2(t, vectors2[0].method, vectors2[0].target, vectors2[0].signature)} {
		if _, err := v.Verify(r, "", secretOf); !errors.Is(err, errVersion2) {
			t.Errorf("%s: %v", r.RequestURI, err)
		}
	}
	fields := map[string]string{"policy": "e30=", "awsaccesskeyid": testKey, "signature": sign2(testSecret, "e30=")}
	if _, err := v.VerifyForm(func(name string) string { return fields[name] }, secretOf); !errors.Is(err, errVersion2) {
		t.Errorf("a form: %v", err)
	}
}
