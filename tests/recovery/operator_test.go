package recovery

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/admin"
)

// operator brings a cluster back by running the commands that the programs print. It does
// not know the fault. From the manual it knows only how commands are run: offline commands
// with the nodes stopped, "registry adopt" on the other nodes, "partd join" on a new machine.
type operator struct {
	*cluster
	wait  time.Duration        // for which a command must be named before it is run
	asked time.Time            // when health was last asked
	named map[string]time.Time // since when each command is named
	tried map[string]bool
	next  []advice // named by the output of earlier commands
	ran   []string // successfully
}

// advice is a command, and the machine that printed it.
type advice struct {
	on    *machine
	words []string
	// An exit message cannot know the state of the other nodes, and names a command for
	// each. Those that do not apply are refused.
	conditional bool
}

func (a advice) String() string { return a.on.name + ": " + strings.Join(a.words, " ") }

var (
	commandText  = regexp.MustCompile("(?m)(?:^ *|: +|[\"`(])((?:partctl|partd) [a-z][^\"`,;()\n]*)")
	quoted       = regexp.MustCompile(`"partctl [^"]*"`) // in a command's output, a hint and not a next step
	placeholder  = regexp.MustCompile(` [A-Z]+( |$)`)
	confirmation = regexp.MustCompile(`--confirm [0-9a-f]{8,}|--yes`)
	needsStop    = regexp.MustCompile(`in use by another process|cluster is running`)
)

// commandsIn returns the complete commands in a message.
func commandsIn(text string) (commands [][]string) {
	for _, match := range commandText.FindAllStringSubmatch(text, -1) {
		line, _, _ := strings.Cut(match[1]+" ", ". ")
		line = strings.Replace(line, " --data-dir DIR", "", 1) // it is in each machine's environment
		if !placeholder.MatchString(line) {
			commands = append(commands, strings.Fields(line))
		}
	}
	return commands
}

// recover returns when the cluster serves all objects, or when a command has succeeded and
// only objects without a surviving copy are missing. Health must be ok by then, unless a
// cluster of three is left with two nodes.
func (c *cluster) recover(wait time.Duration) {
	c.t.Helper()
	o := operator{cluster: c, wait: wait, tried: map[string]bool{}}
	shrunk := len(c.members()) == 2 && len(c.machines) > 3
	for acted := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		lost, err := c.serves()
		if err == nil && lost > 0 && len(o.ran) == 0 {
			err = fmt.Errorf("%d objects are missing", lost)
		}
		for _, m := range c.members() {
			if err == nil && !shrunk {
				err = m.succeeds("partctl", "health")
			}
		}
		if err == nil {
			c.t.Logf("recovered: %d of %d objects lost; commands: %q", lost, len(c.Objects), o.ran)
			return
		}
		o.restoreLost()
		if a, ok := o.advice(); ok {
			o.follow(a)
			acted = time.Now()
		}
		if time.Since(acted) > waitTimeout {
			c.t.Fatalf("dead end: %v\nno further command is named; these were run: %q", err, o.ran)
		}
	}
}

// restoreLost uploads the objects that "partctl object lost" lists again, once health has named that command.
func (o *operator) restoreLost() {
	o.t.Helper()
	for _, m := range o.members() {
		var list admin.LostList
		if !o.tried[m.name+": partctl object lost"] || m.ask(&list, "object", "lost") != nil {
			continue
		}
		for _, lost := range list.Objects {
			i := slices.IndexFunc(o.Objects, func(x object) bool { return x.Key == lost.Key })
			if i < 0 || !o.Objects[i].mayBeLost {
				o.t.Fatalf("%s is listed as lost, but a copy has survived", lost.Key)
			}
			if _, err := m.request(http.MethodPut, o.Objects[i].path(), o.Objects[i].body()); err != nil {
				o.t.Log(err) // it stays in the list
			}
		}
	}
}

// advice returns the next command that was not tried yet. That of a node that has exited is
// followed at once. Health must keep naming a command for a while, because nodes that are
// starting or recovering automatically report faults that pass.
func (o *operator) advice() (advice, bool) {
	untried := func(a advice) bool { return !o.tried[a.String()] }
	all := slices.Clone(o.next)
	for _, m := range o.members() {
		if m.running() {
			continue
		}
		for _, words := range commandsIn(m.exitMessage()) {
			if a := (advice{m, words, true}); untried(a) {
				return a, true
			}
		}
	}
	if time.Since(o.asked) < time.Second {
		return advice{}, false
	}
	o.asked = time.Now()
	for _, m := range o.members() {
		if !m.running() {
			continue
		}
		commands, starting := m.healthCommands()
		if starting {
			clear(o.named)
			return advice{}, false
		}
		for _, words := range commands {
			all = append(all, advice{on: m, words: words})
		}
	}
	named := map[string]time.Time{}
	for _, a := range all {
		named[a.String()] = cmp.Or(o.named[a.String()], o.asked)
	}
	o.named = named
	for _, a := range all {
		if untried(a) && o.asked.Sub(named[a.String()]) >= o.wait { // one slow round is not enough
			return a, true
		}
	}
	return advice{}, false
}

// healthCommands returns the commands of the findings that need attention, or those in the
// error of a node that has no cluster. A node whose error names none is still starting.
func (m *machine) healthCommands() (commands [][]string, starting bool) {
	var health struct{ Findings []admin.Reason }
	if m.ask(&health, "health", "--if-lost") != nil {
		if out, status := m.run("partctl", "health"); status != 0 && status != exitDegraded { // else it has just started
			commands = commandsIn(out)
		}
		return commands, len(commands) == 0
	}
	for _, f := range health.Findings {
		if f.Severity != admin.SeverityInfo && f.Code != admin.ReasonSlow { // that is about the test's machine
			if f.LastResort != nil { // this operator prefers it to adding a node
				commands = append(commands, f.LastResort.Commands...)
			}
			commands = append(commands, f.Commands...)
		}
	}
	return commands, false
}

// follow runs a command, confirms it if it asks for that, and starts the nodes that are
// stopped afterwards.
func (o *operator) follow(a advice) {
	o.t.Helper()
	o.tried[a.String()] = true
	if a.words[1] != "doctor" {
		clear(o.named) // the command needs time to take effect
	}
	out := o.execute(a)
	if flag := confirmation.FindString(out); flag != "" && !confirmation.MatchString(a.String()) {
		out = o.execute(advice{on: a.on, words: slices.Concat(a.words, strings.Fields(flag))})
	}
	for _, words := range commandsIn(quoted.ReplaceAllString(out, "")) {
		switch {
		case a.words[1] == "doctor": // its advice is general
		case words[1] == "join":
			if o.spare().gone {
				o.spare().join(out)
			}
		case slices.Contains(words, "adopt"):
			for _, m := range o.members() {
				if m != a.on {
					o.execute(advice{on: m, words: words})
				}
			}
		default:
			o.next = append(o.next, advice{a.on, words, strings.Contains(out, "If that exits with status 4")})
		}
	}
	if slices.Contains(a.words, "bootstrap") {
		o.readKeys(a.on) // a new cluster has new keys
	}
	for _, m := range o.members() {
		if !m.running() {
			m.start()
		}
	}
}

// execute runs a command, which must succeed unless it is conditional, and returns its output. If the command
// refuses to run beside the nodes, it stops them.
func (o *operator) execute(a advice) string {
	o.t.Helper()
	var out string
	var status int
	_ = testwait.Poll(o.wait, testwait.True(func() bool { // the last status is checked below
		out, status = a.on.run(a.words...)
		return !strings.Contains(out, "start the other nodes first") // they may be starting
	}))
	for _, m := range append([]*machine{a.on}, o.members()...) {
		if status != 0 && needsStop.MatchString(out) && m.running() {
			m.stop()
			out, status = a.on.run(a.words...)
		}
	}
	if a.words[1] == "doctor" { // it cures nothing, and fails if it finds a fault
		return out
	}
	o.t.Logf("%s\n%s", a, out)
	if status != 0 && status != exitDegraded {
		if a.conditional {
			return ""
		}
		o.t.Fatalf("%s: exit status %d", a, status)
	}
	o.ran = append(o.ran, a.String())
	return out
}

// exitDegraded is the status of a command that was carried out in a degraded cluster.
const exitDegraded = 3
