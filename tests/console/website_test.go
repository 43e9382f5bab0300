package console

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// websiteDomain has subdomains that resolve to loopback in the browser.
const websiteDomain = "sites.test"

func serveWebsites(c *node.Config) {
	c.WebsiteListen, c.WebsiteDomains = "127.0.0.1:0", []string{websiteDomain}
}

// website returns what a node reports about the website of a bucket.
func (s *site) website(node int, bucket string) admin.Website {
	s.T.Helper()
	w, err := admin.ShowWebsite.Call(s.T.Context(), s.Admin(node), bucket)
	s.Must(err)
	return w
}

// awaitPage opens a page until it has a status and a text, because nodes cache settings for a second.
func (b *browser) awaitPage(address, status, text string) {
	b.t.Helper()
	b.until(func() bool {
		b.eval("window.left = true")
		b.call("Page.navigate", object{"url": address}, nil)
		b.await("!window.left && document.readyState === 'complete'")
		return b.eval("performance.getEntriesByType('navigation')[0].responseStatus") == status && strings.Contains(b.text(), text)
	}, func() string { return fmt.Sprintf("status %s and %q at %s", status, text, address) })
}

func TestWebsites(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startProxiedSite(t, 1, serveWebsites)
	b.run("settings", func(b *browser) { settingsPage{b, s, "app"}.testWebsite() })
	b.run("Hugo on one node", func(b *browser) { testHugo(b, s, 1) })
	b.run("Hugo on three nodes", func(b *browser) { testHugo(b, startSite(b.t, 3, serveWebsites), 3) })
}

func (p settingsPage) testWebsite() {
	p.s.s3("PUT", "/app", "")
	p.s.s3("PUT", "/app/index.html", "<h1>My application</h1>", "Content-Type", "text/html")
	p.store("policy", `{"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::app/drafts/*"}]}`)
	p.store("publicAccessBlock", "<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>")
	p.signIn(p.s.console(1), rootKey)
	p.show("website")
	p.click("Publish website")
	p.awaitText("All objects in this bucket become public")
	p.checkView("website-publish")
	p.fill("Error document", settingsMarkup)
	p.click("Single-page application")
	p.click("Make public")
	p.awaitText("Block Public Access is enabled")
	p.expect("website", "NoSuchWebsiteConfiguration")
	p.s.s3("DELETE", "/app?publicAccessBlock", "")
	p.submit("Make public")
	w := p.s.website(1, "app")
	if !w.SPA || !w.Public || w.Rules != 0 {
		p.t.Fatalf("published: %+v", w)
	}
	p.awaitText("Published", w.URL, settingsMarkup)
	p.checkView("website")
	p.awaitPage(w.URL+"users/7", "200", "My application")

	_, err := admin.PublishWebsite.Call(p.t.Context(), p.s.admin, admin.WebsiteChange{Bucket: "app"})
	p.must(err)
	p.store("website", `<WebsiteConfiguration><IndexDocument><Suffix>a.html</Suffix></IndexDocument>
		<RoutingRules><RoutingRule><Redirect><ReplaceKeyWith>a&amp;b</ReplaceKeyWith></Redirect></RoutingRule></RoutingRules></WebsiteConfiguration>`)
	p.show("website")
	p.click("Edit")
	p.fill("Index document", "b.html")
	p.submit("Save")
	p.expect("website", "b.html", "a&amp;b")

	p.show("public")
	p.click("Add public access")
	p.fill("Prefix", "images/")
	p.submit("Make public")
	p.show("website")
	p.click("Unpublish")
	p.submit("Unpublish website")
	p.awaitText("Not published", "other public access")
	p.expect("policy", "app/drafts/*", "app/images/*")
	if policy := p.stored("policy"); strings.Contains(policy, "app/*") {
		p.t.Errorf("the bucket is still public: %s", policy)
	}
}

// testWebsiteRefusal needs a node without a website listener.
func (p settingsPage) testWebsiteRefusal() {
	p.store("policy", `{"Id":"`+strings.Repeat("a", 20<<10-150)+`","Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::website/a"}]}`)
	p.show("website")
	p.awaitText("listener of this server is off")
	p.click("Publish website")
	p.click("Make public")
	p.awaitText("must not exceed")
	p.expect("website", "NoSuchWebsiteConfiguration")
}

func testHugo(b *browser, s *site, nodes int) {
	if _, err := exec.LookPath("hugo"); err != nil {
		b.t.Skip("SKIPPED:", err)
	}
	s.s3("PUT", "/blog", "")
	w, err := admin.PublishWebsite.Call(b.t.Context(), s.admin, admin.WebsiteChange{Bucket: "blog", Error: new("404.html")})
	b.must(err)
	dir := b.t.TempDir()
	b.must(os.CopyFS(dir, os.DirFS("testdata/hugo")))
	config, err := os.ReadFile("testdata/hugo/config.toml")
	b.must(err)
	b.must(os.WriteFile(filepath.Join(dir, "config.toml"), []byte(strings.Replace(string(config), "127.0.0.1:9000", s.Addrs(nodes).S3, 1)), 0o600))
	deploy := func(want string) {
		cmd := exec.CommandContext(b.t.Context(), "sh", "-c", `rm -rf public && hugo --baseURL "$0" && hugo deploy`, w.URL)
		cmd.Dir, cmd.Env = dir, []string{
			"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "TMPDIR=" + dir, "AWS_EC2_METADATA_DISABLED=true",
			"AWS_ACCESS_KEY_ID=" + rootKey.id, "AWS_SECRET_ACCESS_KEY=" + rootKey.secret,
		}
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
			b.t.Fatalf("hugo: %v, want %q:\n%s", err, want, out)
		}
	}
	deploy("Success!")
	deploy("No changes required")
	for i := 1; i <= nodes; i++ {
		address := s.website(i, "blog").URL
		b.awaitPage(address, "200", "Field notes")
		b.await("getComputedStyle(document.querySelector('h1')).color === 'rgb(1, 2, 3)' && document.body.dataset.cache === 'max-age=3600 gzip'")
		b.click("Café")
		b.awaitText("The first post.")
		b.awaitPage(address+"posts", "200", "Café")
		b.await("location.pathname === '/posts/'")
		b.awaitPage(address+"missing/", "404", "No such page")
	}
	b.must(os.Remove(filepath.Join(dir, "content/posts/first.md")))
	deploy("Success!")
	b.awaitPage(w.URL+"posts/caf%C3%A9/?again", "404", "No such page")
}
