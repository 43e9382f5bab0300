package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/layout"
)

// Evidence is what the responding node knows besides the fields of a Status.
type Evidence struct {
	Nodes        []Node // as Present returns them
	Installation Installation
	// Stuck has the drives that are out, dead or draining, and have data that no other drive can take.
	Stuck map[layout.StoreID]bool
	// Received has the drives that got data so recently that its old copies may not be freed yet.
	Received map[layout.StoreID]bool
	GCGrace  string // the value of gc_grace
	// FormerAddress is set while the node announces another gossip address than this one, which was the last to work.
	FormerAddress string
}

// SetEvidence lets Assess find the causes of its findings.
func (s *Status) SetEvidence(e Evidence) { s.evidence = e }

// outageCodes are the findings that follow when a drive with data is unavailable, for whatever reason.
var outageCodes = []string{ReasonUnreadable, ReasonUploadsRefused, ReasonWithoutMargin, ReasonGroupDegraded}

// causeSearch finds the causes of one Status.
type causeSearch struct {
	*Status
	in    Installation
	paths map[string]bool // in use, or suggested for a new drive
}

// findCauses returns the causes, worst first. Each finding is an effect of exactly one of them, or is one itself.
func (s *Status) findCauses() []Cause {
	search := causeSearch{Status: s, in: s.evidence.Installation, paths: map[string]bool{}}
	causes := search.faults()
	for i, c := range causes {
		causes[i].Severity = cmp.Or(c.Severity, SeverityInfo)
		causes[i].Findings = slices.DeleteFunc(slices.Clone(c.Findings), func(code string) bool { return !s.has(code) })
	}
	for _, r := range s.Reasons {
		if !attribute(causes, r) {
			causes = append(causes, r.asCause())
		}
	}
	slices.SortStableFunc(causes, func(a, b Cause) int { return b.Severity.rank() - a.Severity.rank() })
	return causes
}

// attribute lists r under the first of its causes, and reports whether it has one.
func attribute(causes []Cause, r Reason) (listed bool) {
	for i := range causes {
		c := &causes[i]
		if !slices.Contains(c.Findings, r.Code) {
			continue
		}
		if r.Severity.rank() > c.Severity.rank() {
			c.Severity = r.Severity
		}
		if !listed {
			c.Effects = append(c.Effects, Effect{Code: r.Code, Message: r.Message})
			c.Risk = cmp.Or(c.Risk, r.Risk)
		}
		listed = true
	}
	return listed
}

func (v Severity) rank() int {
	return slices.Index([]Severity{SeverityInfo, SeverityWarning, SeverityCritical}, v)
}

func (s *Status) has(code string) bool {
	return slices.ContainsFunc(s.Reasons, func(r Reason) bool { return r.Code == code })
}

// faults describes the nodes, then the drives, and then the rebuild.
func (s causeSearch) faults() []Cause {
	if len(s.evidence.Nodes) == 0 {
		return nil
	}
	for _, n := range s.evidence.Nodes {
		for _, d := range n.Stores {
			s.paths[d.Dir] = true
		}
	}
	var nodes, drives []Cause
	for _, n := range s.evidence.Nodes {
		nodes = append(nodes, s.nodeCause(n)...)
		drives = append(drives, s.driveCauses(n)...)
	}
	causes := slices.Concat(s.newAddress(), s.isolation(), nodes, drives, s.fullDrives())
	causes = append(causes, s.rebuildCause(causes)...)
	if codes := unexplained(causes, outageCodes); slices.ContainsFunc(codes, s.has) {
		causes = append(causes, Cause{
			Summary:  s.Node.Name + " cannot use some drives, although their nodes report no fault",
			Findings: codes,
			Steps:    []Remedy{{Text: "this is normal for a few seconds after a change; if it lasts, check the nodes and the network", Commands: askDoctor(nil)}},
		})
	}
	return causes
}

// unexplained returns the codes that follow from none of the causes.
func unexplained(causes []Cause, codes []string) []string {
	return slices.DeleteFunc(slices.Clone(codes), func(code string) bool {
		return slices.ContainsFunc(causes, func(c Cause) bool { return slices.Contains(c.Findings, code) })
	})
}

// newPath suggests a mount point that no drive has. The systemd service can write below /mnt.
func (s causeSearch) newPath() string {
	for i := 2; ; i++ {
		if path := fmt.Sprint("/mnt/drive", i); !s.inUse(path) {
			s.paths[path] = true
			return path
		}
	}
}

func (s causeSearch) inUse(mountPoint string) bool {
	for path := range s.paths {
		if strings.HasPrefix(path+"/", mountPoint+"/") {
			return true
		}
	}
	return false
}

// addDrive asks for another drive in a node. `why` begins the sentence.
func (s causeSearch) addDrive(why, node, dir string) Remedy {
	return Remedy{
		Text:       why + s.in.supply(node, dir) + ", and add it",
		EmptyDrive: dir,
		Commands:   s.in.useDrive(dir, "partctl", "drive", "add", dir, "--node", node),
	}
}

// keepDrives takes the place of all advice that would give up an offline drive, while some data cannot be read.
var keepDrives = Remedy{Text: "do not erase or replace any offline drive: some data cannot be read until enough of them are back"}

var acceptLoss = Remedy{Text: `if nothing can be brought back, "Replace a drive" in docs/guides/drives.md shows how to give up that data`}

// whileUnreadable returns keepDrives, and the repair from the last backup if there is one.
func (s causeSearch) whileUnreadable() []Remedy {
	if s.LastBackup == nil || s.LastBackup.Number == 0 {
		return []Remedy{keepDrives}
	}
	return []Remedy{keepDrives, {
		Text:     "if they do not come back, restore the unreadable data from the last backup, which rolls nothing back",
		Commands: commands("partctl", "backup", "repair", s.LastBackup.Dir),
	}}
}
