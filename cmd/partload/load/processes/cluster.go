// Package processes runs a cluster of partd processes on loopback, for tests and benchmarks that
// need SIGKILL, SIGSTOP, or the CPU time and memory of each node.
package processes

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/partstore/partstore/internal/ports"
	"github.com/partstore/partstore/node/admin"
)

// Config describes the cluster to run. Partd and Dir are required.
type Config struct {
	Partd string   // the path of the binary
	Dir   string   // node i has its data in Dir/node<i> and its log in Dir/node<i>.log
	Nodes int      // default 6
	Env   []string // added to every node's environment, such as "PARTSTORE_SCHEME=2+1"

	Own   func(i int) []string // returns extra environment variables for node i; may be nil
	Later int                  // more nodes, which join the cluster when Start starts them

	// Drives is the number of drives per node, including its data directory. Default: 1.
	Drives int

	// ProbeTimeout sets gossip_probe_timeout on the nodes whose release has that setting.
	ProbeTimeout time.Duration

	// Network gives each node its own host. Default: all nodes use this machine's loopback addresses.
	Network Network
}

// WithDefaults returns c with every optional field set.
func (c Config) WithDefaults() Config {
	c.Nodes = cmp.Or(c.Nodes, 6)
	return c
}

// Network provides a host for each node. Node i runs on host i.
type Network interface {
	Addr(i int) string                // returns the IP address of host i, which this program can reach
	Start(i int, cmd *exec.Cmd) error // starts a command on host i
}

// Cluster is a set of processes. Nodes are counted from 1.
type Cluster struct {
	AccessKeyID, SecretAccessKey string
	ClusterSecret                string
	AdminToken                   string // "" on loopback, where none is needed

	cfg   Config
	env   []string
	pool  ports.Pool // unused if Config.Network is set
	nodes []*process
}

// process is one node, running or not. Its addresses never change.
type process struct {
	name, client, peer, gossip, admin, s3 string

	mu    sync.Mutex
	partd string    // the binary for its next start
	cmd   *exec.Cmd // nil while it is not running
	done  chan struct{}
	err   error // the result of the last run; valid once done is closed
	said  int64 // the size of the log at the start; -1 once the node was ready
}

// Start starts all nodes, with fresh secrets, and returns when they are ready.
func Start(ctx context.Context, cfg Config) (_ *Cluster, err error) {
	cfg = cfg.WithDefaults()
	c := &Cluster{cfg: cfg, pool: ports.Pool{From: firstPort}, AccessKeyID: rand.Text(), SecretAccessKey: rand.Text(), ClusterSecret: rand.Text()}
	if cfg.Network != nil {
		c.AdminToken = rand.Text()
	}
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, err
	}
	addrs, err := c.addrs()
	if err != nil {
		return nil, err
	}
	var seeds []string
	for i := range cfg.Nodes + cfg.Later {
		a := addrs[portsOfNode*i:]
		c.nodes = append(c.nodes, &process{partd: cfg.Partd, name: fmt.Sprintf("node%d", i+1), client: a[0], peer: a[1], gossip: a[2], admin: a[3], s3: a[4]})
		if i < cfg.Nodes {
			seeds = append(seeds, a[2])
		}
	}
	// partload may have its own key in this file, and partd refuses two different secrets.
	inherited := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PARTSTORE_SECRET_ACCESS_KEY_FILE=") })
	c.env = append(inherited,
		"PARTSTORE_SEEDS="+strings.Join(seeds, ","),
		fmt.Sprintf("PARTSTORE_BOOTSTRAP_EXPECT=%d", cfg.Nodes),
		"PARTSTORE_ACCESS_KEY_ID="+c.AccessKeyID, "PARTSTORE_SECRET_ACCESS_KEY="+c.SecretAccessKey,
		"PARTSTORE_CLUSTER_SECRET="+c.ClusterSecret, "PARTSTORE_ADMIN_TOKEN="+c.AdminToken, "PARTSTORE_LOG_LEVEL=info")
	c.env = append(c.env, cfg.Env...)
	defer func() {
		if err != nil {
			err = errors.Join(err, c.Close())
		}
	}()
	for i := 1; i <= cfg.Nodes; i++ {
		if err := c.Start(i); err != nil {
			return nil, err
		}
	}
	return c, c.WaitReady(ctx)
}

// portsOfNode is how many ports a node listens on.
const portsOfNode = 5

// addrs returns the addresses of all nodes.
func (c *Cluster) addrs() (addrs []string, err error) {
	if c.cfg.Network == nil {
		for range portsOfNode * (c.cfg.Nodes + c.cfg.Later) {
			port, err := c.pool.Take()
			if err != nil {
				return nil, errors.Join(err, c.pool.Close())
			}
			addrs = append(addrs, ports.Addr(port))
		}
		return addrs, nil
	}
	for i := 1; i <= c.cfg.Nodes+c.cfg.Later; i++ {
		for port := range portsOfNode {
			addrs = append(addrs, net.JoinHostPort(c.cfg.Network.Addr(i), strconv.Itoa(firstPort+port)))
		}
	}
	return addrs, nil
}

// firstPort is the lowest port for nodes.
const firstPort = 12000

// Start starts node i, which must not be running.
func (c *Cluster) Start(i int) error {
	p := c.nodes[i-1]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd != nil {
		return fmt.Errorf("%s is running", p.name)
	}
	for _, dir := range c.cfg.DriveDirs(i)[1:] {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	log, err := os.OpenFile(c.Log(i), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() // the child has its own descriptor
	before, err := log.Stat()
	if err != nil {
		return err
	}
	cmd := exec.Command(p.partd, "serve", "--name", p.name, "--data-dir", c.DataDir(i),
		"--client-listen", p.client, "--peer-listen", p.peer, "--gossip-listen", p.gossip, "--admin-listen", p.admin)
	cmd.Env, cmd.Stdout, cmd.Stderr = c.envOf(i), log, log
	// Earlier releases refuse these settings, and later ones would take the default ports without them.
	help, _ := exec.Command(p.partd, "serve", "--help").Output() // a binary without help has neither setting
	if bytes.Contains(help, []byte("--s3-listen")) {
		cmd.Args = append(cmd.Args, "--s3-listen", p.s3)
	}
	if bytes.Contains(help, []byte("--console-listen")) {
		cmd.Env = slices.Insert(cmd.Env, 0, "PARTSTORE_CONSOLE_LISTEN=off") // first, so that Env and Own override it
	}
	if c.cfg.ProbeTimeout != 0 && bytes.Contains(help, []byte("--gossip-probe-timeout")) {
		cmd.Env = slices.Insert(cmd.Env, 0, "PARTSTORE_GOSSIP_PROBE_TIMEOUT="+c.cfg.ProbeTimeout.String())
	}
	start := cmd.Start
	if c.cfg.Network != nil {
		start = func() error { return c.cfg.Network.Start(i, cmd) }
	}
	if err := start(); err != nil {
		return err
	}
	p.cmd, p.done, p.said = cmd, make(chan struct{}), before.Size()
	go func(done chan struct{}) { // end waits for it
		defer close(done)
		p.err = cmd.Wait()
	}(p.done)
	return nil
}

func (c *Cluster) envOf(i int) []string {
	env := slices.Clone(c.env)
	if i > c.cfg.Nodes {
		env = append(env, "PARTSTORE_BOOTSTRAP_EXPECT=") // the node joins, and does not bootstrap
	}
	if c.cfg.Drives > 1 {
		env = append(env, "PARTSTORE_STORE_DIRS="+strings.Join(c.cfg.DriveDirs(i)[1:], ","))
	}
	if c.cfg.Own != nil {
		env = append(env, c.cfg.Own(i)...)
	}
	return env
}

// Use sets the binary that node i runs at its next start.
func (c *Cluster) Use(i int, partd string) {
	p := c.nodes[i-1]
	p.mu.Lock()
	defer p.mu.Unlock()
	p.partd = partd
}

// Signal sends a signal to node i.
func (c *Cluster) Signal(i int, sig syscall.Signal) error {
	p := c.nodes[i-1]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		return fmt.Errorf("%s is not running", p.name)
	}
	return p.cmd.Process.Signal(sig)
}

// Kill sends SIGKILL to node i and waits for it to exit. The node may already have exited after an earlier signal.
func (c *Cluster) Kill(i int) error {
	if err := c.Signal(i, syscall.SIGKILL); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	var killed *exec.ExitError
	if err := c.Wait(i); !errors.As(err, &killed) {
		return err
	}
	return nil
}

// Stop ends node i with SIGTERM and returns how it exited: nil for status 0.
func (c *Cluster) Stop(i int) error {
	c.awaitWord(i)
	if err := c.Signal(i, syscall.SIGTERM); err != nil {
		return err
	}
	return c.Wait(i)
}

// awaitWord waits until node i has logged something or exited. Before that, the process may have no signal handler yet,
// and SIGTERM would kill it.
func (c *Cluster) awaitWord(i int) {
	p := c.nodes[i-1]
	p.mu.Lock()
	defer p.mu.Unlock()
	for deadline := time.Now().Add(stopTimeout); p.cmd != nil && time.Now().Before(deadline); {
		if log, err := os.Stat(c.Log(i)); err != nil || log.Size() > p.said {
			return
		}
		select {
		case <-p.done:
			return
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// stopTimeout limits a graceful shutdown, and is longer than the default drain timeout. After it, the node is told to
// dump its goroutines to its log. It is killed if it is still running after dumpTimeout.
const (
	stopTimeout = 40 * time.Second
	dumpTimeout = 5 * time.Second
)

// Wait waits for node i to exit, and returns how it exited. It forces the exit after stopTimeout.
func (c *Cluster) Wait(i int) error {
	p := c.nodes[i-1]
	p.mu.Lock()
	defer p.mu.Unlock()
	var late error
	select {
	case <-p.done:
	case <-time.After(stopTimeout):
		late = errors.Join(fmt.Errorf("%s did not stop; its log says what it was doing", p.name), p.cmd.Process.Signal(syscall.SIGQUIT))
		kill := time.AfterFunc(dumpTimeout, func() { _ = p.cmd.Process.Kill() }) // it may have just exited
		<-p.done
		kill.Stop()
	}
	p.cmd = nil
	return errors.Join(late, p.err)
}

// Running reports whether node i has been started and not been stopped.
func (c *Cluster) Running(i int) bool {
	p := c.nodes[i-1]
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cmd != nil
}

// PID is the process ID of node i, 0 if it is not running.
func (c *Cluster) PID(i int) int {
	p := c.nodes[i-1]
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		return 0
	}
	return p.cmd.Process.Pid
}

// Config returns the cluster's configuration.
func (c *Cluster) Config() Config { return c.cfg }

// Nodes is the number of nodes, running or not.
func (c *Cluster) Nodes() int { return len(c.nodes) }

// DataDir is the data directory of node i. Empty it only while the node is stopped.
func (c *Cluster) DataDir(i int) string { return c.cfg.DataDir(i) }

// DataDir is the data directory of node i.
func (c Config) DataDir(i int) string { return filepath.Join(c.Dir, fmt.Sprintf("node%d", i)) }

// DriveDirs returns the directories of the drives of node i. The first is its data directory.
func (c Config) DriveDirs(i int) []string {
	dirs := []string{c.DataDir(i)}
	for drive := 2; drive <= c.Drives; drive++ {
		dirs = append(dirs, fmt.Sprintf("%s-drive%d", c.DataDir(i), drive))
	}
	return dirs
}

// Log is the path of the log of node i.
func (c *Cluster) Log(i int) string { return c.DataDir(i) + ".log" }

// Endpoint returns the URL of the QingStor API of node i.
func (c *Cluster) Endpoint(i int) string { return "http://" + c.nodes[i-1].client }

// S3 returns the URL of the S3 API of node i.
func (c *Cluster) S3(i int) string { return "http://" + c.nodes[i-1].s3 }

// AdminURL returns the URL of the admin API of node i.
func (c *Cluster) AdminURL(i int) string { return "http://" + c.nodes[i-1].admin }

// Admin returns a client for the admin API of node i.
func (c *Cluster) Admin(i int) (*admin.Client, error) {
	return admin.NewClient(c.AdminURL(i), c.AdminToken)
}

// pollInterval is how often WaitReady polls.
const pollInterval = 20 * time.Millisecond

// WaitReady returns when every running node is ready.
func (c *Cluster) WaitReady(ctx context.Context) error {
	for i := 1; i <= len(c.nodes); i++ {
		if !c.Running(i) {
			continue
		}
		client, err := c.Admin(i)
		if err != nil {
			return err
		}
		for err := client.Ready(ctx); err != nil; err = client.Ready(ctx) {
			select {
			case <-ctx.Done():
				return fmt.Errorf("node %d is not ready: %w", i, err)
			case <-c.nodes[i-1].done:
				return fmt.Errorf("node %d exited: %w; see %s", i, c.Wait(i), c.Log(i))
			case <-time.After(pollInterval):
			}
		}
		p := c.nodes[i-1]
		p.mu.Lock()
		p.said = -1 // it handles SIGTERM, even if it logs nothing at its log level
		p.mu.Unlock()
	}
	return nil
}

// Close stops all running nodes gracefully and concurrently. It does not delete Dir, and may be called twice.
func (c *Cluster) Close() error {
	errs := make([]error, len(c.nodes))
	var wg sync.WaitGroup
	for i := range c.nodes {
		if c.Running(i + 1) {
			wg.Go(func() { errs[i] = c.Stop(i + 1) })
		}
	}
	wg.Wait()
	return errors.Join(append(errs, c.pool.Close())...)
}
