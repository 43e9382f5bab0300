package lan

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// Network is a set of hosts, counted from 1, connected by a switch. This program can reach every host, regardless of
// faults.
type Network struct {
	number int // unique within this program; selects the subnet and the link names
	hosts  []*host
	closed sync.Once

	mu     sync.Mutex
	faults int // the number of faults created; used in the names of their rules
}

// host is one network namespace and the thread that runs in it.
type host struct {
	work   chan func()
	thread int
	gone   chan struct{}
}

// New creates a network of n hosts. Isolate must have been called. A program can have 256 separate networks at a time.
// The first is 10.77.0.0/24.
func New(n int) (_ *Network, err error) {
	if os.Getenv(isolated) == "" {
		return nil, errors.New("lan: this program has no network of its own")
	}
	number, err := addBridge()
	if err != nil {
		return nil, err
	}
	network := &Network{number: number}
	bridge := bridgeName(number)
	defer func() {
		if err != nil {
			network.Close()
		}
	}()
	if err := run("ip", "link set lo up", "addr add "+network.Addr(0)+"/24 dev "+bridge, "link set "+bridge+" up"); err != nil {
		return nil, err
	}
	for i := 1; i <= n; i++ {
		h, err := newHost()
		if err != nil {
			return nil, err
		}
		network.hosts = append(network.hosts, h)
		link := network.link(i)
		err = run("ip",
			fmt.Sprintf("link add %s type veth peer name eth0 netns %d", link, h.thread),
			fmt.Sprintf("link set %s master %s", link, bridge), fmt.Sprintf("link set %s up", link))
		if err != nil {
			return nil, err
		}
		err = h.do(func() error {
			return run("ip", "link set lo up", "addr add "+network.Addr(i)+"/24 dev eth0", "link set eth0 up")
		})
		if err != nil {
			return nil, err
		}
	}
	return network, nil
}

// addBridge creates a bridge with the lowest free number. The kernel refuses a name that is in use,
// so concurrent callers get different numbers.
func addBridge() (number int, err error) {
	for number = range 256 {
		if _, absent := net.InterfaceByName(bridgeName(number)); absent == nil {
			continue
		}
		if err = run("ip", "link add "+bridgeName(number)+" type bridge"); err == nil {
			return number, nil
		}
	}
	return 0, errors.Join(errors.New("lan: cannot create another network"), err)
}

func bridgeName(number int) string { return fmt.Sprintf("lan%d", number) }

// link is the name of the bridge's port for host i.
func (n *Network) link(i int) string { return fmt.Sprintf("%s-%d", bridgeName(n.number), i) }

// Addr is the IP address of host i.
func (n *Network) Addr(i int) string {
	if i == 0 {
		i = 254 // the switch
	}
	return fmt.Sprintf("10.77.%d.%d", n.number, i)
}

// SetCongestionControl sets the TCP algorithm of the hosts, and of this program's connections to them.
func (n *Network) SetCongestionControl(name string) error {
	set := func(link string) error {
		return run("ip", fmt.Sprintf("route replace 10.77.%d.0/24 dev %s congctl %s", n.number, link, name))
	}
	err := set(bridgeName(n.number))
	for _, h := range n.hosts {
		err = errors.Join(err, h.do(func() error { return set("eth0") }))
	}
	return err
}

// SetMTU sets the largest packet size of every link.
func (n *Network) SetMTU(size int) (err error) {
	set := func(link string) error { return run("ip", fmt.Sprintf("link set %s mtu %d", link, size)) }
	for i, h := range n.hosts {
		err = errors.Join(err, set(n.link(i+1)), h.do(func() error { return set("eth0") }))
	}
	return err
}

// Start starts a command on host i. It is killed when this program ends.
func (n *Network) Start(i int, cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	return n.hosts[i-1].do(cmd.Start)
}

// Close removes the hosts and kills the processes that still run on them.
func (n *Network) Close() {
	for i, h := range n.hosts {
		// The kernel removes namespaces asynchronously, so delete the link now to free its name for the next network. Ignore
		// the error, because the link may never have been created.
		_ = run("ip", "link del "+n.link(i+1))
		close(h.work)
		<-h.gone
	}
	n.hosts = nil
	// Delete the bridge only once, because another network may have reused its name.
	n.closed.Do(func() { _ = run("ip", "link del "+bridgeName(n.number)) })
}

// newHost starts a thread in a network namespace of its own. The thread is
// never used for anything else, and ends with the host.
func newHost() (*host, error) {
	h := &host{work: make(chan func()), gone: make(chan struct{})}
	ready := make(chan error, 1)
	go h.live(ready, make(chan struct{})) // Close waits for it
	if err := <-ready; err != nil {
		return nil, fmt.Errorf("network namespace: %w", err)
	}
	return h, nil
}

func (h *host) live(ready chan<- error, taken chan<- struct{}) {
	runtime.LockOSThread() // never unlocked, so the thread exits with the goroutine
	close(taken)
	if h.thread = unix.Gettid(); h.thread == os.Getpid() {
		// The main thread would not exit, so the processes started from it would survive. Keep it locked until a new goroutine
		// has taken another thread.
		next := make(chan struct{})
		go h.live(ready, next)
		<-next
		runtime.UnlockOSThread()
		return
	}
	defer close(h.gone)
	err := unix.Unshare(unix.CLONE_NEWNET)
	ready <- err
	if err != nil {
		return
	}
	for f := range h.work {
		f()
	}
}

// do runs f on the host.
func (h *host) do(f func() error) error {
	done := make(chan error, 1)
	h.work <- func() { done <- f() }
	return <-done
}

// LimitRate limits every link to a number of bits per second in each direction, with a queue of 50 ms.
func (n *Network) LimitRate(bits int64) (err error) {
	set := func(link string) error {
		return run("tc", fmt.Sprintf("qdisc replace dev %s root tbf rate %dbit burst 128kb latency 50ms", link, bits))
	}
	for i, h := range n.hosts {
		err = errors.Join(err, set(n.link(i+1)), h.do(func() error { return set("eth0") }))
	}
	return err
}

// Fault drops a fraction of the packets from one host to another.
type Fault struct {
	to   *host
	name string
	rule []string
}

// Drop drops a fraction, between 0 and 1, of the packets from one host to another. The opposite direction is not
// affected.
func (n *Network) Drop(from, to int, share float64) (*Fault, error) {
	if share >= 1 {
		return n.drop(from, to)
	}
	return n.drop(from, to, "-m", "statistic", "--mode", "random", "--probability", strconv.FormatFloat(share, 'f', 6, 64))
}

// DropLarger is like Drop, for all packets of more than size bytes.
func (n *Network) DropLarger(from, to, size int) (*Fault, error) {
	return n.drop(from, to, "-m", "length", "--length", fmt.Sprintf("%d:", size+1))
}

func (n *Network) drop(from, to int, match ...string) (*Fault, error) {
	n.mu.Lock()
	n.faults++
	f := &Fault{to: n.hosts[to-1], name: fmt.Sprintf("fault%d", n.faults)}
	n.mu.Unlock()
	f.rule = append([]string{"INPUT", "-s", n.Addr(from)}, match...)
	f.rule = append(f.rule, "-m", "comment", "--comment", f.name, "-j", "DROP")
	return f, f.iptables("-A")
}

func (f *Fault) iptables(verb string) error {
	return f.to.do(func() error {
		out, err := exec.Command("iptables", append([]string{"-w", verb}, f.rule...)...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("iptables %s %v: %w: %s", verb, f.rule, err, out)
		}
		return nil
	})
}

// Dropped returns the number of packets dropped so far.
func (f *Fault) Dropped() (packets int, err error) {
	err = f.to.do(func() error {
		out, err := exec.Command("iptables", "-w", "-nvxL", "INPUT").Output()
		if err != nil {
			return fmt.Errorf("iptables: %w", err)
		}
		for line := range strings.Lines(string(out)) {
			if strings.Contains(line, "/* "+f.name+" */") {
				packets, err = strconv.Atoi(strings.Fields(line)[0])
				return err
			}
		}
		return fmt.Errorf("%s is gone", f.name)
	})
	return packets, err
}

// Heal removes the fault and returns the number of packets that it dropped.
func (f *Fault) Heal() (packets int, err error) {
	packets, err = f.Dropped()
	return packets, errors.Join(err, f.iptables("-D"))
}

// run feeds lines to a command that reads them in a batch.
func run(tool string, lines ...string) error {
	cmd := exec.Command(tool, "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", tool, err, out)
	}
	return nil
}
