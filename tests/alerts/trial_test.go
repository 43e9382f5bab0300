package alerts

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testprometheus"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/health"
)

// trial is a scenario under way.
type trial struct {
	*testing.T
	alerts           []string
	program, project string // partctl, and the name for a compose project

	targets    []string // operator listeners, host:port
	token      string
	prometheus *testprometheus.Server
}

const (
	waitTimeout = 4 * time.Minute  // limits every wait
	afterCure   = 15 * time.Second // of silence: the leader looks every 10 s
	bucket      = "watched"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func (x *trial) must(errs ...error) {
	x.Helper()
	must(x.T, errs...)
}

// try runs a command in the root of the repository.
func try(env []string, name string, args ...string) error {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = root, append(os.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}

func run(t *testing.T, env []string, name string, args ...string) {
	t.Helper()
	must(t, try(env, name, args...))
}

func (x *trial) await(what string, look func() error) {
	x.Helper()
	if err := testwait.Poll(waitTimeout, look); err != nil {
		x.Fatalf("%s: %v\n%v", what, err, x.tryPartctl("health"))
	}
}

func (x *trial) tryPartctl(args ...string) error {
	return try([]string{"PARTSTORE_ADMIN=http://" + strings.Join(x.targets, ",http://"), "PARTSTORE_ADMIN_TOKEN=" + x.token}, x.program, args...)
}

// partctl repeats a command until the cluster takes it.
func (x *trial) partctl(args ...string) {
	x.Helper()
	x.await("partctl", func() error { return x.tryPartctl(args...) })
}

// admin is a client of node 1.
func (x *trial) admin() *admin.Client {
	client, err := admin.NewClient("http://"+x.targets[0], x.token)
	x.must(err)
	return client
}

func (x *trial) listNodes() []admin.Node {
	list, err := x.admin().Nodes(x.Context())
	x.must(err)
	return list.Nodes
}

func (x *trial) storeOf(node int) string { return x.listNodes()[node-1].Stores[0].ID.String() }

// follow runs the commands that "partctl health" gives for a code.
func (x *trial) follow(code string) {
	x.Helper()
	s, err := x.admin().Status(x.Context())
	health.AssumeLost(&s)
	for i, r := range s.Reasons {
		if r.LastResort != nil {
			s.Reasons[i].Commands = slices.Concat(r.LastResort.Commands, r.Commands)
		}
	}
	at := slices.IndexFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == code && len(r.Commands) > 0 })
	if at < 0 {
		x.Fatalf("no command for %s in %+v: %v", code, s.Reasons, err)
	}
	for _, words := range s.Reasons[at].Commands {
		x.Log(words)
		x.must(x.tryPartctl(words[1:]...))
	}
}

// scrape starts a Prometheus with shortened rules.
func (x *trial) scrape(token string) {
	x.prometheus = testprometheus.Start(x, testprometheus.Config{
		Targets: x.targets, Token: token, Interval: 2 * time.Second, Rules: readRules(x.T).shorten().file(x.T),
	})
}

// watch also makes sure that the alerts are silent before the fault.
func (x *trial) watch(token string) {
	x.Helper()
	x.scrape(token)
	x.await("all nodes are scraped", func() error { return x.prometheus.Has(fmt.Sprint("sum(up) == ", len(x.targets))) })
	x.awaitSilence(2 * time.Second)
}

func (x *trial) alertsOf(query string) (names []string, err error) {
	series, err := x.prometheus.Series(query)
	for _, labels := range series {
		names = append(names, alertName(labels["alertname"], labels["severity"]))
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

func (x *trial) awaitFiring() {
	x.Helper()
	x.await(fmt.Sprint(x.alerts, " fire"), func() error {
		firing, err := x.alertsOf(`ALERTS{alertstate="firing"}`)
		if slices.ContainsFunc(x.alerts, func(a string) bool { return !slices.Contains(firing, a) }) {
			return errors.Join(fmt.Errorf("firing: %v", firing), err)
		}
		x.Log("firing:", firing)
		if slices.Contains(firing, "NoLeader!") && x.prometheus.Has("min_over_time(partstore_registry_is_leader[10s]) == 1") == nil {
			x.Error("NoLeader fires, and a node leads")
		}
		return nil
	})
}

// awaitSilence waits until the alerts have not even been pending for a time. Silence means
// nothing without a leader, or without a scrape.
func (x *trial) awaitSilence(length time.Duration) {
	x.Helper()
	unwanted := append([]string{"NoLeader!", "NothingScraped!"}, x.alerts...)
	x.await(fmt.Sprint(x.alerts, " are silent"), func() error {
		active, err := x.alertsOf(fmt.Sprintf("ALERTS or last_over_time(ALERTS[%s])", length))
		if slices.ContainsFunc(unwanted, func(a string) bool { return slices.Contains(active, a) }) {
			return fmt.Errorf("pending or firing: %v", active)
		}
		return err
	})
}

// repeat does something again and again, until stop or the end of the test.
func (x *trial) repeat(pause time.Duration, do func()) (stop func()) {
	ctx, cancel := context.WithCancel(x.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(pause) {
			do()
		}
	})
	x.Cleanup(wg.Wait)
	return func() { cancel(); wg.Wait() }
}

func (x *trial) put(c *qsclient.Client, key string) error {
	const size = 100 << 10
	return c.PutObject(x.Context(), bucket, key, bytes.NewReader(make([]byte, size)), size)
}

// seed gives a cluster something to lose.
func (x *trial) seed(c *qsclient.Client) {
	x.Helper()
	x.await("a bucket", func() error { return c.CreateBucket(x.Context(), bucket) })
	for i := range 10 {
		x.await("an object", func() error { return x.put(c, fmt.Sprint(i)) })
	}
}

// load has a client write to the end of the test, whatever it is answered.
func (x *trial) load(c *qsclient.Client) {
	x.repeat(250*time.Millisecond, func() { _ = x.put(c, "load") })
}
