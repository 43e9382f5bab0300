package start

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/peer"
)

// command makes a printed command one of this machine.
func (m machine) command(printed string) *exec.Cmd {
	m.t.Helper()
	words := strings.Fields(printed)
	if len(words) == 0 || words[0] != "partd" {
		m.t.Fatalf("%q is no command", printed)
	}
	if i := slices.Index(words, "--data-dir"); i >= 0 { // a greeting names its own directory
		words = slices.Delete(words, i, i+2)
	}
	words = append(words, "--data-dir", m.dir)
	return exec.Command(filepath.Join(m.bin, words[0]), words[1:]...)
}

// greeted waits until a new node has printed its keys.
func (p *process) greeted() {
	p.m.t.Helper()
	p.Eventually("a greeting", func() bool { return strings.Contains(p.Stdout.String(), "partctl node invite") })
}

// joinToken is the command for further machines, obtained as a new node's greeting says.
func (p *process) joinToken() string {
	p.m.t.Helper()
	p.greeted()
	out, status := p.m.ask("node", "invite")
	if status != 0 {
		p.m.t.Fatalf("partctl node invite: %d, %s", status, out)
	}
	return "partd join " + line(out, "partd join")
}

func (p *process) joined() {
	p.m.t.Helper()
	p.Eventually("a member", func() bool { return strings.Contains(p.Stdout.String(), "has joined") })
}

// identity is what the machine's node.json says; nothing if there is none.
func (m machine) identity() (id datadir.Identity) {
	m.t.Helper()
	if text := m.file(datadir.IdentityFile); text != "" {
		if err := json.Unmarshal([]byte(text), &id); err != nil {
			m.t.Fatal(err)
		}
	}
	return id
}

// alive is how many nodes of one cluster a machine sees.
func (m machine) alive() (n int) {
	m.t.Helper()
	var list struct {
		Nodes []struct {
			Alive bool `json:"alive"`
		} `json:"nodes"`
	}
	out, _ := m.ask("node", "list", "-o", "json")
	if json.Unmarshal([]byte(out), &list) != nil {
		return 0 // it has said why it cannot
	}
	for _, node := range list.Nodes {
		if node.Alive {
			n++
		}
	}
	return n
}

// After one command each, no node needs to be told anything again, in whatever order
// they start.
func TestOneCommandAddsAMachine(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 3)
	first := all[0].partd("serve")
	joinToken := first.joinToken()
	running := []*process{first}
	for _, m := range all[1:] {
		p := m.start(m.command(joinToken))
		p.joined()
		running = append(running, p)
	}
	for i, m := range all {
		running[i].Eventually("with the others", func() bool { return m.alive() == len(all) })
		running[i].Eventually("sure where they are", func() bool { return strings.Count(m.file("peers.json"), `"gossip"`) == len(all)-1 })
	}
	for _, p := range running {
		if status := p.Stop(syscall.SIGTERM); status != 0 {
			t.Errorf("%s ends with %d", p.Cmd, status)
		}
	}
	for i, m := range all {
		running[i] = m.partd("serve")
	}
	for i, m := range all {
		running[i].Eventually("with the others again", func() bool { return m.alive() == len(all) })
		if out := running[i].Stdout.String(); out != "" {
			t.Errorf("the second start prints %q", out)
		}
	}
}

// The first node does not know how others reach it before one does.
func TestTheFirstNodeStartsBeforeItsNetwork(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 2)
	address := func(verb string) {
		if status := all[0].start(exec.Command("ip", "addr", verb, all[0].addr()+"/24", "dev", "eth0")).Wait(); status != 0 {
			t.Fatalf("ip addr %s ends with %d", verb, status)
		}
	}
	address("del")
	first := all[0].partd("serve")
	joinToken := strings.Replace(first.joinToken(), "127.0.0.1", all[0].addr(), 1)
	address("add")
	second := all[1].start(all[1].command(joinToken))
	second.joined()
	first.Eventually("with the other", func() bool { return all[0].alive() == 2 })
}

func TestTokensThatLetNobodyIn(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 3)
	own, other := all[0].partd("serve"), all[1].partd("serve")
	joinToken, foreign := own.joinToken(), other.joinToken()
	token := line(joinToken, "--token")
	token, _, _ = strings.Cut(token, " ")
	wrong := token[:9] + "a" + token[10:]
	if wrong == token {
		wrong = token[:9] + "b" + token[10:]
	}
	var secrets datadir.Secrets
	if err := json.Unmarshal([]byte(all[0].file(datadir.SecretsFile)), &secrets); err != nil {
		t.Fatal(err)
	}
	late, err := peer.NewJoinToken(secrets.ClusterSecret, time.Now().Add(-time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	guest := all[2]
	for _, tc := range []struct{ name, command, says string }{
		{"ended", strings.Replace(joinToken, token, late.String(), 1), "the join token expired at"},
		{"belongs to another cluster", strings.Replace(foreign, all[1].addr(), all[0].addr(), 1), "belongs to another cluster"},
		{"cut off", strings.Replace(joinToken, token, token[:len(token)-1], 1), "invalid join token"},
		{"with a wrong letter", strings.Replace(joinToken, token, wrong, 1), "invalid join token"},
		{"none", strings.Replace(joinToken, "--token "+token, "", 1), "partctl node invite"},
		{"for a port of clients", strings.Replace(joinToken, all[0].addr(), "http://"+all[0].addr()+":7070", 1), "check that it is the peer port"},
		{"for nobody", strings.Replace(joinToken, all[0].addr(), all[0].addr()+":1", 1), "refused"},
	} {
		p := guest.start(guest.command(tc.command))
		if status := p.Wait(); status == 0 || !strings.Contains(p.Stderr.String(), tc.says) {
			t.Errorf("a token that is %s: status %d, %q lacks %q", tc.name, status, p.Stderr.String(), tc.says)
		}
		if id := guest.identity(); !id.Node.IsZero() || guest.file(datadir.SecretsFile) != "" {
			t.Fatalf("a token that is %s left something behind", tc.name)
		}
	}
	// Another is to be had on any node, by one command.
	out, status := all[0].ask("node", "invite", "--for", "1m")
	if status != 0 {
		t.Fatalf("partctl node invite: %d, %s", status, out)
	}
	command, _, _ := strings.Cut(out, "\n")
	guest.start(guest.command(command)).joined()
}

// A restored node issues the same tokens as the machine that was backed up. That machine must not
// start its stale data when it cannot ask which cluster a token is for.
func TestJoinDoesNotStartASeparateCluster(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 2)
	old := all[0].partd("serve")
	joinToken := strings.Replace(old.joinToken(), all[0].addr(), all[1].addr(), 1)
	old.Stop(syscall.SIGTERM)
	p := all[0].start(all[0].command(joinToken))
	if status := p.Wait(); status == 0 || !strings.Contains(p.Stderr.String(), "already holds a cluster of one node") {
		t.Errorf("status %d: %s", status, p.Stderr.String())
	}
}

// Killed at any moment, a machine joins with the same command, or without any word once it
// has kept the secrets. It never founds a cluster.
func TestJoiningIsKilled(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	rnd := testrand.New(t)
	for range *kills / 4 {
		t.Run("", func(t *testing.T) {
			all := machines(t, 2)
			first := all[0].partd("serve")
			joinToken, guest := first.joinToken(), all[1]
			for range 4 {
				p := guest.again(joinToken)
				time.Sleep(time.Duration(rnd.Int64N(int64(1200 * time.Millisecond))))
				p.Stop(syscall.SIGKILL)
				if id := guest.identity(); !id.Cluster.IsZero() && id.Cluster != all[0].identity().Cluster {
					t.Fatalf("it is of cluster %s", id.Cluster)
				}
			}
			p := guest.again(joinToken)
			p.Eventually("with the other", func() bool { return guest.alive() == 2 })
		})
	}
}

// again starts a node that is to join.
func (m machine) again(joinToken string) *process {
	if m.file(datadir.SecretsFile) != "" {
		return m.partd("serve")
	}
	return m.start(m.command(joinToken))
}
