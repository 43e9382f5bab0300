package transit

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestValidate(t *testing.T) {
	const address = "https://vault.example.com:8200"
	at := func(address string) Config { return Config{Address: address, TokenFile: "f"} }
	for want, configs := range map[string][]Config{
		"": {
			{}, at(address), at(address + "/"), at("http://127.0.0.1:8200"), at("http://[::1]:8200"), at("http://localhost"),
			{Address: "http://vault.example.com", AllowHTTP: true, TokenFile: "f"},
			{Address: address, Namespace: "a/b/", CAFile: "f", AppRoleID: "id", AppRoleSecretFile: "f", AuthMount: "x/y/"},
			{Address: address, KubernetesRole: "r"},
		},
		"without vault_address": {
			{Namespace: "x"}, {CAFile: "x"}, {AllowHTTP: true}, {TokenFile: "x"}, {AppRoleID: "x"},
			{AppRoleSecretFile: "x"}, {KubernetesRole: "x"}, {KubernetesTokenFile: "x"}, {AuthMount: "x"},
		},
		"invalid vault_address": {
			at("vault:8200"), at("ftp://vault"), at("https://"), at("https://u:hunter2@vault"), at(address + "/v1"),
			at(address + "?"), at(address + "#"), at("https://vault:99999"), at(" " + address),
		},
		"or set vault_allow_http":                   {at("http://vault.example.com"), at("http://localhost.example.com")},
		"vault_allow_http has no effect":            {{Address: address, AllowHTTP: true, TokenFile: "f"}},
		"vault_ca_file has no effect":               {{Address: "http://localhost", CAFile: "f", TokenFile: "f"}},
		"invalid vault_namespace":                   {{Address: address, Namespace: "a\nb", TokenFile: "f"}},
		"needs one of":                              {{Address: address}},
		"only one of":                               {{Address: address, TokenFile: "f", KubernetesRole: "r"}},
		"needs vault_approle_secret_file":           {{Address: address, AppRoleID: "id"}},
		"vault_approle_secret_file has no effect":   {{Address: address, TokenFile: "f", AppRoleSecretFile: "f"}},
		"vault_kubernetes_token_file has no effect": {{Address: address, TokenFile: "f", KubernetesTokenFile: "f"}},
		"vault_auth_mount has no effect":            {{Address: address, TokenFile: "f", AuthMount: "x"}},
		"invalid vault_auth_mount":                  {{Address: address, KubernetesRole: "r", AuthMount: "../sys"}},
	} {
		for _, c := range configs {
			err := c.Validate()
			if (err == nil) != (want == "") || (err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2"))) {
				t.Errorf("%+v: got %v, want %q", c, err, want)
			}
		}
	}
}

func TestParseKey(t *testing.T) {
	longest := strings.Repeat("k", maxKeyLength-len("transit/"))
	for s, want := range map[string]Key{
		"k": {"transit", "k"}, "m/a.b-c_d": {"m", "a.b-c_d"}, "team/kms/k": {"team/kms", "k"}, longest: {"transit", longest},
	} {
		for _, s := range []string{s, want.String()} {
			if got, err := ParseKey(s); err != nil || got != want {
				t.Errorf("%q: got %v, %v", s, got, err)
			}
		}
	}
	for _, s := range []string{
		"", "/", "/k", "m/", "m//k", ".", "..", "../k", "m/../k", "a..b", "k?x", "k#x", "%2e", "a b", "k\n", `a\b`, "é", "-k", "k.",
		"cubbyhole/k", "sys/tools/k", longest + "k",
	} {
		if k, err := ParseKey(s); err == nil {
			t.Errorf("%q: got %v", s, k)
		}
	}
}

// This test sends no requests.
func TestWhichRedirectsAreFollowed(t *testing.T) {
	for _, c := range []struct {
		from, to        string
		allowHTTP, want bool
	}{
		{"https://a.example/p", "https://b.example/p", false, true},
		{"https://a.example/p", "https://b.example/other", false, false},
		{"https://a.example/p", "https://b.example/p?x", false, false},
		{"https://a.example/p", "https://u:p@b.example/p", false, false},
		{"https://a.example/p", "http://b.example/p", true, false},
		{"https://a.example/p", "http://localhost/p", false, false},
		{"http://localhost/p", "http://localhost:1/p", false, true},
		{"http://localhost/p", "http://b.example/p", false, false},
		{"http://a.example/p", "http://b.example/p", true, true},
	} {
		from, _ := url.Parse(c.from)
		to, _ := url.Parse(c.to)
		client := Client{config: Config{AllowHTTP: c.allowHTTP}}
		err := client.checkRedirect(&http.Request{URL: to, Response: &http.Response{StatusCode: 307}}, []*http.Request{{URL: from}})
		if (err == nil) != c.want {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
