package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

func TestWebsite(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	need(t, "hugo")
	m := cluster(t, 1, 0)[0]
	m.follow("guides/website.md#enable-websites")
	wantPage := func(text string) {
		t.Helper()
		if out := m.await("guides/website.md#publish-a-site", 3); !strings.Contains(out, text) {
			t.Errorf("the page lacks %q:\n%s", text, out)
		}
	}
	m.run("mkdir public layouts && echo uploaded >public/index.html && echo generated >layouts/index.html")
	m.follow("guides/website.md#publish-a-site", 1, 2)
	wantPage("uploaded")
	m.run("echo 127.0.0.1 blog.sites.example.com >>/etc/hosts")
	if out := m.follow("guides/website.md#use-your-own-domain"); !strings.Contains(out, "uploaded") {
		t.Errorf("the site's own domain serves:\n%s", out)
	}
	wantPage("uploaded")
	m.run("cat >config.toml <<'EOF'\n" + manual.Read(t, "guides/website.md#deploy-with-hugo").Blocks[0].Text + "\nEOF")
	m.follow("guides/website.md#deploy-with-hugo")
	wantPage("generated")
	m.follow("guides/website.md#unpublish-a-site")
	m.until("curl -s http://127.0.0.1:9000/blog/index.html | grep AccessDenied")
}
