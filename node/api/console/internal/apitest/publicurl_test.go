package apitest

import (
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestPublicURLIsOnlyForWhatAnyoneCanRead(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1)
	root := f.root()
	f.put(root, "files", "", "")
	f.want(204, f.signed(root, call{method: "PUT", bucket: "files", query: "policy=", body: `{"Version":"2012-10-17","Statement":[
		{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::files/open/*"},
		{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::files/office",
			"Condition":{"IpAddress":{"aws:SourceIp":"127.0.0.0/8"}}},
		{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::files/tls",
			"Condition":{"Bool":{"aws:SecureTransport":"true"}}}]}`}))
	urlOf := func(key string) string {
		return f.want(200, f.post(root, "public-url", fields{"bucket": "files", "key": key})).field("url")
	}
	for key, public := range map[string]bool{"open/a +%?#é": true, "open/../b": true, "private": false, "office": false, "tls": false} {
		f.put(root, "files", key, key)
		if address := urlOf(key); (address != "") != public || public && f.get(address).body != key {
			t.Errorf("%s: URL %q", key, address)
		}
	}
	f.want(200, f.signed(root, call{method: "PUT", bucket: "files", query: "publicAccessBlock=",
		body: "<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>"}))
	f.Eventually("Block Public Access hides the URL", func() bool { return urlOf("open/../b") == "" })
}
