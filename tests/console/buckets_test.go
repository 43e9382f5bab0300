package console

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestBucketList(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b := startBrowser(t)
	s := startSite(t, 1, func(c *node.Config) {
		c.Buckets = []string{"assets:download"}
		for i := range 119 {
			c.Buckets = append(c.Buckets, fmt.Sprintf("many-%03d", i))
		}
	})
	s.s3("PUT", "/assets/a", strings.Repeat("x", 2048))
	s.s3("PUT", "/many-118/a", strings.Repeat("x", 3072))

	b.run("pages", func(b *browser) {
		b.signIn(s.console(1), rootKey)
		b.awaitText("assets Public 1 2 KiB", "1–50 of 120 buckets")
		b.await(`performance.getEntriesByType('resource').filter(e => /api\/(s3|buckets)/.test(e.name)).length === 2`)
		b.click("Next page")
		b.awaitText("51–100 of 120 buckets", "many-049 0 0 B")
		b.fill("Filter buckets", "Y-11")
		b.awaitText("9 buckets", "many-118 1 3 KiB")
		b.checkView("buckets-filtered")
		b.click("Open by name")
		b.fill("Bucket name", "missing")
		b.click("Open")
		b.awaitText("No bucket has this name")
		b.fill("Bucket name", "assets")
		b.click("Open")
		b.await("location.hash === '#/objects?bucket=assets'")
	})

	b.run("create", func(b *browser) {
		owner := s.newUser("owner")
		b.signIn(s.console(1), owner)
		b.awaitText("No buckets yet")
		b.checkView("buckets-empty")
		for _, c := range []struct{ bucket, option, setting string }{{"kept", "Versioning", "versioning"}, {"locked", "Object Lock", "object-lock"}} {
			b.click("Create bucket")
			b.click(c.option)
			for _, bad := range [][2]string{{"assets", "Another user has"}, {"-a-", "must start and end"}} {
				b.fill("Bucket name", bad[0])
				b.click("Create bucket")
				b.awaitText(bad[1])
			}
			b.fill("Bucket name", c.bucket)
			if c.bucket == "locked" {
				b.checkView("buckets-create")
			}
			b.click("Create bucket")
			b.await(js("location.hash === %s", "#/objects?bucket="+c.bucket))
			if r := s.s3As(owner, "GET", "/"+c.bucket+"?"+c.setting, ""); !strings.Contains(r.Body, ">Enabled<") {
				b.t.Errorf("%s of %s: %s", c.setting, c.bucket, r.Body)
			}
			b.goTo("#/buckets")
			b.awaitText(c.bucket + " 0 0 B")
		}
		s.s3As(owner, "PUT", "/listed-by-anyone", "", "X-Amz-Object-Ownership", "ObjectWriter", "X-Amz-Acl", "public-read")
		b.reload()
		b.awaitText("listed-by-anyone Public")
		b.checkView("buckets")
		b.click("Connect a client")
		b.awaitText("AWS_ACCESS_KEY_ID=" + owner.id)
		b.awaitText(`aws --endpoint-url "$AWS_ENDPOINT_URL" s3 ls`)
		b.checkView("buckets-connect")
	})
}

func TestBucketSummaries(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	s := startSite(t, 1, func(c *node.Config) { c.Buckets = []string{"open:download", "blocked:download", "shared", "denied"} })
	s.s3("PUT", "/open/a", "text")
	s.s3("PUT", "/blocked?publicAccessBlock", "<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>")
	s.storeByQingStor("shared", "acl", `{"acl":[{"grantee":{"type":"group","name":"QS_ALL_USERS"},"permission":"READ"}]}`)
	s.s3("PUT", "/denied?policy", `{"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:GetBucketStats","Resource":"arn:aws:s3:::denied",
		"Condition":{"StringEquals":{"s3:authType":"REST-HEADER"}}}}`)
	get := func(key accessKey, query string) response {
		var session struct{ Token string }
		r := s.fetch("POST", s.console(1)+"api/session", js(`{"access_key":%s,"secret_key":%s}`, key.id, key.secret), "Content-Type", "application/json")
		s.Must(json.Unmarshal([]byte(r.Body), &session))
		return s.fetch("GET", s.console(1)+"api/buckets?"+query, "", "Authorization", "Bearer "+session.Token)
	}
	scoped := func(prefix string) accessKey {
		return s.newKey(admin.KeyRequest{BucketScope: admin.BucketScope{Bucket: "open", Prefix: prefix}})
	}
	for who, c := range map[string]struct {
		key  accessKey
		want string
	}{
		"owner":      {rootKey, "open public=true bytes=4, blocked public=false bytes=0, shared public=true bytes=0, denied public=false"},
		"bucket key": {scoped(""), "open bytes=4, blocked, shared, denied"},
		"prefix key": {scoped("a/"), "open, blocked, shared, denied"},
		"stranger":   {s.newUser("stranger"), "open, blocked, shared, denied"},
	} {
		var list struct {
			Buckets []struct {
				Name   string
				Public *bool
				Usage  *struct{ Bytes int }
			}
		}
		s.Must(json.Unmarshal([]byte(get(c.key, "bucket=open&bucket=blocked&bucket=missing&bucket=%2F&bucket=shared&bucket=denied").Body), &list))
		var got []string
		for _, b := range list.Buckets {
			if b.Public != nil {
				b.Name += fmt.Sprint(" public=", *b.Public)
			}
			if b.Usage != nil {
				b.Name += fmt.Sprint(" bytes=", b.Usage.Bytes)
			}
			got = append(got, b.Name)
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("the %s sees %q, want %q", who, got, c.want)
		}
	}
	for _, query := range []string{"", "bucket=open&prefix=a", strings.Repeat("bucket=open&", 101)} {
		if r := get(rootKey, query); r.Status != 400 {
			t.Errorf("the query %.40q: %d %s", query, r.Status, r.Body)
		}
	}
}
