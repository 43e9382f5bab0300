package main

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func newGreeting() node.Greeting {
	return node.Greeting{
		Node: "node1", Founded: true, DataDir: "/my data", SecretsFile: "/my data/secrets.json", AccessKeyID: "ID", SecretAccessKey: "SECRET", Host: "10.0.0.1",
		Addrs:  node.Addrs{Client: "[::]:7070", S3: "[::]:9000", Console: "[::]:9001", Admin: "127.0.0.1:7073"},
		Invite: &admin.Invitation{Address: "10.0.0.1", Token: "jointoken", Until: time.Unix(1700000000, 0)},
	}
}

func TestWhatANewNodePrints(t *testing.T) {
	const (
		s3     = "AWS_ACCESS_KEY_ID=ID AWS_SECRET_ACCESS_KEY=SECRET AWS_DEFAULT_REGION=us-east-1 aws --endpoint-url http://127.0.0.1:9000 s3 mb"
		invite = "partd join 10.0.0.1 --token jointoken --data-dir '/my data'"
		keys   = "partd config keys --data-dir '/my data'\n"
	)
	for _, tc := range []struct {
		name         string
		change       func(*greeter, *node.Greeting)
		says, silent []string
	}{
		{"a machine", func(*greeter, *node.Greeting) {}, []string{"Created cluster", "http://127.0.0.1:7070\n", s3, "  partctl status", invite, "/my data/secrets.json"}, []string{"not serving"}},
		{"both web pages", func(*greeter, *node.Greeting) {}, []string{"console     http://127.0.0.1:9001\n", "status page http://127.0.0.1:7073\n"}, nil},
		{"no console", func(_ *greeter, a *node.Greeting) { a.Addrs.Console = "" }, []string{"status page"}, []string{"console"}},
		{"console_url", func(g *greeter, _ *node.Greeting) { g.consoleURL = "https://c.example.com" }, []string{"console     https://c.example.com\n"}, []string{"9001"}},
		{"one drive", func(_ *greeter, a *node.Greeting) { a.OneCopy = true }, []string{"It has one drive, so a drive failure will lose data.\n"}, nil},
		{"a container", func(g *greeter, _ *node.Greeting) { g.container = "c1" }, []string{"http://10.0.0.1:9000", "http://10.0.0.1:9001", "docker exec c1 /partctl status", "docker exec c1 /partctl node invite"}, []string{"127.0.0.1", "jointoken"}},
		{"a container's log", func(g *greeter, _ *node.Greeting) { g.container = "c1" }, []string{"docker exec c1 /" + keys}, []string{"SECRET"}},
		{"a pipe, without S3", func(g *greeter, a *node.Greeting) { g.terminal, a.Addrs.S3 = false, "" }, []string{keys}, []string{"signature"}},
		{"a pipe or a file", func(g *greeter, _ *node.Greeting) { g.terminal = false },
			[]string{keys, "  partctl node invite"}, []string{"SECRET", "jointoken"}},
		{"a service of systemd", func(g *greeter, _ *node.Greeting) { g.journal, g.terminal = true, false },
			[]string{keys, "partctl node invite"}, []string{"SECRET", "jointoken"}},
		{"secrets of settings", func(_ *greeter, a *node.Greeting) { a.AccessKeyID, a.SecretAccessKey = "", "" }, []string{invite}, []string{"access key", "AWS_"}},
		{"no S3", func(_ *greeter, a *node.Greeting) { a.Addrs.S3 = "" }, []string{"curl -X PUT 'http://127.0.0.1:7070/first-bucket?access_key_id=ID"}, []string{"9000"}},
		{"another operator API", func(_ *greeter, a *node.Greeting) { a.Addrs.Admin = "127.0.0.1:8073" }, []string{"partctl --admin http://127.0.0.1:8073 status"}, nil},
		{"nodes that talk in the clear", func(_ *greeter, a *node.Greeting) { a.Invite = nil }, nil, []string{"partd join", "invite"}},
		{"too few nodes", func(_ *greeter, a *node.Greeting) { a.Waits = errors.New("five are missing") }, []string{"not serving requests yet: five are missing"}, nil},
		{"root joined as another user", func(g *greeter, a *node.Greeting) { a.Founded, g.user = false, "partstore" }, []string{"start it as user partstore"}, nil},
		{"a service that joined", func(g *greeter, a *node.Greeting) { a.Founded, g.journal = false, true }, []string{"node1 has joined"}, []string{"partd serve"}},
		{"one that joined", func(_ *greeter, a *node.Greeting) { a.Founded = false }, []string{"node1 has joined", "partd serve --data-dir '/my data'"}, []string{"SECRET", "jointoken"}},
	} {
		var out strings.Builder
		g, about := greeter{out: &out, terminal: true, flags: []string{"--data-dir", "/my data"}}, newGreeting()
		tc.change(&g, &about)
		if err := g.greet(about); err != nil {
			t.Fatal(err)
		}
		for _, text := range tc.says {
			if !strings.Contains(out.String(), text) {
				t.Errorf("%s: lacks %q:\n%s", tc.name, text, out.String())
			}
		}
		for _, text := range tc.silent {
			if strings.Contains(out.String(), text) {
				t.Errorf("%s: has %q:\n%s", tc.name, text, out.String())
			}
		}
	}
}

func TestPrintedURLsFitTheCertificate(t *testing.T) {
	for want, names := range map[string][]string{
		"https://127.0.0.1:9000":         {"localhost", "127.0.0.1"},
		"https://store.example.com:9000": {"*.store.example.com", "store.example.com"},
	} {
		if got := (greeter{}).url("[::]:9000", node.Greeting{Certificate: &admin.Certificate{Names: names}}); got != want {
			t.Errorf("%v: got %s, want %s", names, got, want)
		}
	}
}

func TestThePrintedStartCommandKeepsTheSettings(t *testing.T) {
	file := writeFile(t, "data_dir: /d")
	for _, tc := range []struct{ args, environ, want string }{
		{"--config " + file + " --token secret --zone a --trust-clock", "", "--config " + file + " --trust-clock=true --zone a"},
		{"", "PARTSTORE_CONFIG=" + file, "--config " + file},
		{"", "PARTSTORE_DATA_DIR=/e", "--data-dir /e"},
		{"--data-dir data", "", "--data-dir data"},
	} {
		flags := newJoin(nil).Flags()
		if err := flags.Parse(strings.Fields(tc.args)); err != nil {
			t.Fatal(err)
		}
		c, err := readSettings(flags, strings.Fields(tc.environ))
		if got := strings.Join(startFlags(flags, c.node), " "); err != nil || got != tc.want {
			t.Errorf("%+v: %q, %v", tc, got, err)
		}
	}
}
