package recovery

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/lan"
	"github.com/partstore/partstore/internal/test/testwait"
)

// incident is what a person at the machines can do about a fault.
type incident struct {
	cause string // a regular expression for the line with which health must name it
	// repairs has what can be done by hand, under the words with which health must ask for it. If there is none, the
	// hardware is lost, and new drives and a new machine are at hand.
	repairs map[string]func()
	lost    bool // hardware is lost although there are repairs
}

// step is a piece of advice in the text of health.
type step struct {
	text     string
	commands [][]string
}

var (
	stepLine     = regexp.MustCompile(`^  (fix|last resort): `)
	aboutTheTest = regexp.MustCompile(`(?m)^  (\w+ \(info.*|(node_slow|drives_filling) \(.*)\)$`)
	asksForDrive = regexp.MustCompile(`mount an empty drive at (\S+) on node\d`)
	asksForStop  = regexp.MustCompile(`stop node(\d), run this there, and start it again`)
	readOnly     = regexp.MustCompile(`partctl (doctor|repair status)`)
)

// stepsIn returns the steps in the output of health, except those for findings that every test cluster may have.
func stepsIn(health string) (steps []step) {
	for _, cause := range slices.DeleteFunc(strings.Split(health, "\n\n"), aboutTheTest.MatchString) {
		for line := range strings.SplitSeq(cause, "\n") {
			if stepLine.MatchString(line) {
				steps = append(steps, step{text: line})
			} else if strings.HasPrefix(line, "      ") {
				last := &steps[len(steps)-1]
				last.commands = append(last.commands, strings.Fields(line))
			}
		}
	}
	return steps
}

// follower does what the text of health says, and nothing else.
type follower struct {
	*cluster
	incident
	health   []string // the command line
	done     map[string]bool
	supplied map[string]bool
}

// followHealth returns when health is ok and has no step left that can be taken.
func (c *cluster) followHealth(in incident) {
	c.t.Helper()
	c.awaitCause(in.cause)
	c.follow(in)
}

// follow is like followHealth, but does not wait for a cause first.
func (c *cluster) follow(in incident) {
	c.t.Helper()
	in.lost = in.lost || len(in.repairs) == 0
	f := follower{cluster: c, incident: in, health: []string{"partctl", "health"}, done: map[string]bool{}, supplied: map[string]bool{}}
	var before []step
	for acted := time.Now(); ; time.Sleep(time.Second) {
		text, status := c.node(1).run(f.health...)
		steps := slices.DeleteFunc(stepsIn(text), func(s step) bool { return f.done[fmt.Sprint(s)] || !f.canTake(s) })
		switch {
		case len(steps) == 0 && status == 0:
			c.t.Logf("at the end:\n%s", text)
			return
		case len(steps) > 0 && len(before) > 0 && slices.EqualFunc(steps[0].commands, before[0].commands, slices.Equal): // not a passing state
			c.t.Logf("%s\n==> %v", text, steps[0])
			f.take(steps[0])
			for _, next := range steps[1:] {
				if !strings.HasPrefix(next.text, "  fix: and ") {
					break
				}
				f.take(next)
			}
			acted, steps = time.Now(), nil
		case time.Since(acted) > 2*waitTimeout:
			c.t.Fatalf("dead end:\n%s", text)
		}
		before = steps
	}
}

// awaitCause waits until a cause begins with the given pattern. It keeps the drives in use, because an idle one shows
// no fault.
func (c *cluster) awaitCause(pattern string) {
	c.t.Helper()
	cause := regexp.MustCompile(`\n\n` + pattern)
	c.must(testwait.Poll(2*waitTimeout, func() error {
		text := c.node(1).report()
		if cause.MatchString(text) {
			return nil
		}
		_ = c.node(1).put(object{Size: 70_000}) // the fault may refuse it
		time.Sleep(200 * time.Millisecond)
		return errors.New("health does not say " + pattern + ":\n" + text)
	}))
}

func (f *follower) repairFor(s step) string {
	for words := range f.repairs {
		if strings.Contains(s.text, words) {
			return words
		}
	}
	return ""
}

func (f *follower) canTake(s step) bool {
	commands := fmt.Sprint(s.commands)
	switch {
	case f.repairFor(s) != "":
		return true
	case !f.lost, strings.Contains(s.text, "if you have fixed"), strings.Contains(commands, "allow-data-loss"), readOnly.MatchString(commands):
		return false
	case strings.Contains(commands, "node invite"):
		return f.spare().gone && f.spare().partd == nil
	}
	return len(s.commands) > 0 || asksForDrive.MatchString(s.text) || strings.HasSuffix(s.text, "--if-lost")
}

func (f *follower) take(s step) {
	f.t.Helper()
	f.done[fmt.Sprint(s)] = true
	if words := f.repairFor(s); words != "" {
		f.repairs[words]()
		delete(f.repairs, words)
	}
	if strings.HasSuffix(s.text, "--if-lost") {
		f.health = append(f.health, "--if-lost")
	}
	if match := asksForDrive.FindStringSubmatch(s.text); match != nil && !f.supplied[match[1]] {
		f.supplied[match[1]] = true
		f.supplyDrive(match[1])
	}
	on := f.node(1)
	if match := asksForStop.FindStringSubmatch(s.text); match != nil {
		on = f.node(int(match[1][0] - '0'))
		on.stop()
		defer on.start()
	}
	for _, words := range s.commands {
		if !readOnly.MatchString(strings.Join(words, " ")) {
			f.run(on, words)
		}
	}
}

func (f *follower) supplyDrive(dir string) {
	f.t.Helper()
	if len(f.supplied) > len(f.drives()) {
		f.t.Fatal("health keeps asking for more drives")
	}
	for _, d := range f.drives() {
		if d.dir() == dir {
			d.replace()
			return
		}
	}
	_, err := lan.Mount(dir, driveSize)
	f.must(err)
}

// run runs a command as it was printed, and confirms it if it asks for that.
func (f *follower) run(on *machine, words []string) {
	f.t.Helper()
	out, status := on.run(words...)
	if strings.Contains(out, "--yes") {
		out, status = on.run(append(words, "--yes")...)
	}
	if status != 0 && status != exitDegraded {
		f.t.Fatalf("%s: exit status %d\n%s", words, status, out)
	}
	if slices.Contains(words, "invite") {
		f.spare().join(out)
	}
}
