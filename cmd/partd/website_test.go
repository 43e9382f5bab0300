package main

import (
	"strings"
	"testing"
)

func TestWebsiteSettingsAreValidated(t *testing.T) {
	for yaml, refusal := range map[string]string{
		"website_listen: off":                   "",
		"website_listen: ':9002'":               "",
		"website_listen: 9002":                  "website_listen",
		"website_listen: auto":                  "website_listen",
		"website_listen: ':99999'":              "website_listen",
		"website_listen: http://localhost:9002": "website_listen",

		"website_listen: ':9005'\nconsole_listen: 127.0.0.1:9005": "both use port 9005",

		"website_domains: [a.test, '*.B.test', c.test.]": "",
		"website_domains: [a.test, 'https://b.test']":    `"https://b.test" in website_domains`,
		"website_domains: ['a.test:9002']":               "in website_domains",
		"website_domains: [a.test/sites]":                "in website_domains",
		"website_domains: [a..test]":                     "in website_domains",
		"website_domains: [127.0.0.1]":                   "in website_domains",

		"website_domains: [a.test]\nwebsite_url: https://A.test:8443/": "",
		"website_domains: [a.test]\nwebsite_url: https://b.test":       "must be one of website_domains",
	} {
		status, _, stderr := partd(t, required(), "config", "check", "--data-dir", t.TempDir(), "--config", writeFile(t, yaml))
		if (status == exitDone) != (refusal == "") || !strings.Contains(stderr, refusal) {
			t.Errorf("%q: status %d, want the error %q:\n%s", yaml, status, refusal, stderr)
		}
	}
}
