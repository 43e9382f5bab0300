package manual

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

// createProxyCertificate creates the files that the guides' proxies need, and returns the certificate.
func (m *machine) createProxyCertificate() string {
	m.t.Helper()
	return m.run(`cd /etc/ssl && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout store.key -out store.pem \
		-subj /CN=proxy -addext 'subjectAltName=DNS:store.example.com,DNS:*.store.example.com,DNS:console.example.com' 2>/dev/null
		cp store.key console.key && cp store.pem console.pem && cat store.pem`)
}

// startNginx starts nginx with the guides' settings for the S3 API and the console.
func (m *machine) startNginx() {
	m.t.Helper()
	m.write("/etc/nginx/conf.d/partstore.conf", manual.Read(m.t, "guides/reverse-proxy.md#configure-nginx").Blocks[0].Text)
	m.run("cat >/etc/nginx/conf.d/partstore-console.conf <<'END'\n" + manual.Read(m.t, "guides/console.md#run-behind-a-proxy", 3).Blocks[0].Text + "\nEND")
	m.run("rm -f /etc/nginx/sites-enabled/* && mkdir /var/lib/nginx /var/log/nginx && nginx >/run/terminal 2>&1")
}

func (m *machine) startCaddy() {
	m.t.Helper()
	const offline = "{\nauto_https disable_certs\nocsp_stapling off\n}\n"
	m.write("/etc/caddy/Caddyfile", offline+manual.Read(m.t, "guides/reverse-proxy.md#configure-caddy").Blocks[0].Text)
	m.run("caddy start --config /etc/caddy/Caddyfile >/run/terminal 2>&1")
}

// failures repeats a command, and returns how often it failed and what it printed. A command that hangs delays the
// next one by only three seconds.
func (m *machine) failures(times int, command string) (int, string) {
	m.t.Helper()
	out := m.run(fmt.Sprintf(`for i in $(seq %d); do
		{ %s && echo succeeded; } &
		timeout 3 tail -s 0.02 --pid $! -f /dev/null || true
	done; wait`, times, command))
	return times - strings.Count(out, "succeeded"), out
}

// Each proxy of the manual serves a client that never retries, while one of its two nodes has failed.
func TestProxiesFailOver(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	for _, program := range []string{"nginx", "caddy", "openssl", "iptables"} {
		need(t, program)
	}
	const (
		requests = 20
		curl     = "curl -fsS --max-time 15 --cacert /etc/ssl/store.pem -o /dev/null "
		signed   = curl + `--aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H x-amz-content-sha256:UNSIGNED-PAYLOAD `
		upload   = signed + "-T /srv/film "
		object   = "https://store.example.com/films/film"
	)
	all := cluster(t, 3, 2, "console_listen: 0.0.0.0:9001", "console_url: https://console.example.com")
	healthy, victim, nginx, caddy := all[0], all[1], all[3], all[4]
	healthy.run("partctl bucket create films")
	for _, proxy := range []*machine{nginx, caddy} {
		proxy.createProxyCertificate()
		proxy.run("echo 127.0.0.1 store.example.com console.example.com >>/etc/hosts && head -c 300K /dev/urandom >/srv/film")
	}
	nginx.startNginx()
	caddy.startCaddy()
	examples := []struct {
		name    string
		proxy   *machine
		command string
	}{
		{"nginx", nginx, upload + object + " && " + signed + object},
		{"nginx for the console", nginx, curl + "https://console.example.com/api/config"},
		{"Caddy", caddy, upload + object + " && " + signed + object},
	}
	for _, fault := range []struct {
		name, begin, end string
		mayFail          map[*machine]int
	}{
		{"stopped", "systemctl stop partstore", "systemctl start partstore", nil},
		{"silent", "iptables -A INPUT -j DROP && iptables -A OUTPUT -j DROP", "iptables -F", nil},
		// nginx avoids a node that accepts connections only while a request hangs there.
		{"frozen", "kill -STOP $(</run/partstore.pid)", "kill -CONT $(</run/partstore.pid)", map[*machine]int{nginx: requests / 4}},
	} {
		victim.run("partctl wait --for clean")
		for _, e := range examples {
			e.proxy.until("for i in {1..6}; do " + e.command + " || exit; done") // leaves idle connections
		}
		victim.run(fault.begin)
		time.Sleep(5 * time.Second) // the guide allows failures for a few seconds
		caddy.until(upload + "http://node1:9000/films/film")
		for _, e := range examples {
			if failed, out := e.proxy.failures(requests, e.command); failed > fault.mayFail[e.proxy] {
				t.Errorf("%s, with a %s node: %d of %d attempts failed:\n%s", e.name, fault.name, failed, requests, out)
			}
		}
		victim.run(fault.end)
	}
}
