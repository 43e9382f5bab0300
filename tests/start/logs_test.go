package start

import (
	"encoding/json"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/gossip"
)

// logged returns the complete lines of a JSON log. It fails the test for a key that a line has twice.
func (p *process) logged() (records []map[string]any) {
	t := p.m.t
	t.Helper()
	for l := range strings.Lines(p.Stderr.String()) {
		if !strings.HasPrefix(l, "{") || !strings.HasSuffix(l, "\n") {
			continue
		}
		record, d := map[string]any{}, json.NewDecoder(strings.NewReader(l))
		_, err := d.Token()
		for err == nil && d.More() {
			var key json.Token
			var value any
			if key, err = d.Token(); err != nil {
				break
			}
			if _, twice := record[key.(string)]; twice {
				t.Fatalf("the key %q appears twice in %s", key, l)
			}
			err = d.Decode(&value)
			record[key.(string)] = value
		}
		if err != nil {
			t.Fatalf("%s: %v", l, err)
		}
		records = append(records, record)
	}
	return records
}

func (p *process) loggedAs(message string) []map[string]any {
	p.m.t.Helper()
	return slices.DeleteFunc(p.logged(), func(r map[string]any) bool { return r["msg"] != message })
}

func TestLogsTellAFailureFromAShutdown(t *testing.T) {
	testtier.Slow(t)
	all := machines(t, 3)
	// Debug level brings every line of Raft and memberlist; info level drops repetitions.
	flags := func(i int) []string {
		return []string{"--log-format", "json", "--log-level", []string{"debug", "info", "debug"}[i], "--name", "node" + string(rune('1'+i))}
	}
	serve := func(i int) *process { return all[i].partd(append([]string{"serve"}, flags(i)...)...) }
	running := []*process{serve(0)}
	joinToken := running[0].joinToken()
	for i := 1; i < 3; i++ {
		join := all[i].command(joinToken)
		join.Args = append(join.Args, flags(i)...)
		running = append(running, all[i].start(join))
		running[i].joined()
	}
	survivors, victim := running[:2], running[2]
	for _, p := range survivors {
		p.Eventually("three nodes", func() bool { return p.m.alive() == 3 })
	}
	// about returns the lines about node3 since the previous step.
	seen := map[*process]int{}
	about := func(p *process) []map[string]any {
		return slices.DeleteFunc(p.logged(), func(r map[string]any) bool { return r["component"] != "gossip" || r["peer"] != "node3" })[seen[p]:]
	}
	step := func(message, level string, do func()) {
		t.Helper()
		for _, p := range survivors {
			seen[p] += len(about(p))
		}
		do()
		for _, p := range survivors {
			p.Eventually(message, func() bool { return len(about(p)) > 0 })
			got := about(p)
			if r := got[0]; len(got) != 1 || r["msg"] != message || r["level"] != level || r["addr"] != all[2].addr()+":7071" {
				t.Fatalf("want one line %s %q with the address, got %v", level, message, got)
			}
		}
	}
	restart := func() {
		victim = serve(2)
		running = append(running, victim)
	}
	for range 2 { // the second failure is no repetition of the first
		step(gossip.MessageUnreachable, "WARN", func() { victim.Stop(syscall.SIGKILL) })
		step(gossip.MessageBack, "INFO", restart)
	}
	victim.Eventually("three nodes", func() bool { return victim.m.alive() == 3 })
	step(gossip.MessageStopped, "INFO", func() { victim.Stop(syscall.SIGTERM) })

	for _, p := range running {
		starts := p.loggedAs("starting Partstore")
		if len(starts) != 1 || starts[0]["version"] == nil || starts[0]["version"] == "" {
			t.Fatalf("want one line with the version, got %v", starts)
		}
		for _, api := range []string{"s3", "qingstor", "admin"} {
			if url, _ := starts[0][api].(string); !strings.HasPrefix(url, "http://") {
				t.Errorf("no URL for %s in %v", api, starts[0])
			}
		}
	}
	for _, component := range []string{"raft", "gossip", "registry"} {
		if !slices.ContainsFunc(running[0].logged(), func(r map[string]any) bool { return r["component"] == component }) {
			t.Errorf("no line of %s was checked for duplicate keys", component)
		}
	}
}

func TestEventTimesSurviveDowntime(t *testing.T) {
	testtier.Slow(t)
	m := machines(t, 1)[0]
	p := m.partd("serve")
	p.greeted()
	events := func(args ...string) []admin.Event {
		var l admin.EventList
		if out, status := m.ask(append([]string{"events", "-o", "json"}, args...)...); status != 0 || json.Unmarshal([]byte(out), &l) != nil {
			return nil
		}
		return slices.DeleteFunc(l.Events, func(e admin.Event) bool { return e.Kind != "repair-changed" && e.Kind != "user-changed" })
	}
	p.Eventually("events with stored times", func() bool { // a new cluster reaches version 7 moments after it starts
		m.ask("repair", "pause")
		m.ask("repair", "resume")
		all := events()
		return len(all) > 0 && !all[len(all)-1].TimeEstimated
	})
	if out, status := m.ask("user", "create", "alice"); status != 0 {
		t.Fatal(out)
	}
	before := events()
	p.Stop(syscall.SIGTERM)
	const downtime = 3 * time.Second
	time.Sleep(downtime)
	p = m.partd("serve")
	p.Eventually("the events", func() bool { return len(events()) == len(before) })
	for i, e := range events() {
		if !e.Time.Equal(before[i].Time) || e.AgeSeconds < downtime.Seconds() {
			t.Errorf("%+v became %+v", before[i], e)
		}
	}
	last := before[len(before)-1].Time
	for since, want := range map[string]bool{"1h": true, "1d": true, "2s": false, last.Format(time.RFC3339): true, last.Add(time.Second).Format(time.RFC3339): false} {
		if got := events("--since", since); len(got) > 0 != want {
			t.Errorf("--since %s: %+v", since, got)
		}
	}
}
