package apitest

import (
	"strings"
	"testing"
)

const defaultRule = "<ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>"

// blocking sets a rule with a blocked type and further elements.
func blocking(name, rest string) request {
	return call("PUT", "?encryption", "<ServerSideEncryptionConfiguration><Rule>"+rest+
		"<BlockedEncryptionTypes><EncryptionType>"+name+"</EncryptionType></BlockedEncryptionTypes></Rule></ServerSideEncryptionConfiguration>")
}

// wantEncryption checks what GetBucketEncryption returns, and whether a plain PUT is encrypted.
func (s *server) wantEncryption(blocked string, byDefault bool) {
	s.T.Helper()
	a := s.must(call("GET", "?encryption", ""), 200)
	got := decode[struct {
		Blocked []string `xml:"Rule>BlockedEncryptionTypes>EncryptionType"`
	}](s.T, a)
	encrypted := s.must(call("PUT", "/plain", "payload"), 200).header.Get(encrypt) != ""
	if strings.Join(got.Blocked, " ") != blocked || strings.Contains(a.body, "ByDefault") != byDefault || encrypted != byDefault {
		s.T.Errorf("%s, and a PUT is encrypted: %v; want %s and %v", a.body, encrypted, blocked, byDefault)
	}
}

func TestBlockedEncryptionTypes(t *testing.T) {
	l := newPermissionLab(t)
	l.bucket = "mybucket"
	l.must(call("PUT", "", ""), 200)
	sealed := call("PUT", "/sealed", "payload").withKey(ownKey, keyX)
	l.must(sealed, 200)
	l.must(request{method: "PUT", target: "/first/sealed", body: "payload"}.withKey(ownKey, keyX), 200)
	l.beginUpload(call("POST", "/upload?uploads", "").withKey(ownKey, keyX))
	for _, name := range []string{"SSE-S3", "", "NONE</EncryptionType><EncryptionType>SSE-C"} {
		l.refuses(blocking(name, ""), 400, "MalformedXML")
	}

	l.must(blocking("SSE-C", "<BucketKeyEnabled>true</BucketKeyEnabled>"), 200)
	l.wantEncryption("SSE-C", false)
	if got := l.must(call("GET", "?encryption", ""), 200).body; !strings.Contains(got, "<BucketKeyEnabled>true<") {
		t.Error(got)
	}
	for _, r := range []request{
		sealed,
		call("PUT", "/sealed", "more", "X-Amz-Write-Offset-Bytes: 7").withKey(ownKey, keyX),
		call("PUT", "/copy", "").copies("mybucket/plain").withKey(ownKey, keyX),
		call("POST", "/new?uploads", "").withKey(ownKey, keyX),
		call("PUT", s3Part, "part").withKey(ownKey, keyX),
		call("PUT", s3Part, "").copies("mybucket/plain").withKey(ownKey, keyX),
		call("POST", "/upload?uploadId=UPLOAD", "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+strings.Repeat("0", 32)+"</ETag></Part></CompleteMultipartUpload>"),
		formOf("key", "form", ownKey+"Algorithm", "AES256", ownKey+"Key", keyX, ownKey+"Key-MD5", keyXMD5),
	} {
		if a := l.send(root, viaS3, r); !a.denied() || !strings.Contains(a.body, "SSE-C") {
			t.Errorf("%s %s = %d %s", r.method, r.target, a.status, a.body)
		}
	}
	const qingStorKey = "X-Qs-Encryption-Customer-"
	for _, r := range []request{
		call("PUT", "/k", "payload").withKey(qingStorKey, keyX),
		call("POST", "/k?uploads", "").withKey(qingStorKey, keyX),
		call("PUT", "/k", "", "X-Qs-Move-Source: /first/sealed").withKey("X-Qs-Copy-Source-Encryption-Customer-", keyX),
	} {
		if a := l.send(root, viaQingStor, r); !a.denied() || !strings.Contains(a.body, "SSE-C") {
			t.Errorf("QingStor: %s %s %q = %d %s", r.method, r.target, r.header, a.status, a.body)
		}
	}
	l.must(call("GET", "/sealed", "").withKey(ownKey, keyX), 200)
	l.must(call("PUT", "/decrypted", "").copies("mybucket/sealed").withKey(sourceKey, keyX), 200)

	l.must(call("PUT", "?encryption", encryptAll), 200) // each half stays until a request names it
	l.wantEncryption("SSE-C", true)
	l.must(blocking("NONE", ""), 200)
	l.wantEncryption("NONE", true)
	l.must(sealed, 200)
	l.must(blocking("SSE-C", defaultRule), 200)
	l.refuses(sealed, 403, "AccessDenied")
	l.must(call("DELETE", "?encryption", ""), 204)
	l.refuses(call("GET", "?encryption", ""), 404, "ServerSideEncryptionConfigurationNotFoundError")
	l.must(sealed, 200)
}
