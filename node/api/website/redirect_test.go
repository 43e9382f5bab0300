package website

import (
	"encoding/xml"
	"net/url"
	"strings"
	"testing"
)

func plain(location string) bool {
	return !strings.ContainsFunc(location, func(c rune) bool { return c <= ' ' || c > '~' || c == '\\' })
}

func FuzzRedirectsKeepTheirHost(f *testing.F) {
	const strip = `<WebsiteConfiguration><IndexDocument><Suffix>i</Suffix></IndexDocument>
		<RoutingRules><RoutingRule><Redirect><ReplaceKeyPrefixWith/></Redirect></RoutingRule></RoutingRules></WebsiteConfiguration>`
	for _, text := range []string{"", "/b.test", `\b.test`, "\t/b.test", "@b.test", "a\r\nB: c", "ä?#%"} {
		f.Add(strip, text, text)
	}
	f.Fuzz(func(t *testing.T, document, key, query string) {
		q := Request{Origin{"a.test", "http"}, key, query}
		if u, err := url.Parse(q.Folder()); err != nil || u.Host != "" || u.Path != "/"+key+"/" || !plain(q.Folder()) {
			t.Errorf("the folder of %q is %q: %v", key, q.Folder(), err)
		}
		var c Config
		if xml.Unmarshal([]byte(document), &c) != nil || c.Check() != nil {
			return
		}
		if r, ok := c.Match(key, 0); ok {
			if _, to := r.Location(q); !plain(to) || r.Redirect.Origin == (Origin{}) && !strings.HasPrefix(to, "http://a.test/") {
				t.Errorf("%q redirects to %q", key, to)
			}
		}
	})
}
