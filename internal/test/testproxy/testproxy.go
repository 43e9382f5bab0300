// Package testproxy runs the proxies of docs/guides/reverse-proxy.md with the guide's configuration, but without TLS.
package testproxy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
)

// Nginx returns a command that forwards a loopback port to nodes, which are given as host:port. Stop it with SIGTERM.
func Nginx(t testing.TB, port string, nodes []string) *exec.Cmd {
	t.Helper()
	var servers strings.Builder
	for _, node := range nodes {
		servers.WriteString("server " + node + "${1}")
	}
	site := edit(t, "guides/reverse-proxy.md#configure-nginx",
		`server node1:9000(.*\n).*node2.*`, servers.String(), `443 ssl`, "127.0.0.1:"+port, `ssl_certificate.*`, "")
	const head = "daemon off; pid pid; error_log stderr; events {}\nhttp { access_log off;\n" +
		"client_body_temp_path b; proxy_temp_path p; fastcgi_temp_path f; uwsgi_temp_path u; scgi_temp_path s;\n"
	return command(t, head+site+"}", "nginx", "-p", ".", "-c", "config")
}

// Caddy is like Nginx.
func Caddy(t testing.TB, port string, nodes []string) *exec.Cmd {
	t.Helper()
	return caddy(t, port, nodes, "")
}

// CaddyWithHealthOf returns a function like Caddy, for nodes' QingStor ports. It checks their health on the port of the
// given S3 address.
func CaddyWithHealthOf(s3 string) func(testing.TB, string, []string) *exec.Cmd {
	return func(t testing.TB, port string, nodes []string) *exec.Cmd {
		t.Helper()
		return caddy(t, port, nodes, "health_port "+s3[strings.LastIndex(s3, ":")+1:]+"\n")
	}
}

func caddy(t testing.TB, port string, nodes []string, options string) *exec.Cmd {
	t.Helper()
	site := edit(t, "guides/reverse-proxy.md#configure-caddy", `health_uri`, options+"health_uri",
		`node1:9000 node2:9000`, strings.Join(nodes, " "), `^store.*com`, ":"+port, `tls /etc.*`, "bind 127.0.0.1")
	return command(t, "{\nadmin off\nauto_https off\n}\n"+site, "caddy", "run", "--config", "config", "--adapter", "caddyfile")
}

// edit returns the first block of a section, after applying pairs of a pattern and its replacement.
func edit(t testing.TB, section string, pairs ...string) string {
	t.Helper()
	text := manual.Read(t, section).Blocks[0].Text
	for i := 0; i < len(pairs); i += 2 {
		pattern := regexp.MustCompile(pairs[i])
		if !pattern.MatchString(text) {
			t.Fatalf("%s has no match for %s", section, pattern)
		}
		text = pattern.ReplaceAllString(text, pairs[i+1])
	}
	return text
}

func command(t testing.TB, config, program string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(program, args...)
	if cmd.Err != nil {
		t.Skipf("SKIPPED: %s is not installed", program)
	}
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"HOME=" + cmd.Dir}
	if err := os.WriteFile(filepath.Join(cmd.Dir, "config"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	return cmd
}
