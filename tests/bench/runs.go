package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// savedRuns is the file of -runs. Rounds of one run share their processes and their minute, so only separate runs show
// whether a figure repeats.
type savedRuns struct {
	Method string                     `json:"method"` // what all runs must have in common
	Count  int                        `json:"count"`
	Drive  series                     `json:"drive"`
	Turns  map[string][2][]turnResult `json:"turns"` // by table and row
}

// loadRuns reads the earlier runs. There are none without -runs, or if its file does not exist.
func loadRuns(o options, m machine, sections []section) (savedRuns, error) {
	method := fmt.Sprintf("commit %s, %s %s, %d × %s, TLS %t", m.commit(), o.other.name, o.otherVersion, o.repeats, o.duration, o.tls)
	method += fmt.Sprintf(", namespaces %t", o.loopback == nil)
	for _, s := range sections {
		method += fmt.Sprintf("; %s, compared %t: %s", s.title, s.other.compared(), s.workloads)
	}
	runs := savedRuns{Method: method, Turns: map[string][2][]turnResult{}}
	if o.runs == "" {
		return runs, nil
	}
	text, err := os.ReadFile(o.runs)
	if errors.Is(err, fs.ErrNotExist) {
		return runs, runs.save(o.runs) // a wrong path must not waste a run
	}
	if err != nil {
		return runs, err
	}
	var saved savedRuns
	if json.Unmarshal(text, &saved) != nil || saved.Method != method || saved.Turns == nil {
		return runs, fmt.Errorf("%s does not hold runs of this commit with these flags; give -runs a new file", o.runs)
	}
	return saved, nil
}

// add adds the run in c, and replaces the figures in c with those of all runs.
func (r *savedRuns) add(c *comparison) {
	c.earlierRuns = r.Count
	r.Count++
	r.Drive = r.Drive.with(c.drive)
	c.drive = r.Drive
	for _, t := range c.tables {
		for i, out := range t.outcomes {
			name := t.title + ": " + out.workload.String()
			all := r.Turns[name]
			for store := range all {
				all[store] = append(all[store], out.turns[store]...)
			}
			r.Turns[name] = all
			if len(all[0]) > 0 { // also if this run has skipped the row
				t.outcomes[i] = outcome{workload: out.workload, turns: all}
			}
		}
	}
}

func (r *savedRuns) save(path string) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}
