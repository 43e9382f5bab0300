package apitest

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/signature"
)

// session is temporary credentials.
type session struct {
	signature.Signer
	token string
}

// assumeRole gets a session of the root key from another node than the one that s uses.
func (s *server) assumeRole(policy string) session {
	s.T.Helper()
	body := url.Values{"Action": {"AssumeRole"}, "Version": {"2011-06-15"}, "Policy": {policy}}.Encode()
	r, err := http.NewRequestWithContext(s.T.Context(), "POST", "http://"+cluster.Addrs(3).S3, strings.NewReader(body))
	s.Must(err)
	r.Host = "sts.s3.test" // under a base domain, where it could be a bucket
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	signature.Signer{AccessKeyID: testKey, Secret: testSecret}.SignSTS(r, []byte(body), time.Now())
	resp, err := client.Do(r)
	s.Must(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		s.T.Fatalf("AssumeRole: %s, %v: %s", resp.Status, err, text)
	}
	c := decode[struct {
		ID     string `xml:"AssumeRoleResult>Credentials>AccessKeyId"`
		Secret string `xml:"AssumeRoleResult>Credentials>SecretAccessKey"`
		Token  string `xml:"AssumeRoleResult>Credentials>SessionToken"`
	}](s.T, answer{body: string(text)})
	return session{signature.Signer{AccessKeyID: c.ID, Secret: c.Secret, Region: "any"}, c.Token}
}

// sessionUploads are the ways to store "payload" under a key with a session.
var sessionUploads = map[string]func(x session, key string) request{
	"header": func(x session, key string) request {
		return request{method: "PUT", target: "/mybucket/" + key, body: "payload", signer: &x.Signer, header: []string{"X-Amz-Security-Token: " + x.token}}
	},
	"parameter with a signed header": func(x session, key string) request {
		return request{method: "PUT", target: "/mybucket/" + key + "?X-Amz-Security-Token=" + x.token, body: "payload", signer: &x.Signer}
	},
	"presigned URL": func(x session, key string) request {
		return request{method: "PUT", target: "/mybucket/" + key + "?X-Amz-Security-Token=" + x.token, body: "payload", spoil: func(r *http.Request) {
			clear(r.Header)
			x.Presign(r, time.Minute, time.Now())
		}}
	},
	"signed chunks": func(x session, key string) request {
		header := []string{"X-Amz-Security-Token: " + x.token, "X-Amz-Decoded-Content-Length: 7"}
		return request{method: "PUT", target: "/mybucket/" + key, header: header, spoil: func(r *http.Request) {
			body := chunks(x.Sign(r, signature.SignedChunks, time.Now()), "", "pay", "load")
			r.Body, r.ContentLength = io.NopCloser(strings.NewReader(body)), int64(len(body))
		}}
	},
	"form": func(x session, key string) request {
		policy := fmt.Appendf(nil, `{"expiration":"2099-01-01T00:00:00Z","conditions":[{"x-amz-security-token":%q},{"bucket":"mybucket"},{"key":%q},`+
			`["starts-with","$x-amz-algorithm",""],["starts-with","$x-amz-credential",""],["starts-with","$x-amz-date",""]]}`, x.token, key)
		fields := x.SignPolicy(base64.StdEncoding.EncodeToString(policy), time.Now())
		fields["key"], fields["x-amz-security-token"] = key, x.token
		return form(fields)
	},
}

func TestSessions(t *testing.T) {
	s := newBucket(t)
	const policy = `{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"s3:PutObject","Resource":"arn:aws:s3:::mybucket/in/*"}}`
	good, other := s.assumeRole(policy), s.assumeRole(policy)
	wrongSecret := good
	wrongSecret.Secret = "wrong"
	for name, upload := range sessionUploads {
		t.Run(name, func(t *testing.T) {
			s.T = t
			s.refuses(upload(good, "out/k"), 403, "AccessDenied")
			s.refuses(upload(session{good.Signer, ""}, "in/k"), 403, "InvalidAccessKeyId")
			s.refuses(upload(session{good.Signer, other.token}, "in/k"), 400, "InvalidToken")
			s.refuses(upload(session{good.Signer, good.token[:100]}, "in/k"), 400, "InvalidToken")
			s.refuses(upload(session{signature.Signer{AccessKeyID: testKey, Secret: testSecret}, good.token}, "in/k"), 400, "InvalidToken")
			// A form's policy has the token in base64, so the length shows whether it is echoed.
			a := s.must(upload(wrongSecret, "in/k"), 403)
			echoed := decode[struct{ StringToSign string }](t, a).StringToSign
			if a.code() != "SignatureDoesNotMatch" || strings.Contains(a.body, good.token[50:100]) || len(echoed) > len(good.token) {
				t.Errorf("a wrong secret: %s", a.body)
			}
			s.must(request{target: "/mybucket/in/k"}, 404)

			if a := s.do(upload(good, "in/k")); a.status >= 300 {
				t.Fatalf("%d %s", a.status, a.body)
			}
			if a := s.must(request{target: "/mybucket/in/k"}, 200); a.body != "payload" || strings.Contains(fmt.Sprint(a.header), good.token) {
				t.Errorf("stored %q, %v", a.body, a.header)
			}
			s.must(request{method: "DELETE", target: "/mybucket/in/k"}, 204)
		})
	}
	s.T = t

	s.refuses(request{target: "/mybucket/k", header: []string{"X-Amz-Security-Token: " + good.token}, spoil: unsigned}, 400, "InvalidToken")
	s.refuses(request{target: "/mybucket/k?x-amz-security-token=" + good.token, spoil: unsigned}, 400, "InvalidToken")
	s.refuses(form(map[string]string{"key": "in/k", "x-amz-security-token": good.token}), 400, "InvalidToken")
	s.must(request{target: "/mybucket", header: []string{"X-Amz-Security-Token: "}}, 200) // as clients send an unset token
	s.refuses(request{target: "/mybucket", spoil: func(r *http.Request) {
		signature.Signer{AccessKeyID: testKey, Secret: testSecret}.SignSTS(r, nil, time.Now())
	}}, 400, "AuthorizationHeaderMalformed")

	s.qingstor = &qsclient.Client{Endpoint: s.qingstor.Endpoint, AccessKeyID: good.AccessKeyID, SecretAccessKey: good.Secret, HTTP: client}
	a := s.askQingStor(request{method: "PUT", target: "/mybucket/in/k", header: []string{"X-Amz-Security-Token: " + good.token}})
	if !strings.Contains(a.body, "invalid_access_key_id") {
		t.Errorf("the QingStor API took a session: %d %s", a.status, a.body)
	}
}
