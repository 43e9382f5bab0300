package filefaults

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testwait"
)

// site is a set of drives in memory, and the ledger of what its cluster has acknowledged.
type site struct {
	t       *testing.T // the current step of a sweep, or else the test
	root    string
	objects ledger
	changes int
}

// ledger maps each key to its content, which is empty if the object was deleted.
type ledger map[string]string

func newSite(t *testing.T) *site {
	s := &site{t: t, root: t.TempDir(), objects: ledger{}}
	s.must(exec.Command("ip", "link", "set", "lo", "up").Run())
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) mount(name string, bytes int64) string {
	t, dir := s.t, filepath.Join(s.root, name)
	unmount, err := lan.Mount(dir, bytes)
	s.must(err)
	t.Cleanup(func() {
		if err := unmount(); err != nil {
			t.Error(err)
		}
	})
	return dir
}

func (s *site) glob(pattern string) []string {
	paths, err := filepath.Glob(pattern)
	s.must(err)
	return paths
}

func (s *site) empty(dirs ...string) {
	for _, dir := range dirs {
		for _, path := range s.glob(dir + "/*") {
			s.must(os.RemoveAll(path))
		}
	}
}

// save returns a function that brings directories back to their present state.
func (s *site) save(dirs ...string) (reset func()) {
	saved := s.mount("saved", 1<<30)
	s.must(exec.Command("cp", append([]string{"-a", "-t", saved}, dirs...)...).Run())
	return func() {
		s.empty(dirs...)
		s.must(exec.Command("cp", "-a", saved+"/.", s.root).Run())
	}
}

const secret = "a-secret-for-the-tests-of-file-faults"

// node has its data directory on one drive, and its chunks and its mirror on another.
type node struct {
	*site
	host          string
	system, drive string
	env           []string
	partd         *testprocess.Process
}

func (s *site) newNode(number int, settings ...string) *node {
	n := &node{site: s, host: fmt.Sprint("127.0.0.", number)}
	n.system = s.mount(fmt.Sprint("system", number), 1<<30)
	n.drive = s.mount(fmt.Sprint("drive", number), 1<<30)
	for _, setting := range append([]string{
		"DATA_DIR=" + n.dataDir(), "STORE_DIRS=" + n.drive, "CHUNKS_IN_DATA_DIR=false",
		"S3_LISTEN=" + n.host + ":9000", "QINGSTOR_LISTEN=" + n.host + ":7070", "PEER_LISTEN=" + n.host + ":7071",
		"GOSSIP_LISTEN=" + n.host + ":7072", "ADMIN_LISTEN=" + n.host + ":7073", "CONSOLE_LISTEN=off",
		"ACCESS_KEY_ID=root", "SECRET_ACCESS_KEY=" + secret, "ADMIN_TOKEN=" + secret, "REGISTRY_SNAPSHOT_ENTRIES=16",
	}, settings...) {
		n.env = append(n.env, "PARTSTORE_"+setting)
	}
	return n
}

// startCluster starts nodes, and stores some objects.
func (s *site) startCluster(size int) (nodes []*node) {
	for i := 1; i <= size; i++ {
		settings := []string{fmt.Sprint("NAME=node", i)}
		if size > 1 {
			settings = append(settings, "SEEDS=127.0.0.1:7072", fmt.Sprint("BOOTSTRAP_EXPECT=", size), "CLUSTER_SECRET="+secret)
		}
		n := s.newNode(i, settings...)
		n.start(nil)
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		n.awaitReady()
	}
	nodes[0].eventually("create a bucket", func() error {
		_, err := nodes[0].s3().OK(s.t.Context(), http.MethodPut, "/objects", "")
		return err
	})
	nodes[0].changeObjects()
	return nodes
}

func (n *node) dataDir() string { return filepath.Join(n.system, "data") }

func (n *node) command(words ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(*programs, words[0]), words[1:]...)
	cmd.Env = append(slices.Clip(n.env), "GOMAXPROCS=1", "GOGC=400") // these save CPU time
	if words[0] == "partctl" {
		cmd.Env = append(cmd.Env, "PARTSTORE_ADMIN=http://"+n.host+":7073")
	}
	return cmd
}

// try runs a command, and reports whether it succeeded.
func (n *node) try(fails fault, words ...string) bool {
	p := n.spawn(n.command(words...), fails)
	status := p.Wait()
	n.checkNoPanic(p)
	return status == 0
}

// run runs a command that must succeed, and returns its output.
func (n *node) run(words ...string) string {
	n.t.Helper()
	p := n.spawn(n.command(words...), nil)
	if status := p.Wait(); status != 0 {
		n.t.Fatalf("%s: exit status %d", words, status)
	}
	return p.Stdout.String()
}

func (n *node) checkNoPanic(p *testprocess.Process) {
	if strings.Contains(p.Output(), "\ngoroutine ") {
		n.t.Errorf("%s has panicked", p.Cmd)
	}
}

func (n *node) start(fails fault) { n.partd = n.spawn(n.command("partd", "serve"), fails) }

func (n *node) stop(by syscall.Signal) {
	n.partd.Stop(by)
	n.checkNoPanic(n.partd)
}

var client = &http.Client{Timeout: stuckAfter, Transport: &http.Transport{DisableKeepAlives: true}}

func (n *node) isReady() bool {
	_, err := testnodes.S3{URL: "http://" + n.host + ":7073", HTTP: client}.OK(n.t.Context(), http.MethodGet, "/readyz", "")
	return err == nil
}

func (n *node) awaitReady() { n.await("the node is ready", n.isReady) }

// stuckAfter limits every wait. It is not a performance requirement.
const stuckAfter = time.Minute

func (n *node) eventually(what string, check func() error) {
	var err error
	_ = testwait.Poll(stuckAfter, func() error {
		exited := !n.partd.Running()
		if err = check(); exited {
			return nil
		}
		return err
	})
	if err != nil {
		n.t.Fatalf("%s: %v", what, err)
	}
}

func (n *node) await(what string, ok func() bool) { n.eventually(what, testwait.True(ok)) }

func (n *node) s3() testnodes.S3 {
	return testnodes.S3{URL: "http://" + n.host + ":9000", HTTP: client}.As("root", secret)
}

// set writes or deletes an object. After an error, the ledger says nothing about it.
func (n *node) set(key, content string) error {
	method := http.MethodPut
	if content == "" {
		method = http.MethodDelete
	}
	delete(n.objects, key)
	_, err := n.s3().OK(n.t.Context(), method, "/objects/"+key, content)
	if err == nil {
		n.objects[key] = content
	}
	return err
}

// tryChanges writes and deletes a little. It reuses its keys after a while, so that a long sweep does not slow down.
func (n *node) tryChanges() error {
	n.changes++
	key := func(offset int) string { return fmt.Sprint((2*n.changes + offset) % 8) }
	for i := range 2 {
		if err := n.set(key(i), strings.Repeat(fmt.Sprintf("%8d %d", n.changes, i), 2000)); err != nil {
			return err
		}
	}
	return n.set(key(-1), "")
}

func (n *node) changeObjects() { n.eventually("write and delete", n.tryChanges) }

func (n *node) compare(want ledger) {
	for key, content := range want {
		var r testnodes.Response
		n.await("read object "+key, func() bool {
			var err error
			r, err = n.s3().Do(n.t.Context(), http.MethodGet, "/objects/"+key, "")
			return err == nil && r.Status != http.StatusServiceUnavailable
		})
		if content == "" && r.Status != http.StatusNotFound || content != "" && r.Body != content {
			n.t.Fatalf("object %s: status %d, %.30q; the ledger has %.30q", key, r.Status, r.Body, content)
		}
	}
}

// checkAcrossRestart starts a stopped node, writes, starts it again, and compares it with the ledger each time.
func (n *node) checkAcrossRestart() {
	for range 2 {
		n.start(nil)
		n.awaitReady()
		n.compare(n.objects)
		n.changeObjects()
		n.stop(syscall.SIGKILL)
	}
}

func (n *node) clusterID() string {
	text, err := os.ReadFile(n.dataDir() + "/node.json")
	n.must(err)
	var id struct{ Cluster string }
	n.must(json.Unmarshal(text, &id))
	return id.Cluster
}

// saveState returns a function that brings the stopped node and the ledger back to their present state.
func (n *node) saveState() (reset func()) {
	resetFiles := n.save(n.system, n.drive)
	objects := maps.Clone(n.objects)
	return func() {
		resetFiles()
		n.objects = maps.Clone(objects)
	}
}
