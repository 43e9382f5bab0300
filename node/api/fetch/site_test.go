package fetch

import (
	"errors"
	"strings"
	"testing"
)

func TestKeysStayBelowTheSite(t *testing.T) {
	for _, c := range []struct{ site, key, want string }{
		{"site.test", "a", "http://site.test/a"},
		{"http://site.test", ".other.test/a", "http://site.test/.other.test/a"},
		{"http://site.test", "@other.test", "http://site.test/%40other.test"},
		{"https://site.test:8443/img", "-old/a", "https://site.test:8443/img/-old/a"},
		{"http://site.test/a%20b/", "c d+e?f#g/é", "http://site.test/a%20b/c%20d%2Be%3Ff%23g/%C3%A9"},
		{"http://site.test/img/", "%2e%2e%2Fa\r\n", "http://site.test/img/%252e%252e%252Fa%0D%0A"},
	} {
		if u, err := (Mirror{c.site}).locate(c.key); err != nil || u.String() != c.want {
			t.Errorf("%q at %s = %v, %v; want %s", c.key, c.site, u, err, c.want)
		}
	}
	for key, want := range map[string]bool{"..": true, "a/../b": true, "./a": true, `a\..\b`: true, "..;/a": true, "a..b/...": false, ".a/b.": false} {
		if hasDotSegment(key) != want {
			t.Errorf("hasDotSegment(%q) = %t", key, !want)
		}
	}
}

func TestSitesThatAreRefused(t *testing.T) {
	f := New(Config{Hosts: []string{"site.test", "127.0.0.1"}})
	admit := func(f *Fetcher, site string) error {
		base, err := Mirror{site}.base()
		if err != nil {
			return err
		}
		return f.admit(base) // opens no connection
	}
	for _, site := range []string{
		"", "http://", "ftp://site.test/", "http://user:secret@site.test/", "http://site.test/?a=", "http://site.test/#",
		"http://site.test/" + strings.Repeat("a", maxSite), "http://site.test:8080/", "http://other.test/", "http://127.0.0.1/",
	} {
		if err := admit(f, site); !errors.Is(err, ErrInvalidSite) {
			t.Errorf("%.50q: %v", site, err)
		}
	}
	if err := admit(f, "http://Site.test:80/image/"); err != nil {
		t.Error(err)
	}
	if err := admit(New(Config{}), "http://site.test/"); !errors.Is(err, ErrInvalidSite) {
		t.Errorf("without fetch_hosts: %v", err)
	}
}
