package lan

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
)

// waitTimeout limits every wait. It is not a performance requirement.
const waitTimeout = 30 * time.Second

// unavailable is the reason why this machine cannot create networks, or nil.
var unavailable error

func TestMain(m *testing.M) {
	if os.Getenv("LAN_ECHO") != "" {
		echo()
		return
	}
	unavailable = Isolate()
	os.Exit(m.Run())
}

// echo answers packets with their own text, on any address.
func echo() {
	conn, err := net.ListenPacket("udp", ":9")
	if err != nil {
		panic(err)
	}
	fmt.Println("ready")
	buf := make([]byte, 100)
	for {
		n, from, err := conn.ReadFrom(buf)
		if err != nil {
			panic(err)
		}
		if _, err := conn.WriteTo(buf[:n], from); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}
}

func newNetwork(t *testing.T, hosts int) *Network {
	t.Helper()
	if unavailable != nil {
		t.Skipf("SKIPPED: no network namespaces here: %v", unavailable)
	}
	n, err := New(hosts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Close)
	return n
}

// startEcho starts a process that echoes on a host, and returns it.
func startEcho(t *testing.T, n *Network, host int) *exec.Cmd {
	t.Helper()
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(os.Environ(), "LAN_ECHO=1")
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Start(host, cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // killed
	})
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	return cmd
}

// reaches reports whether one host gets a prompt reply from the echo process on another.
func reaches(t *testing.T, n *Network, from, to int) (ok bool) {
	t.Helper()
	err := n.hosts[from-1].do(func() error {
		conn, err := net.Dial("udp", net.JoinHostPort(n.Addr(to), "9"))
		if err != nil {
			return err
		}
		defer conn.Close()
		if err := conn.SetDeadline(time.Now().Add(200 * time.Millisecond)); err != nil {
			return err
		}
		if _, err := conn.Write([]byte("?")); err != nil {
			return err
		}
		_, err = conn.Read(make([]byte, 1))
		ok = err == nil
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return ok
}

// A cut drops and counts the packets in one direction until it is healed. It does not affect the opposite direction or
// other hosts.
func TestACutIsOneWay(t *testing.T) {
	testtier.Gate(t)
	n := newNetwork(t, 3)
	startEcho(t, n, 1)
	startEcho(t, n, 2)
	cut, err := n.Drop(1, 2, 1)
	if err != nil {
		t.Fatal(err)
	}
	if reaches(t, n, 1, 2) {
		t.Error("1 reaches 2 through the cut")
	}
	if dropped, err := cut.Dropped(); err != nil || dropped == 0 {
		t.Errorf("dropped %d packets: %v", dropped, err)
	}
	// Host 1 receives the request from host 2, and the cut drops its reply.
	before, err := cut.Dropped()
	if err != nil {
		t.Fatal(err)
	}
	if reaches(t, n, 2, 1) {
		t.Error("the answer of 1 reaches 2 through the cut")
	}
	if after, err := cut.Dropped(); err != nil || after <= before {
		t.Errorf("the question of 2 did not reach 1: %d packets dropped before, %d after: %v", before, after, err)
	}
	if !reaches(t, n, 3, 1) || !reaches(t, n, 3, 2) {
		t.Error("the cut between 1 and 2 takes packets of 3")
	}
	if dropped, err := cut.Heal(); err != nil || dropped < 2 {
		t.Errorf("dropped %d packets in all: %v", dropped, err)
	}
	if !reaches(t, n, 1, 2) {
		t.Error("1 does not reach 2 after healing")
	}
}

func TestNetworksAreIndependent(t *testing.T) {
	testtier.Gate(t)
	first, second := newNetwork(t, 2), newNetwork(t, 2)
	if first.Addr(1) == second.Addr(1) {
		t.Fatalf("both networks have the address %s", first.Addr(1))
	}
	first.Close()
	third := newNetwork(t, 2) // takes the number of the first
	first.Close()
	for _, n := range []*Network{second, third} {
		startEcho(t, n, 2)
		if !reaches(t, n, 1, 2) {
			t.Errorf("%s is unreachable after another network was closed", n.Addr(2))
		}
	}
}

// A lossy link loses some packets and not all.
func TestALossyLinkLosesSome(t *testing.T) {
	testtier.Gate(t)
	n := newNetwork(t, 2)
	startEcho(t, n, 2)
	loss, err := n.Drop(1, 2, 0.5)
	if err != nil {
		t.Fatal(err)
	}
	var got, lost bool
	for deadline := time.Now().Add(waitTimeout); !got || !lost; {
		if time.Now().After(deadline) {
			t.Fatalf("got %v, lost %v", got, lost)
		}
		ok := reaches(t, n, 1, 2)
		got, lost = got || ok, lost || !ok
	}
	if dropped, err := loss.Heal(); err != nil || dropped == 0 {
		t.Errorf("dropped %d packets: %v", dropped, err)
	}
}

// The main thread of a program does not end before the program, so no host may use it.
func TestNoHostLivesOnTheMainThread(t *testing.T) {
	testtier.Gate(t)
	if unavailable != nil {
		t.Skipf("SKIPPED: no network namespaces here: %v", unavailable)
	}
	for range 300 {
		h, err := newHost()
		if err != nil {
			t.Fatal(err)
		}
		if h.thread == os.Getpid() {
			t.Fatal("a host lives on the main thread")
		}
		close(h.work)
		<-h.gone
	}
}

// Closing the network kills the processes on its hosts.
func TestProcessesEndWithTheirNetwork(t *testing.T) {
	testtier.Gate(t)
	n := newNetwork(t, 1)
	cmd := startEcho(t, n, 1)
	n.Close()
	var exit *exec.ExitError
	if err := cmd.Wait(); !errors.As(err, &exit) || exit.Exited() {
		t.Errorf("the process ended with %v, want a signal", err)
	}
	newNetwork(t, 1)
}
