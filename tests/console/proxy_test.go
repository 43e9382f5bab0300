package console

import (
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestBehindProxy(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startProxiedSite(t, 1, func(cfg *node.Config) { cfg.ConsoleURL = "http://" + consoleHost + proxyPath })
	s.s3("PUT", "/docs", "")
	s.s3("PUT", "/docs/team/plan.txt", "the plan")

	for name, address := range map[string]string{"removed": s.console(1), "kept": s.startNginx("http://" + s.Addrs(1).Console)} {
		b.run("the path is "+name, func(b *browser) {
			if r := s.do(s.request("GET", strings.Replace(address, consoleHost, "127.0.0.1", 1), "", nil)); r.Status != http.StatusUnauthorized {
				b.t.Fatalf("without the password: status %d", r.Status)
			}
			b.signIn(address+objectsRoute("docs", "prefix", name+"/"), accessKey{rootKey.id, rootKey.secret + " "})
			b.pickFiles("Upload files", b.randomFile("file.bin", 100))
			b.await("!!document.querySelector('main table')?.innerText.includes('file.bin')")
			_, content := b.download(func() { b.click("Download file.bin") })
			if r := s.s3As(rootKey, "GET", "/docs/"+name+"/file.bin", ""); r.Body != string(content) || r.Header.Get("Cache-Control") != "" {
				b.t.Errorf("downloaded %q, stored %+v", content, r)
			}
		})
	}

	b.run("tabs share a session", func(b *browser) {
		b.signIn(s.console(1), rootKey)
		first := b.session
		another := func() string {
			b.newTab()
			b.open(s.console(1) + objectsRoute("docs", "prefix", "team/"))
			b.awaitText("plan.txt")
			return b.session
		}
		second, away := another(), another()
		b.open("http://" + s.Addrs(1).Console)
		b.session = first
		b.click("Sign out")
		b.session = second
		b.await(signInPage)
		b.send("Page.close", object{})
		b.session = away
		b.open(s.console(1))
		b.await(signInPage)
		b.awaitText("partd config keys")
		b.submitKey(rootKey)
		b.awaitText("Open by name")
		b.send("Page.close", object{})
		b.session = first
		b.click("Sign out")
	})

	b.run("the password outlasts a session", func(b *browser) {
		key := s.newUser("leaver")
		b.signIn(s.console(1), key)
		s.Must(s.admin.SetKey(t.Context(), key.id, true))
		b.goTo("#/cluster")
		b.awaitText("Your session has ended.")
		b.submitKey(rootKey)
		b.awaitText("S3 endpoint", "Figures cover")
		b.awaitNoText("min ago")
	})

	b.run("the password outlasts a request without a token", func(b *browser) {
		b.signIn(s.console(1), rootKey)
		if status := b.eval("sessionStorage.clear(); import('./lib/api.js').then(m => m.s3('GET')).catch(error => error.status)"); status != "401" {
			b.t.Fatalf("the request ended with %s", status)
		}
		b.reload()
		b.await(signInPage)
	})

	b.run("an administrator learns of other buckets", func(b *browser) {
		s.s3As(s.newUser("owner"), "PUT", "/theirs", "")
		b.signIn(s.console(1), rootKey)
		b.awaitText("Other users own 1 bucket not listed here: theirs.")
		b.checkView("buckets-of-others")
	})

	b.run("a limited key lands in its prefix", func(b *browser) {
		b.signIn(s.console(1), s.newKey(admin.KeyRequest{BucketScope: admin.BucketScope{Bucket: "docs", Prefix: "team/", Access: admin.ReadOnly}}))
		b.awaitText("Read-only key", "docs/team/", "1 bucket")
		b.awaitNoText("root")
		b.awaitNoText("Create bucket")
		b.click("docs")
		b.awaitText("plan.txt")
		b.awaitNoText("Upload files")
		b.checkView("objects-read-only-key")
	})
}
