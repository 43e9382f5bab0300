package apitest

import (
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestAGrantEndsWithItsUser(t *testing.T) {
	l := newPermissionLab(t)
	ctx, read := t.Context(), call("GET", "/object", "")
	newBob := func(policies ...string) {
		_, err := l.admin.AddUser(ctx, admin.UserRequest{Name: "bob", Restricted: true, Policies: policies})
		l.Must(err)
		l.user = l.addKey(admin.KeyRequest{User: "usr-bob"})
	}
	const isBob = `"StringEquals":{"aws:username":"bob"}`
	for name, grant := range map[string]func(){
		"principal": func() { l.setPolicy(l.bucket, rule("Allow", "usr-bob", "GetObject:*", "")) },
		"condition": func() { l.setPolicy(l.bucket, rule("Allow", "*", "GetObject:*", isBob)) },
		"identity policy": func() {
			_, err := l.admin.PutPolicy(ctx, "shared", identityPolicy(l.bucket, rule("Allow", "", "GetObject:*", isBob)))
			l.Must(err)
		},
		"QingStor policy": func() {
			l.prepare(viaQingStor, call("PUT", "?policy",
				`{"statement":[{"id":"1","user":"usr-bob","action":"get_object","effect":"allow","resource":"mybucket/*"}]}`))
		},
		"ACL": func() {
			l.prepare(viaQingStor, call("PUT", "?acl", `{"acl":[{"grantee":{"type":"user","id":"usr-bob"},"permission":"READ"}]}`))
		},
	} {
		l.run(t, name, func(*testing.T) {
			l.newBucket()
			_, err := l.admin.PutPolicy(ctx, "shared", identityPolicy(l.bucket, rule("Allow", "", "ListBucket", "")))
			l.Must(err)
			newBob("shared")
			for range 2 { // the second time, the new user is granted access on purpose
				grant()
				l.expectSuccess(viaS3, read)
				l.Must(l.admin.DeleteKey(ctx, l.user.key))
				l.Must(l.admin.DeleteUser(ctx, "usr-bob"))
				newBob("shared")
				l.expectDenied(viaS3, read)
				l.expectDenied(viaQingStor, read)
			}
			l.Must(l.admin.DeleteKey(ctx, l.user.key))
			l.Must(l.admin.DeleteUser(ctx, "usr-bob"))
		})
	}
}
