package apitest

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
)

// form is a form as a browser sends it, with the file payload at its end.
func form(fields map[string]string) request {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		b.WriteString("--XX\r\nContent-Disposition: form-data; name=\"" + name + "\"\r\n\r\n" + fields[name] + "\r\n")
	}
	b.WriteString("--XX\r\nContent-Disposition: form-data; name=\"file\"; filename=\"C:\\dir\\a b.txt\"\r\nContent-Type: text/x\r\n\r\npayload\r\n--XX--\r\n")
	return request{method: "POST", target: "/mybucket", body: b.String(), header: []string{"Content-Type: multipart/form-data; boundary=XX"}, spoil: unsigned}
}

// signedForm adds a policy of the given conditions and of what each form has, and its signature.
func signedForm(conditions string, ends time.Time, fields map[string]string) request {
	now := time.Now()
	signer := signature.Signer{AccessKeyID: testKey, Secret: testSecret, Region: "eu-anywhere"}
	proof := signer.SignPolicy("", now)
	policy := fmt.Sprintf(`{"expiration":%q,"conditions":[{"bucket":"mybucket"},["starts-with","$KEY","user/"],{"x-amz-algorithm":%q},{"x-amz-credential":%q},["eq","$x-amz-date",%q]%s]}`,
		ends.UTC().Format("2006-01-02T15:04:05.000Z"), proof["x-amz-algorithm"], proof["x-amz-credential"], proof["x-amz-date"], conditions)
	all := signer.SignPolicy(base64.StdEncoding.EncodeToString([]byte(policy)), now)
	all["key"] = "user/${filename}"
	maps.Copy(all, fields)
	return form(all)
}

func TestPostForm(t *testing.T) {
	s := newBucket(t)
	soon := time.Now().Add(time.Hour)
	a := s.must(signedForm(`,["starts-with","$x-amz-meta-a",""],{"Content-Type":"text/plain"},["starts-with","$tagging",""],["content-length-range",7,7]`, soon,
		map[string]string{"x-amz-meta-a": "b", "Content-Type": "text/plain", "tagging": "<Tagging>" + tagSet("k=v") + "</Tagging>", "X-Ignore-This": "1"}), 204)
	if at := a.header.Get("Location"); at != s.endpoint+"/mybucket/user/a%20b.txt" {
		t.Errorf("it is at %s", at)
	}
	made := s.must(request{target: "/mybucket/user/a%20b.txt"}, 200)
	if made.body != "payload" || made.header.Get("X-Amz-Meta-A") != "b" || made.header.Get("X-Amz-Tagging-Count") != "1" || made.header.Get("Content-Type") != "text/plain" || made.header.Get("ETag") != a.header.Get("ETag") {
		t.Errorf("made %v", made)
	}

	status := `,["starts-with","$success_action_status",""]`
	s.must(signedForm(status, soon, map[string]string{"success_action_status": "200"}), 200)
	if a := s.must(signedForm(status, soon, map[string]string{"success_action_status": "201"}), 201); !strings.Contains(a.body, "<Bucket>mybucket</Bucket><Key>user/a b.txt</Key><ETag>") {
		t.Error(a.body)
	}
	back := s.endpoint + "/done?x=%2F"
	sent := s.must(signedForm(`,["starts-with","$success_action_redirect","http://"]`, soon, map[string]string{"success_action_redirect": back}), 303)
	if to := sent.header.Get("Location"); !strings.HasPrefix(to, back+"&bucket=mybucket&etag=%22") || !strings.HasSuffix(to, "&key=user%2Fa+b.txt") {
		t.Errorf("sent to %s", to)
	}
	redirect := signedForm(`,["starts-with","$success_action_redirect","/mybucket"]`, soon, map[string]string{"success_action_redirect": "/mybucket"})
	s.must(redirect, 204) // no URL: as if it were not there

	for _, tc := range []struct {
		name, conditions string
		ends             time.Time
		fields           map[string]string
		status           int
		code             string
	}{
		{"expired", "", time.Now().Add(-time.Minute), nil, 403, "AccessDenied"},
		{"another key", "", soon, map[string]string{"key": "elsewhere"}, 403, "AccessDenied"},
		{"a field that is not covered", "", soon, map[string]string{"x-amz-meta-a": "b"}, 403, "AccessDenied"},
		{"another bucket", `,{"bucket":"other"}`, soon, nil, 403, "AccessDenied"},
		{"a file too large", `,["content-length-range",0,6]`, soon, nil, 400, "EntityTooLarge"},
		{"a file too small", `,["content-length-range","8","9"]`, soon, nil, 400, "EntityTooSmall"},
		{"an unknown condition", `,["ends-with","$key","t"]`, soon, nil, 400, "InvalidPolicyDocument"},
		{"another signature", "", soon, map[string]string{"x-amz-signature": strings.Repeat("0", 64)}, 403, "SignatureDoesNotMatch"},
		{"an ACL", `,{"acl":"public-read"}`, soon, map[string]string{"acl": "public-read"}, 400, "AccessControlListNotSupported"},
		{"a checksum", `,["starts-with","$x-amz-checksum-crc32",""]`, soon, map[string]string{"x-amz-checksum-crc32": "AAAAAA=="}, 400, "BadDigest"},
	} {
		if a := s.do(signedForm(tc.conditions, tc.ends, tc.fields)); a.status != tc.status || a.code() != tc.code {
			t.Errorf("%s: %d %s", tc.name, a.status, a.body)
		}
	}
	s.must(setting("policy", `{"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::mybucket/*","Condition":{"StringNotEquals":{"s3:x-amz-storage-class":"STANDARD_IA"}}}}`), 204)
	s.answers("a policy of the bucket counts", signedForm("", soon, nil), 403)
	s.must(signedForm(`,{"x-amz-storage-class":"STANDARD_IA"}`, soon, map[string]string{"x-amz-storage-class": "STANDARD_IA"}), 204)
	s.refuses(form(map[string]string{"key": "k"}), 403, "AccessDenied")
	s.refuses(form(nil), 400, "InvalidArgument")
	s.refuses(form(map[string]string{"key": "k", "policy": "e30="}), 400, "InvalidArgument")
	cut := form(map[string]string{"key": "k"})
	cut.body = cut.body[:60]
	s.refuses(cut, 400, "MalformedPOSTRequest")
	s.refuses(request{target: "/mybucket/k"}, 404, "NoSuchKey")
}

// formOfVersion2 is the fields of a form for a key of any bucket: version 2 signs the policy alone.
func formOfVersion2(key string) map[string]string {
	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"expiration":"2099-01-01T00:00:00Z","conditions":[["starts-with","$bucket",""],{"key":%q}]}`, key))
	mac := hmac.New(sha1.New, []byte(testSecret))
	mac.Write([]byte(policy))
	return map[string]string{"key": key, "AWSAccessKeyId": testKey, "policy": policy, "signature": base64.StdEncoding.EncodeToString(mac.Sum(nil))}
}

func TestPostFormOfVersion2(t *testing.T) {
	s := newBucket(t)
	fields := formOfVersion2("k")
	s.must(form(fields), 204)
	if got := s.must(request{target: "/mybucket/k"}, 200).body; got != "payload" {
		t.Errorf("got %q", got)
	}
	fields["signature"] = "AAAA"
	s.refuses(form(fields), 403, "SignatureDoesNotMatch")
}

func TestFormFieldsAreChecked(t *testing.T) {
	s := newBucket(t)
	soon := time.Now().Add(time.Hour)
	sum := md5.Sum([]byte("payload"))
	const wrongMD5 = "1B2M2Y8AsgTpgAmY7PhCfg=="
	for _, tc := range []struct {
		field, prefix, value string
		status               int
		code                 string
	}{
		{"Content-Type", "image/", "image/png,text/html", 403, "AccessDenied"},
		{"Content-Type", "image/", "image/png\x01", 400, "InvalidArgument"},
		{"Content-Disposition", "", "a\r\nb", 400, "InvalidArgument"},
		{"x-amz-meta-a", "", "\x00", 400, "InvalidArgument"},
		{"x-amz-meta-a b", "", "c", 400, "InvalidArgument"},
		{"Content-MD5", "", wrongMD5, 400, "BadDigest"},
		{"Content-MD5", "", "x", 400, "InvalidDigest"},
		{"x-amz-content-sha256", "", strings.Repeat("0", 64), 400, "XAmzContentSHA256Mismatch"},
		{"x-amz-content-sha256", "", "x", 400, "InvalidArgument"},
		{"x-amz-checksum-other", "", "x", 400, "InvalidRequest"},
		{"Content-Type", "image/", "image/png, image/gif", 204, ""},
		{"Content-MD5", "", base64.StdEncoding.EncodeToString(sum[:]), 204, ""},
		{"x-amz-content-sha256", "", fmt.Sprintf("%x", sha256.Sum256([]byte("payload"))), 204, ""},
		{"tagging", "", "<Tagging>\n" + tagSet("k=v") + "\n</Tagging>", 204, ""},
	} {
		a := s.do(signedForm(fmt.Sprintf(`,["starts-with","$%s",%q]`, tc.field, tc.prefix), soon, map[string]string{tc.field: tc.value}))
		stored := s.do(request{method: "HEAD", target: "/mybucket/user/a%20b.txt"}).status == 200
		if a.status != tc.status || a.code() != tc.code || stored != (tc.status == 204) {
			t.Errorf("%s: %q: %d %s, stored: %t", tc.field, tc.value, a.status, a.body, stored)
		}
	}
	inPart := signedForm("", soon, nil)
	inPart.body = strings.Replace(inPart.body, "Content-Type: text/x", "Content-MD5: "+wrongMD5, 1)
	s.refuses(inPart, 400, "BadDigest")
	inHeader := signedForm("", soon, nil)
	inHeader.header = append(inHeader.header, "Content-MD5: "+wrongMD5)
	s.refuses(inHeader, 400, "InvalidRequest")
	s.refuses(signedForm(`,{"acl":"private"},{"x-amz-acl":"public-read"}`, soon, map[string]string{"acl": "private", "x-amz-acl": "public-read"}), 400, "InvalidArgument")
}

func TestIncompleteForms(t *testing.T) {
	s := newBucket(t)
	s.refuses(signedForm("", time.Now().Add(time.Hour), map[string]string{"x-amz-signature": ""}), 400, "InvalidArgument")
	for _, missing := range []string{"signature", "AWSAccessKeyId", "policy"} {
		fields := formOfVersion2("k")
		delete(fields, missing)
		s.refuses(form(fields), 400, "InvalidArgument")
	}
	signer := signature.Signer{AccessKeyID: testKey, Secret: testSecret, Region: "r"}
	for _, conditions := range []string{"[]", "[{}]"} {
		fields := signer.SignPolicy(base64.StdEncoding.EncodeToString([]byte(`{"expiration":"2099-01-01T00:00:00Z","conditions":`+conditions+"}")), time.Now())
		fields["key"] = "k"
		s.refuses(form(fields), 400, "InvalidPolicyDocument")
	}
}
