package apitest

import (
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestPublicReadOnlyWhereAlreadyPublic(t *testing.T) {
	testtier.Gate(t)
	s := newBucket(t)
	s.must(setting("policy", `{"Statement":[
		{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::mybucket/user/public*"},
		{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::mybucket/user/public-not"},
		{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::mybucket/user/local","Condition":{"IpAddress":{"aws:SourceIp":"127.0.0.0/8"}}}]}`), 204)
	const acl = "X-Amz-Acl: public-read"
	put := request{method: "PUT", target: "/mybucket/user/public", header: []string{acl}}
	s.answers("the policy takes effect", put, 200)
	for key, public := range map[string]bool{"user/public": true, "user/public-not": false, "user/local": false, "user/private": false} {
		target := "/mybucket/" + key
		s.must(request{method: "PUT", target: target}, 200)
		for _, r := range []request{
			{method: "PUT", target: target, header: []string{acl}},
			{method: "PUT", target: target, header: []string{acl, "X-Amz-Copy-Source: mybucket/object"}},
			{method: "POST", target: target + "?uploads", header: []string{acl}},
			{method: "PUT", target: target + "?acl", header: []string{acl}},
			{method: "PUT", target: target + "?acl", body: "<AccessControlPolicy><AccessControlList><Grant><Grantee><URI>http://acs.amazonaws.com/groups/global/AllUsers</URI>" +
				"</Grantee><Permission>READ</Permission></Grant></AccessControlList></AccessControlPolicy>"},
			signedForm(`,{"acl":"public-read"}`, time.Now().Add(time.Hour), map[string]string{"key": key, "acl": "public-read"}),
		} {
			a := s.do(r)
			if public && a.status/100 != 2 || !public && (a.status != 400 || !strings.Contains(a.body, "add a bucket policy")) {
				t.Errorf("%s: %s %s %v: %d %s", key, r.method, r.target, r.header, a.status, a.body)
			}
		}
	}
	s.refuses(request{method: "PUT", target: "/mybucket?acl", header: []string{acl}}, 400, "AccessControlListNotSupported")
	s.refuses(request{method: "PUT", target: put.target, header: []string{acl + "-write"}}, 400, "AccessControlListNotSupported")
	s.must(request{method: "PUT", target: put.target + "?acl", body: s.must(request{target: put.target + "?acl"}, 200).body}, 200)
	s.refuses(request{method: "PUT", target: put.target + "?acl", body: "<AccessControlPolicy><Grants/></AccessControlPolicy>"}, 400, "MalformedXML")
	s.must(setting("publicAccessBlock", "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>"), 200)
	s.answers("public ACLs are blocked", put, 403)
}
