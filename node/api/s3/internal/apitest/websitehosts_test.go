package apitest

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestEachHostHasOneOwner(t *testing.T) {
	l := newPermissionLabOf(t, 1, func(c *node.Config) {
		c.WebsiteListen, c.WebsiteDomains = "127.0.0.1:0", []string{"web.in.sites.test"}
		c.BaseDomains, c.S3URL = append(c.BaseDomains, "api.sites.test"), "https://s3.sites.test"
	})
	other, err := l.admin.AddUser(t.Context(), admin.UserRequest{Name: "other"})
	l.Must(err)
	key, err := l.admin.AddKey(t.Context(), admin.KeyRequest{User: other.ID})
	l.Must(err)
	alice, bob := l.user, identity{other.ID, key.ID, key.Secret}
	expect := func(who identity, api bool, bucket string, r request, status int) {
		t.Helper()
		l.bucket = bucket
		if a := l.send(who, api, r); a.status != status {
			t.Errorf("%s: %s %s %s = %d %s, want %d", bucket, r.method, r.target, r.body, a.status, a.body, status)
		}
	}
	publish := func(who identity, bucket string) {
		t.Helper()
		expect(who, viaS3, bucket, call("PUT", "", ""), 200)
		expect(who, viaS3, bucket, call("PUT", "/index.html", "["+bucket+"]"), 200)
		expect(who, viaS3, bucket, call("PUT", "?website", siteOf(siteIndex)), 200)
		expect(who, viaS3, bucket, call("PUT", "?policy", bucketPolicy(bucket, rule("Allow", "*", "GetObject:*", ""))), 204)
	}
	bind := func(host string) request { return call("PUT", "?cname", `{"domain":"`+host+`"}`) }
	serves := func(host, bucket string) {
		t.Helper()
		l.visit(request{target: "/", host: host}, 200, "["+bucket+"]")
	}
	publish(alice, "www.sites.test")
	publish(alice, "alices")
	publish(bob, "bobs-site")

	for _, host := range []string{"www.sites.test", "web.in.sites.test", "alices.web.in.sites.test", "in.sites.test", "s3.sites.test", "a.api.sites.test"} {
		expect(bob, viaQingStor, "bobs-site", bind(host), 400)
	}
	serves("www.sites.test", "www.sites.test")
	expect(bob, viaQingStor, "bobs-site", bind("bob.sites.test"), 200)
	expect(alice, viaS3, "bob.sites.test", call("PUT", "", ""), 409)
	if err := l.admin.CreateBucket(t.Context(), admin.NewBucket{Name: "bob.sites.test"}); !errors.Is(err, admin.ErrRefused) {
		t.Errorf("an operator creates a bucket with a bound name: %v", err)
	}
	applied, err := l.admin.Provision(t.Context(), admin.Provisioning{Document: "buckets:\n  - name: bob.sites.test\n"})
	if err != nil || len(applied.Names(admin.ProvisionConflict)) != 1 {
		t.Errorf("a document creates a bucket with a bound name: %+v, %v", applied, err)
	}
	for _, host := range []string{"web.in.sites.test", "sites.test", "api.sites.test", "alices.api.sites.test", "s3.sites.test", "localhost"} {
		publish(bob, host)
		l.visit(request{target: "/", host: host}, 404, "")
	}
	expect(bob, viaS3, "sites.test", call("DELETE", "/index.html", ""), 204)
	expect(bob, viaS3, "sites.test", call("DELETE", "", ""), 204)
	publish(root, "sites.test")
	serves("sites.test", "sites.test")

	expect(alice, viaQingStor, "alices", bind("old.sites.test"), 200) // one owner may have both
	publish(alice, "old.sites.test")
	serves("old.sites.test", "alices")
}
