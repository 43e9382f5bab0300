package apitest

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

func TestReadsNeedTheKMSKey(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1)
	root, alice, bob := f.root(), f.newUser("alice"), f.newUser("bob")
	_, err := admin.CreateKMSKey.Call(t.Context(), f.admin, admin.KMSKeyRequest{Name: "team", Users: []string{"usr-alice"}})
	f.Must(err)
	change := func(c admin.KMSKeyChange) {
		c.Name = "team"
		_, err := admin.ChangeKMSKey.Call(t.Context(), f.admin, c)
		f.Must(err)
	}
	f.put(root, "files", "", "")
	f.want(204, f.signed(root, call{method: "PUT", bucket: "files", query: "policy=", body: `{"Version":"2012-10-17","Statement":[
		{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::files/*"}]}`}))
	f.put(root, "files", "plain", "text")
	contents := map[string]string{"secret": "hidden", "empty": ""}
	for key, body := range contents {
		put := f.want(200, f.viaConsole(root, call{"PUT", "files", key, "", body,
			[]string{sse.AlgorithmHeader, "aws:kms", sse.KeyIDHeader, "team", sse.ContextHeader, "eyJhIjoiYiJ9"}}))
		if m, _ := sse.FromHeader(put.header); m != (sse.Mode{Algorithm: sse.KMS, KeyID: "team", Context: `{"a":"b"}`}) {
			t.Errorf("the response to the upload has %+v", m)
		}
	}
	publicURL := func(key string) string {
		return f.want(200, f.post(alice, "public-url", fields{"bucket": "files", "key": key})).field("url")
	}
	zipOf := func(u user) map[string]string {
		return f.unzip(f.post(u, "zip", fields{"bucket": "files", "files": []string{"plain", "secret", "empty"}}))
	}
	refused := func(u user, status int, code, reason string) {
		t.Helper()
		for key := range contents {
			ticket := f.want(status, f.post(u, "ticket", fields{"bucket": "files", "key": key}))
			link := f.want(status, f.post(u, "share", fields{"bucket": "files", "key": key, "seconds": 60}))
			if ticket.code() != code || link.code() != code {
				t.Errorf("%s: got %s and %s, want %s", key, ticket.body, link.body, code)
			}
		}
		if files := zipOf(u); len(files) != 2 || files["plain"] != "text" || strings.Count(files["_OMITTED-FILES.txt"], reason) != 2 {
			t.Errorf("%s: the ZIP has %q", code, files)
		}
	}

	for key, body := range contents {
		for _, address := range []string{f.ticket(alice, "files", key), f.link(alice, "files", key)} {
			if got := f.want(200, f.get(address)).body; got != body {
				t.Errorf("%s returns %q", address, got)
			}
		}
		if address := publicURL(key); address != "" {
			t.Errorf("anonymous requests may not use the key, but the public URL is %s", address)
		}
	}
	if files := zipOf(alice); len(files) != 3 || files["secret"] != "hidden" {
		t.Errorf("the ZIP has %q", files)
	}
	refused(bob, 403, "AccessDenied", "not allowed to use the KMS key")

	ticket, link := f.ticket(alice, "files", "secret"), f.link(alice, "files", "secret")
	change(admin.KMSKeyChange{Revoke: []string{"usr-alice"}})
	f.want(403, f.get(ticket))
	f.want(403, f.get(link))

	change(admin.KMSKeyChange{Access: admin.KMSPublic})
	f.want(200, f.get(publicURL("secret")))

	change(admin.KMSKeyChange{Disabled: new(true)})
	refused(alice, 400, "KMS.DisabledException", "is disabled")

	deletion, err := admin.DeleteKMSKey.Call(t.Context(), f.admin, admin.KMSKeyDeletion{Name: "team", AllowDataLoss: true})
	if err != nil || !deletion.Deleted {
		t.Fatalf("delete the key: %+v, %v", deletion, err)
	}
	refused(alice, 400, "KMS.NotFoundException", "does not exist")
}
