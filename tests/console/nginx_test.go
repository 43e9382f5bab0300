package console

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/node"
)

const proxyPath, proxyUser, proxyPassword = "/tools/console/", "visitor", "door"

// startProxiedSite is startSite with each console behind nginx, under a path and with a password.
// s.console returns the proxy's URL, and b.open and s.fetch supply the password.
func startProxiedSite(t testing.TB, nodes int, configure ...func(*node.Config)) *site {
	t.Helper()
	s := startSite(t, nodes, configure...)
	for i := 1; i <= nodes; i++ {
		s.proxies = append(s.proxies, s.startNginx("http://"+s.Addrs(i).Console+"/"))
	}
	return s
}

// nginxConfig keeps the worker able to read the test's directory. nginx ignores "user" unless it runs as root.
const nginxConfig = `daemon off; user root; pid nginx.pid; error_log stderr; events {}
http {
	access_log off; client_max_body_size 0;
	client_body_temp_path client_body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
	server {
		listen %s;
		auth_basic private; auth_basic_user_file users;
		location / { return 404; }
		location %s {
			proxy_pass %s;
			proxy_http_version 1.1; proxy_request_buffering off; proxy_buffering off; proxy_set_header Host $http_host;
		}
	}
}`

// startNginx returns the URL of a new proxy. It removes proxyPath if upstream ends in a slash.
func (s *site) startNginx(upstream string) string {
	program, err := exec.LookPath("nginx")
	if err != nil {
		s.T.Skip("SKIPPED: there is no nginx; Debian has it in the package nginx-light")
	}
	listener, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	s.Must(err)
	defer listener.Close()
	socket, err := listener.File()
	s.Must(err)
	defer socket.Close()
	dir, address := s.T.TempDir(), listener.Addr().String()
	s.Must(os.WriteFile(filepath.Join(dir, "users"), []byte(proxyUser+":{PLAIN}"+proxyPassword+"\n"), 0o600))
	s.Must(os.WriteFile(filepath.Join(dir, "nginx.conf"), fmt.Appendf(nil, nginxConfig, address, proxyPath, upstream), 0o600))
	cmd := exec.Command(program, "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	// nginx inherits the socket, so no other test can take its port.
	cmd.Env, cmd.ExtraFiles = []string{"NGINX=3;"}, []*os.File{socket}
	testprocess.Spawn(s.T, cmd, testprocess.Options{StopBy: syscall.SIGINT})
	return "http://" + strings.Replace(address, "127.0.0.1", consoleHost, 1) + proxyPath
}

// enterProxyPassword gives the browser the password when a tab arrives at a proxy.
func (b *browser) enterProxyPassword(address string) {
	b.t.Helper()
	origin, _, proxied := strings.Cut(address, proxyPath)
	if !proxied || b.eval("location.origin") == origin {
		return
	}
	b.call("Page.navigate", object{"url": strings.Replace(origin, "//", "//"+proxyUser+":"+proxyPassword+"@", 1) + proxyPath + "robots.txt"}, nil)
	b.awaitText("Disallow")
}

// passProxy adds the password to a request for a proxy, and moves its token out of the way.
func passProxy(r *http.Request) {
	if !strings.HasPrefix(r.URL.Path, proxyPath) {
		return
	}
	if token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok {
		r.Header.Set("X-Partstore-Session", token)
	}
	r.SetBasicAuth(proxyUser, proxyPassword)
}
