package apitest

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/admin"
)

const (
	kmsKeyID   = encrypt + "-Aws-Kms-Key-Id"
	kmsContext = encrypt + "-Context"
)

var longContext = base64.StdEncoding.EncodeToString([]byte(`{"purpose":"` + strings.Repeat("x", 2000) + `"}`))

func (r request) kms(id string) request { return r.with(encrypt+": aws:kms", kmsKeyID+": "+id) }

func putTo(key, body string) request {
	return request{method: "PUT", target: "/mybucket/" + key, body: body}
}

// newKMSKey creates a key on another node than the one that serves S3, and returns its name.
func (s *server) newKMSKey(users ...string) string {
	s.T.Helper()
	k, err := admin.CreateKMSKey.Call(s.T.Context(), cluster.Admin(3), admin.KMSKeyRequest{Name: rand.Text(), Users: users})
	s.Must(err)
	return k.Name
}

func (s *server) changeKMSKey(change admin.KMSKeyChange) {
	s.T.Helper()
	_, err := admin.ChangeKMSKey.Call(s.T.Context(), cluster.Admin(3), change)
	s.Must(err)
}

func defaultKMSKey(id string) request {
	return request{method: "PUT", target: "/mybucket?encryption", body: strings.Replace(encryptAll, "AES256</SSEAlgorithm>", "aws:kms</SSEAlgorithm><KMSMasterKeyID>"+id+"</KMSMasterKeyID>", 1)}
}

func (s *server) wantKMSKey(a answer, id string) {
	s.T.Helper()
	if a.header.Get(encrypt) != "aws:kms" || a.header.Get(kmsKeyID) != id {
		s.T.Errorf("encryption %q with key %q, want key %q", a.header.Get(encrypt), a.header.Get(kmsKeyID), id)
	}
}

// readsKMS expects an SSE-KMS object that both APIs read as it was written.
func (s *server) readsKMS(key, body, id string) {
	s.T.Helper()
	s.wantKMSKey(s.must(request{method: "HEAD", target: "/mybucket/" + key}, 200), id)
	a := s.must(request{target: "/mybucket/" + key}, 200)
	if s.wantKMSKey(a, id); a.body != body || a.header.Get(kmsContext) != "" || s.byQingStor(qsclient.Request{Method: "GET", Key: key}, "") != body {
		s.T.Errorf("%s has %d bytes, want %d; headers %v", key, len(a.body), len(body), a.header)
	}
}

func TestEveryWriteKeepsItsKMSKey(t *testing.T) {
	s := newBucket(t)
	name := s.newKMSKey()
	arn, long := "arn:aws:kms:us-east-1:111122223333:key/"+name, strings.Repeat("0123456789abcdef", 330_000)
	for key, body := range map[string]string{"long": long, "empty": ""} {
		a := s.must(putTo(key, body).kms(arn).with(kmsContext+": "+longContext), 200)
		if s.wantKMSKey(a, arn); a.header.Get(kmsContext) != longContext {
			t.Errorf("the response lacks the context: %v", a.header)
		}
		s.readsKMS(key, body, arn)
	}
	s.wantKMSKey(s.must(putTo("default", "x").with(encrypt+": aws:kms"), 200), "aws/s3")
	s.must(putTo("copy", "").copies("mybucket/long"), 200)
	s.byQingStor(qsclient.Request{Method: "PUT", Key: "moved", Header: http.Header{"X-Qs-Move-Source": {"/mybucket/copy"}}}, "")
	s.must(putTo("moved", "tail").with("X-Amz-Write-Offset-Bytes: 5280000"), 200) // rewrites, because the parts are shared
	s.readsKMS("moved", long+"tail", arn)
	s.refuses(putTo("moved", "x").encrypted().with("X-Amz-Write-Offset-Bytes: 5280004"), 400, "EncryptionTypeMismatch")

	conditions := `,{"x-amz-server-side-encryption":"aws:kms"},["starts-with","$x-amz-server-side-encryption-aws-kms-key-id",""]`
	s.wantKMSKey(s.must(signedForm(conditions, time.Now().Add(time.Hour), map[string]string{encrypt: "aws:kms", kmsKeyID: name, "key": "user/form"}), 204), name)
	s.readsKMS("user/form", "payload", name)

	created := s.must(request{method: "POST", target: "/mybucket/parts?uploads"}.kms(name), 200)
	s.wantKMSKey(created, name)
	upload := "parts?uploadId=" + decode[createdUpload](t, created).ID
	_, err := admin.RotateKMSKey.Call(t.Context(), cluster.Admin(3), admin.KMSKeyRotation{Name: name})
	s.Must(err)
	s.refuses(putTo(upload+"&partNumber=1", "x").encrypted(), 400, "InvalidRequest")
	s.refuses(putTo(upload+"&partNumber=1", "x").kms("aws/s3"), 400, "InvalidRequest")
	first, second := s.must(putTo(upload+"&partNumber=1", "").copies("mybucket/long"), 200), s.must(putTo(upload+"&partNumber=2", "end").kms(arn), 200)
	s.wantKMSKey(first, name)
	s.wantKMSKey(second, name)
	complete := request{method: "POST", target: "/mybucket/" + upload, body: "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" +
		decode[struct{ ETag string }](t, first).ETag + "</ETag></Part><Part><PartNumber>2</PartNumber><ETag>" + second.header.Get("ETag") + "</ETag></Part></CompleteMultipartUpload>"}
	s.refuses(complete.kms("aws/s3"), 400, "InvalidRequest")
	s.wantKMSKey(s.must(complete.kms(name), 200), name)
	s.readsKMS("parts", long+"end", name)

	// A rewrite would turn the multipart ETag into an MD5.
	other, etag := s.newKMSKey(), s.must(request{method: "HEAD", target: "/mybucket/parts"}, 200).header.Get("ETag")
	for _, change := range []request{putTo("parts", "").encrypted(), putTo("parts", "").kms(name), putTo("parts", "").kms(other)} {
		a := s.must(change.copies("mybucket/parts"), 200)
		if now := s.must(request{method: "HEAD", target: "/mybucket/parts"}, 200).header; now.Get("ETag") != etag || !slices.Contains(change.header, encrypt+": "+now.Get(encrypt)) || now.Get(kmsKeyID) != a.header.Get(kmsKeyID) {
			t.Errorf("after a copy onto itself with %q: %v", change.header, now)
		}
	}
	s.changeKMSKey(admin.KMSKeyChange{Name: name, Disabled: new(true)})
	s.readsKMS("parts", long+"end", other)
}

func TestInvalidKMSRequestsStoreNothing(t *testing.T) {
	s := newBucket(t)
	name := s.newKMSKey()
	s.refuses(putTo("k", "x").kms("missing"), 400, "KMS.NotFoundException")
	s.refuses(putTo("k", "x").with(kmsKeyID+": "+name), 400, "InvalidArgument")
	s.refuses(putTo("k", "x").kms(name).with(kmsContext+": {}"), 400, "InvalidArgument")
	s.refuses(putTo("k", "x").kms(name).withKey(ownKey, keyX), 400, "InvalidArgument")
	s.refuses(putTo("k", "x").with(encrypt+": aws:kms:dsse"), 501, "NotImplemented")
	s.refuses(request{target: "/mybucket/k"}.kms(name), 400, "InvalidArgument")
	s.refuses(defaultKMSKey("missing"), 400, "KMS.NotFoundException")
	s.must(request{target: "/mybucket/k"}, 404)
	s.must(request{target: "/mybucket?encryption"}, 404)
}

func TestDefaultKMSKeyOfABucket(t *testing.T) {
	s := newBucket(t)
	name, other := s.newKMSKey(), s.newKMSKey()
	s.must(putTo("plain", "x"), 200)
	s.must(defaultKMSKey(name), 200)
	if got := s.must(request{target: "/mybucket?encryption"}, 200).body; !strings.Contains(got, "<KMSMasterKeyID>"+name+"<") {
		t.Error(got)
	}
	s.must(putTo("put", "x"), 200)
	s.must(putTo("s3", "x").encrypted(), 200)
	s.reads("s3", "x", true)
	s.must(putTo("other", "x").kms(other), 200)
	s.readsKMS("other", "x", other)
	for _, source := range []string{"plain", "s3", "other"} {
		s.must(putTo("from-"+source, "").copies("mybucket/"+source), 200)
	}
	s.byQingStor(qsclient.Request{Method: "PUT", Key: "qingstor"}, "x")
	s.byQingStor(qsclient.Request{Method: "POST", Key: "log", Query: url.Values{"append": {""}, "position": {"0"}}}, "x")
	for _, key := range []string{"put", "from-plain", "from-s3", "from-other", "qingstor", "log"} {
		s.readsKMS(key, "x", name)
	}
}

func TestADisabledKMSKeyEndsReadsAndWrites(t *testing.T) {
	s := newBucket(t)
	name, body := s.newKMSKey(), strings.Repeat("x", 32<<20) // more than the socket buffers hold
	s.must(putTo("k", body).kms(name), 200)
	s.must(putTo("empty", "").kms(name), 200)
	download, err := client.Do(request{target: "/mybucket/k"}.build(t, s.endpoint))
	s.Must(err)
	defer download.Body.Close()

	s.changeKMSKey(admin.KMSKeyChange{Name: name, Disabled: new(true)})
	for _, r := range []request{{target: "/mybucket/k"}, {target: "/mybucket/empty"}, putTo("new", "x").kms(name), putTo("new", "").copies("mybucket/k").encrypted()} {
		s.refuses(r, 400, "KMS.DisabledException")
	}
	if a := s.must(request{target: "/mybucket/k"}.with("X-Amz-Checksum-Mode: ENABLED"), 400); a.header.Get("ETag")+a.header.Get("X-Amz-Checksum-Crc64nvme") != "" {
		t.Errorf("the error has the object's headers: %v", a.header)
	}
	if a := s.askQingStor(request{target: "/mybucket/k"}); a.status != 400 || !strings.Contains(a.body, "disabled") {
		t.Errorf("QingStor: %d %.200s", a.status, a.body)
	}
	if n, err := io.Copy(io.Discard, download.Body); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("the running download got %d bytes, %v", n, err)
	}
	s.wantKMSKey(s.must(request{method: "HEAD", target: "/mybucket/k"}, 200), name)
	s.must(request{method: "PUT", target: "/mybucket/k?tagging", body: "<Tagging>" + tagSet("k=v") + "</Tagging>"}, 200)
	s.changeKMSKey(admin.KMSKeyChange{Name: name, Disabled: new(false)})
	s.readsKMS("k", body, name)
}

func TestATenantCannotUseOrLearnAboutAnotherKMSKey(t *testing.T) {
	s := newBucket(t)
	user, err := cluster.Admin(3).AddUser(t.Context(), admin.UserRequest{ID: "usr-" + strings.ToLower(rand.Text()), Name: "tenant"})
	s.Must(err)
	key, err := cluster.Admin(3).AddKey(t.Context(), admin.KeyRequest{User: user.ID})
	s.Must(err)
	tenant := func(r request) request {
		r.signer = &signature.Signer{AccessKeyID: key.ID, Secret: key.Secret, Region: "eu-anywhere"}
		return r
	}
	anonymous := func(r request) request {
		r.spoil = func(r *http.Request) { r.Header.Del("Authorization") }
		return r
	}
	own, foreign, disabled := s.newKMSKey(user.ID), s.newKMSKey(), s.newKMSKey()
	s.changeKMSKey(admin.KMSKeyChange{Name: disabled, Disabled: new(true)})
	s.must(request{method: "DELETE", target: "/mybucket?publicAccessBlock"}, 204)
	s.applySetting("policy", 204, `{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":["arn:aws:s3:::mybucket","arn:aws:s3:::mybucket/*"]}}`)
	s.must(putTo("foreign", "secret").kms(foreign), 200)
	s.must(tenant(putTo("own", "x").kms(own)), 200)
	foreignUpload := "u?partNumber=1&uploadId=" + decode[createdUpload](t, s.must(request{method: "POST", target: "/mybucket/u?uploads"}.kms(foreign), 200)).ID
	completeForeign := request{method: "POST", target: "/mybucket/" + strings.Replace(foreignUpload, "partNumber=1&", "", 1), body: "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>" +
		s.must(putTo(foreignUpload, "x"), 200).header.Get("ETag") + "</ETag></Part></CompleteMultipartUpload>"}
	ownUpload := "u?partNumber=1&uploadId=" + decode[createdUpload](t, s.must(tenant(request{method: "POST", target: "/mybucket/u?uploads"}), 200)).ID

	message := func(id string) string {
		return decode[struct{ Message string }](t, s.must(tenant(putTo("k", "x").kms(id)), 400)).Message
	}
	if missing := message("missing"); message(foreign) != missing || message(disabled) != missing {
		t.Errorf("a missing key gets %q, a foreign one %q, and a disabled one %q", missing, message(foreign), message(disabled))
	}
	s.must(tenant(request{method: "PUT", target: "/theirs"}), 200)
	s.refuses(tenant(request{method: "PUT", target: "/theirs?encryption", body: defaultKMSKey(foreign).body}), 400, "KMS.NotFoundException")
	s.must(tenant(request{method: "DELETE", target: "/theirs"}), 204)
	for status, requests := range map[int][]request{
		200: {{method: "HEAD", target: "/mybucket/foreign"}, {target: "/mybucket?list-type=2&metadata=true"}},
		403: {
			{target: "/mybucket/foreign"}, putTo("k", "").copies("mybucket/foreign").kms(own), putTo("k", "").copies("mybucket/foreign").encrypted(),
			putTo(ownUpload, "").copies("mybucket/foreign"), putTo(foreignUpload, "x"), completeForeign,
			putTo("foreign", "x").with("X-Amz-Write-Offset-Bytes: 6"),
		},
	} {
		for _, r := range requests {
			if a := s.must(tenant(r), status); a.header.Get(kmsKeyID) != "" || strings.Contains(a.body, foreign) {
				t.Errorf("%s %s reveals the key: %v %s", r.method, r.target, a.header, a.body)
			}
		}
	}

	s.applySetting("encryption", 200, defaultKMSKey(foreign).body)
	for question, allowed := range map[[2]string]bool{{"s3:GetObject", "own"}: true, {"s3:GetObject", "foreign"}: false, {"s3:PutObject", "new"}: false, {"s3:DeleteObject", "foreign"}: true} {
		x, err := cluster.Admin(1).Explain(t.Context(), admin.Question{User: user.ID, Action: question[0], Bucket: "mybucket", Object: question[1]})
		if err != nil || x.Allowed != allowed || !allowed && !strings.Contains(x.Reason, foreign) {
			t.Errorf("explain %q: %+v, %v", question, x, err)
		}
	}

	for access, status := range map[admin.KMSAccess]int{admin.KMSListedUsers: 403, admin.KMSAllUsers: 403, admin.KMSPublic: 200} {
		s.changeKMSKey(admin.KMSKeyChange{Name: own, Access: access})
		s.must(anonymous(request{target: "/mybucket/own"}), status)
	}
	s.changeKMSKey(admin.KMSKeyChange{Name: own, Access: admin.KMSListedUsers, Revoke: []string{user.ID}})
	s.refuses(tenant(request{target: "/mybucket/own"}), 403, "AccessDenied")
}

func TestPolicyConditionsSeeTheKMSKeyInAnySpelling(t *testing.T) {
	s := newBucket(t)
	name, other := s.newKMSKey(), s.newKMSKey()
	deny := func(operator, value string) {
		s.applySetting("policy", 204, `{"Version":"2012-10-17","Statement":{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::mybucket/*",`+
			`"Condition":{"`+operator+`":{"s3:x-amz-server-side-encryption-aws-kms-key-id":"`+value+`"}}}}`)
	}
	for _, c := range [][2]string{
		{"StringNotEquals", name},
		{"ArnNotEquals", "arn:aws:kms:us-east-1:111122223333:key/" + name},
		{"StringNotLike", "arn:aws:kms:*:*:key/" + name[:20] + "*"},
		{"StringNotLike", "*/" + name},
		{"StringNotLike", "arn:aws:kms:*key/" + name},
		{"ArnNotLike", "arn:aws:kms:*:*:*alias/" + name},
	} {
		deny(c[0], c[1])
		s.must(putTo("k", "x").kms("alias/"+name), 200)
		s.must(putTo("k", "x").kms(other), 403)
		s.must(putTo("k", "").copies("mybucket/k").encrypted(), 403)
		created := s.must(request{method: "POST", target: "/mybucket/u?uploads"}.kms(name), 200)
		s.must(putTo("u?partNumber=1&uploadId="+decode[createdUpload](t, created).ID, "x"), 200)
	}
	deny("StringEquals", other)
	s.must(putTo("k", "x").kms("arn:aws:kms:"+other), 403)
	deny("StringLike", "*/"+other)
	s.must(putTo("k", "x").kms("arn:aws:kms:us-east-1:111122223333:key/"+other), 403)
	deny("StringEquals", "*/"+other)
	s.must(putTo("k", "x").kms(other), 200)
}
