package faulttable

import (
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/ports"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testproxy"
	"github.com/partstore/partstore/node/admin"
)

type proxyName string

const (
	nginx proxyName = "nginx"
	caddy proxyName = "caddy"
)

// slowStart describes a cell whose victim has crashed before the load begins, and whose fault is its start. The clients
// use a proxy that lists all nodes.
type slowStart struct {
	takes time.Duration
	proxy proxyName
}

// startShapes are enough, because a proxy does not care how many drives or other nodes there are.
var startShapes = []shape{{3, 1}, {4, 4}}

func startFault(takes time.Duration, proxy proxyName) fault {
	return fault{
		name:   fmt.Sprintf("start-%.0fs-%s", takes.Seconds(), proxy),
		target: registryDrive, needsDisk: true, start: &slowStart{takes, proxy}, inject: startSlowly,
	}
}

// crashBehindProxies kills the victim, and starts a proxy for each API.
func (s *site) crashBehindProxies() {
	s.Must(s.Kill(victim))
	s.Must(s.reportsVictim(func(n admin.Node) bool { return !n.Alive })())
	var s3, qingStor []string
	for node := 1; node <= s.Nodes(); node++ {
		s3 = append(s3, strings.TrimPrefix(s.S3(node).URL, "http://"))
		qingStor = append(qingStor, strings.TrimPrefix(s.Endpoint(node), "http://"))
	}
	forS3, forQingStor := testproxy.Nginx, testproxy.Nginx
	if s.cell.fault.start.proxy == caddy {
		forS3, forQingStor = testproxy.Caddy, testproxy.CaddyWithHealthOf(s3[0])
	}
	s.proxies = map[string]string{"s3": s.startProxy(forS3, s3), "qingstor": s.startProxy(forQingStor, qingStor)}
}

func (s *site) startProxy(proxy func(testing.TB, string, []string) *exec.Cmd, nodes []string) (url string) {
	pool := ports.Pool{From: 14000}
	s.T.Cleanup(func() { pool.Close() })
	port, err := pool.Take()
	s.Must(err)
	url = "http://" + ports.Addr(port)
	running := testprocess.Spawn(s.T, proxy(s.T, fmt.Sprint(port), nodes), testprocess.Options{StopBy: syscall.SIGTERM})
	running.Eventually("the proxy serves", func() bool {
		resp, err := testnodes.S3{URL: url}.Do(s.T.Context(), "GET", "/", "")
		return err == nil && resp.Status < http.StatusInternalServerError
	})
	return url
}

// startSlowly starts the victim on a drive that is too slow for it to finish in time, and then makes the drive fast.
func startSlowly(s *site) confirmation {
	const fewestOperations = 20 // on the drive, in any start
	ctx, takes := s.T.Context(), s.cell.fault.start.takes
	live := func() error {
		_, err := testnodes.S3{URL: s.AdminURL(victim)}.OK(ctx, "GET", "/livez", "")
		return err
	}
	s.Must(s.disk.Send(slowOperation.String()))
	s.Must(s.Start(victim))
	s.Await("the node has bound its ports", live)
	s.Must(s.disk.Send((takes / fewestOperations).String()))
	ended := make(chan error, 1)
	go func() {
		var err error
		for end := time.Now().Add(takes); err == nil && time.Now().Before(end); time.Sleep(time.Second) {
			if err = live(); err == nil && s.Admin(victim).Ready(ctx) == nil {
				err = errors.New("the node was ready too early")
			}
		}
		ended <- errors.Join(err, s.disk.Send("0s"))
	}()
	return func() error {
		err := <-ended
		s.AwaitReady()
		return err
	}
}
