package apitest

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node"
)

func TestPoliciesAskHowARequestIsSigned(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/bucket"}, 200)
	s.must(request{method: "PUT", target: "/bucket/key", body: "x"}, 200)
	presigned := func(r *http.Request) {
		r.Header = http.Header{}
		signature.Signer{AccessKeyID: testKey, Secret: testSecret, Region: "r"}.Presign(r, time.Hour, time.Now())
	}
	for condition, want := range map[string][3]int{
		`"s3:signatureversion":"AWS"`:              {200, 403, 200},
		`"s3:signatureversion":"AWS4-HMAC-SHA256"`: {403, 200, 403},
		`"s3:authType":"REST-QUERY-STRING"`:        {200, 200, 403},
	} {
		s.answers("the cluster accepts the policy", request{method: "PUT", target: "/bucket?policy", body: `{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*",
			"Action":"s3:GetObject","Resource":"arn:aws:s3:::bucket/*","Condition":{"StringEquals":{` + condition + `}}}]}`}, 204)
		for i, sign := range []func(*http.Request){nil, signVersion2, presigned} {
			s.answers(condition, request{target: "/bucket/key", spoil: sign}, want[i])
		}
	}
}

func TestPoliciesAskHowAFormIsSigned(t *testing.T) {
	s := newBucket(t)
	s.answers("the cluster accepts the policy", request{method: "PUT", target: "/mybucket?policy", body: `{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*",
		"Action":"s3:PutObject","Resource":"arn:aws:s3:::mybucket/*","Condition":{"StringEquals":{"s3:signatureversion":"AWS","s3:authType":"POST"}}}]}`}, 204)
	s.answers("version 2 is denied", form(formOfVersion2("k")), 403)
	s.must(signedForm("", time.Now().Add(time.Hour), nil), 204)
}

func TestTheSettingTurnsOffVersion2(t *testing.T) {
	s := newSingleNode(t, func(cfg *node.Config) { cfg.S3SignatureV2 = "off" })
	s.refuses(form(formOfVersion2("k")), 400, "InvalidRequest")
	s.refuses(request{target: "/bucket/key", spoil: signVersion2}, 400, "InvalidRequest")
}

// signVersion2 signs GET /bucket/key in the Authorization header.
func signVersion2(r *http.Request) {
	date := time.Now().UTC().Format(http.TimeFormat)
	h := hmac.New(sha1.New, []byte(testSecret))
	fmt.Fprintf(h, "GET\n\n\n%s\n/bucket/key", date)
	r.Header = http.Header{"Date": {date}, "Authorization": {"AWS " + testKey + ":" + base64.StdEncoding.EncodeToString(h.Sum(nil))}}
}
