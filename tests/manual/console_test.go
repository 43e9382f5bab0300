package manual

import (
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

var (
	printedKey = regexp.MustCompile(`(?i)access_key_id[= ]+(\S+)\s+\w*secret_access_key[= ]+(\S+)`)
	jsonToken  = regexp.MustCompile(`"token":"([^"]+)"`)
)

// signIn signs in with the key that a command printed. It defines the shell function
// "api PATH [CURL_ARGUMENT...]", which sends a request as the page does.
func (m *machine) signIn(console, printed string) {
	m.t.Helper()
	key := printedKey.FindStringSubmatch(printed)
	if key == nil {
		m.t.Fatalf("no access key in:\n%s", printed)
	}
	session := m.run(`curl -sS --json '{"access_key": "` + key[1] + `", "secret_key": "` + key[2] + `"}' ` + console + "/api/session")
	m.run(`api() { curl -sS --fail-with-body -H 'Authorization: Bearer ` + m.find(jsonToken, session) + `' "` + console + `/api/$1" "${@:2}"; }`)
}

func TestConsoleAdministrators(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	const console = "http://127.0.0.1:9001"
	all := cluster(t, 1, 1, "console_url: https://console.example.com")
	m := all[0]
	if out, err := all[1].try("curl -sS http://10.0.0.1:9001/"); err == nil {
		t.Errorf("another machine reaches the console by default:\n%s", out)
	}
	m.signIn(console, m.follow("guides/console.md#sign-in"))
	m.run("api admin/v1/overview")

	m.run("partctl policy detach admin --user usr-root")
	m.until("api admin/v1/overview -w '%{http_code}' | grep 403$")
	carol := m.follow("guides/console.md#make-someone-an-administrator")
	m.signIn(console, carol)
	m.run("api admin/v1/users && api 's3?bucket=photos' -X PUT")

	// tests/console signs in through a provider.
	m.run("echo 127.0.0.1 login.example.com >>/etc/hosts")
	if out := m.follow("guides/console.md#sign-in-with-oidc"); !strings.Contains(out, "https://console.example.com/oidc/callback/sso") {
		t.Errorf("partctl does not print the guide's redirect URI:\n%s", out)
	}
	m.run("partctl provider put sso --merge --issuer https://login.example.com/realms/staff --audience partstore") // as for workloads
	m.until("curl -sS " + console + `/api/config | grep '"name":"sso"'`)
}

func TestConsoleBehindNginx(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "nginx")
	need(t, "openssl")
	need(t, "jq")
	const guide = "guides/console.md#run-behind-a-proxy"
	all := cluster(t, 2, 1)
	browser, proxy := all[0], all[2]
	for _, m := range all[:2] {
		m.follow("guides/reverse-proxy.md#trust-the-proxy", 1)
		m.follow(guide, 2)
	}
	certificate := proxy.createProxyCertificate()
	proxy.run("ip address flush dev eth0 && ip address add 10.0.0.100/24 dev eth0")
	proxy.startNginx()
	browser.write("/srv/ca.pem", certificate)
	browser.run("export CURL_CA_BUNDLE=/srv/ca.pem && echo 10.0.0.100 console.example.com store.example.com >>/etc/hosts")
	browser.follow(guide, 4)

	// The file is larger than nginx's default limit, and the requests alternate between the nodes.
	browser.signIn("https://console.example.com", browser.follow("guides/console.md#sign-in"))
	browser.run(`head -c 3M /dev/urandom >film && api 's3?bucket=films' -X PUT && api 's3?bucket=films&key=a+film' -T film
		ticket=$(api ticket --json '{"bucket": "films", "key": "a film"}' | jq -r .url)
		curl -fsS "https://console.example.com/$ticket" | cmp film
		link=$(api share --json '{"bucket": "films", "key": "a film", "seconds": 600}' | jq -r .url)
		echo "$link" | grep ^https://store.example.com/films/
		curl -fsS "$link" | cmp film`)

	proxy.until("grep 'GET /content' /var/log/nginx/console.log")
	if logs := proxy.run("cat /var/log/nginx/*.log"); strings.Contains(logs, "ticket=") {
		t.Errorf("nginx logs the ticket:\n%s", logs)
	}
	const signIns = "sed -n '/console sign-in/p' /run/journal"
	if got := all[0].run(signIns) + all[1].run(signIns); !strings.Contains(got, "client=10.0.0.1 ") {
		t.Errorf("the nodes do not see the browser's address:\n%s", got)
	}

	const underPath = "guides/console.md#run-the-console-under-a-path"
	for _, m := range all[:2] {
		m.follow(underPath, 1)
	}
	proxy.follow(underPath, 2)
	browser.until("curl -sS -w '%{http_code}' https://console.example.com/api/config | grep 404$")
	browser.follow(underPath, 3)
	browser.signIn("https://console.example.com/console", browser.follow("guides/console.md#sign-in"))
	browser.run("api s3 | grep films")
	browser.run("curl -fsSL -w '%{url_effective}' http://127.0.0.1:9001/console | grep 9001/console/$")
}
