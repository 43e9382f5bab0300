package takeover

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/ports"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testwait"
)

const rootUser, rootPassword = "minio", "minio-password"

// waitTimeout limits every wait. It is not a performance requirement.
const waitTimeout = time.Minute

type state string

// The states in which the node waits for the operator.
const (
	copied     state = "copied"
	changed    state = "changed"
	incomplete state = "incomplete"
	paused     state = "paused"
	freed      state = "freed"
)

// status is the output of "partctl migrate volume".
type status struct {
	State       state
	Problem     string
	Refusal     string
	Advice      string
	Failed      int
	Incomplete  []string `json:"incomplete_buckets"`
	Uncopied    findings
	Conflicts   findings
	TooLarge    findings `json:"too_large"`
	PartlyFreed bool     `json:"partly_freed"`
}

func (s status) findings() findings { return slices.Concat(s.Uncopied, s.Conflicts) }

// node is "partd server" on the volume.
type node struct {
	t                 *testing.T
	programs, volume  string
	log               string
	s3Addr, adminAddr string
	s3, admin         testnodes.S3
	process           *testprocess.Process
}

func newNode(t *testing.T, programs, volume string) *node {
	var pool ports.Pool
	t.Cleanup(func() { pool.Close() })
	address := func() string {
		port, err := pool.Take()
		must(t, err)
		return ports.Addr(port)
	}
	logs := t.TempDir()
	testnodes.PrintLogsOnFailure(t, logs)
	n := &node{t: t, programs: programs, volume: volume, log: filepath.Join(logs, "node.log"), s3Addr: address(), adminAddr: address()}
	client := &http.Client{Transport: &http.Transport{}, Timeout: waitTimeout}
	n.s3 = testnodes.S3{URL: "http://" + n.s3Addr, HTTP: client}.As(rootUser, rootPassword)
	n.admin = testnodes.S3{URL: "http://" + n.adminAddr, HTTP: client}
	return n
}

func (n *node) launch() {
	cmd := exec.Command(filepath.Join(n.programs, "partd"), "server", n.volume, "--address", n.s3Addr)
	cmd.Env = []string{"MINIO_ROOT_USER=" + rootUser, "MINIO_ROOT_PASSWORD=" + rootPassword, "MINIO_BROWSER=off", "PARTSTORE_ADMIN_LISTEN=" + n.adminAddr}
	n.process = testprocess.Spawn(n.t, cmd, testprocess.Options{Log: n.log})
}

// start returns as soon as the node serves a client.
func (n *node) start() {
	n.launch()
	n.await("the node serves clients", func() error {
		_, err := n.s3.OK(n.t.Context(), http.MethodGet, "/", "")
		return err
	})
}

func (n *node) await(what string, check func() error) {
	err := testwait.Poll(waitTimeout, func() error {
		if !n.process.Running() {
			n.t.Fatalf("%s: partd has exited: %s", what, n.process.Cmd.ProcessState)
		}
		return check()
	})
	if err != nil {
		n.t.Fatalf("%s: %v", what, err)
	}
}

// status uses the admin API, because polling with partctl would be slow.
func (n *node) status() (s status) {
	got, err := n.admin.OK(n.t.Context(), http.MethodGet, "/v1/migration/volume", "")
	must(n.t, err)
	must(n.t, json.Unmarshal([]byte(got.Body), &s))
	return s
}

func (n *node) awaitState(states ...state) (s status) {
	n.await(fmt.Sprint("the state is one of ", states), func() error {
		if s = n.status(); !slices.Contains(states, s.State) {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
	n.t.Logf("  the state is %s", s.State)
	return s
}

// command is a running partctl.
type command struct {
	*testprocess.Process
	stdout, stderr strings.Builder
}

// Exit statuses of partctl.
const (
	exitRefused  = 1
	exitDegraded = 3
)

func (n *node) spawn(args ...string) *command {
	n.t.Log("  partctl", strings.Join(args, " "))
	c := &command{}
	cmd := exec.Command(filepath.Join(n.programs, "partctl"), args...)
	cmd.Env = []string{"PARTSTORE_ADMIN=" + n.admin.URL}
	cmd.Stdout, cmd.Stderr = &c.stdout, &c.stderr
	c.Process = testprocess.Spawn(n.t, cmd, testprocess.Options{})
	return c
}

// expect waits for a command, and ends the test unless it exits with one of the statuses.
func (n *node) expect(c *command, statuses ...int) int {
	exit := c.Wait()
	if !slices.Contains(statuses, exit) {
		n.t.Fatalf("%s: exit status %d: %s%s", c.Cmd, exit, &c.stdout, &c.stderr)
	}
	if exit != 0 {
		n.t.Logf("    exit status %d %s", exit, strings.TrimSpace(c.stderr.String()))
	}
	return exit
}

// ctl runs a command that must succeed.
func (n *node) ctl(args ...string) { n.expect(n.spawn(args...), 0) }

// try runs a command that may be refused or report findings.
func (n *node) try(args ...string) { n.expect(n.spawn(args...), 0, exitDegraded, exitRefused) }
