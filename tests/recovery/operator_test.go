package recovery

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/node/admin"
)

// operator brings a cluster back by running the commands that the programs print. It does
// not know the fault. From the manual it knows only how commands are run: offline commands
// with the nodes stopped, "registry adopt" on the other nodes, "partd join" on a new machine.
type operator struct {
	*cluster
	wait  time.Duration // for the cluster to recover automatically, before each command
	tried map[string]bool
	next  []advice // named by the output of earlier commands
	ran   []string // successfully
}

// advice is a command, and the machine that printed it.
type advice struct {
	on    *machine
	words []string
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
		if a, ok := o.advice(time.Since(acted) > o.wait); ok {
			o.follow(a)
			acted = time.Now()
		}
		if time.Since(acted) > patience {
			c.t.Fatalf("dead end: %v\nno further command is named; these were run: %q", err, o.ran)
		}
	}
}

// advice returns the next command that was not tried yet. A node that has exited comes
// first. Running nodes are asked only once the wait is over.
func (o *operator) advice(waited bool) (advice, bool) {
	var all []advice
	add := func(m *machine, commands [][]string) {
		for _, words := range commands {
			all = append(all, advice{m, words})
		}
	}
	for _, m := range o.members() {
		if !m.running() {
			add(m, commandsIn(m.exitMessage()))
		}
	}
	if waited {
		all = append(all, o.next...)
		for _, m := range o.members() {
			if m.running() {
				add(m, m.healthCommands())
			}
		}
	}
	i := slices.IndexFunc(all, func(a advice) bool { return !o.tried[a.String()] })
	if i < 0 {
		return advice{}, false
	}
	return all[i], true
}

// healthCommands returns the commands of the findings that need attention, or those in the
// error of a node that has no cluster.
func (m *machine) healthCommands() (commands [][]string) {
	var health struct{ Findings []admin.Reason }
	if m.ask(&health, "health") != nil {
		out, _ := m.run("partctl", "health")
		return commandsIn(out)
	}
	for _, f := range health.Findings {
		if f.Severity != admin.SeverityInfo {
			commands = append(commands, f.Commands...)
		}
	}
	return commands
}

// follow runs a command, confirms it if it asks for that, and starts the nodes that are
// stopped afterwards.
func (o *operator) follow(a advice) {
	o.t.Helper()
	o.tried[a.String()] = true
	out := o.execute(a)
	if flag := confirmation.FindString(out); flag != "" && !confirmation.MatchString(a.String()) {
		out = o.execute(advice{a.on, slices.Concat(a.words, strings.Fields(flag))})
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
					o.execute(advice{m, words})
				}
			}
		default:
			o.next = append(o.next, advice{a.on, words})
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

// execute runs a command, which must succeed, and returns its output. If the command
// refuses to run beside the nodes, it stops them.
func (o *operator) execute(a advice) string {
	o.t.Helper()
	out, status := a.on.run(a.words...)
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
		o.t.Fatalf("%s: exit status %d", a, status)
	}
	o.ran = append(o.ran, a.String())
	return out
}

// exitDegraded is the status of a command that was carried out in a degraded cluster.
const exitDegraded = 3
