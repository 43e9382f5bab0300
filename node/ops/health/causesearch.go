package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

// outageCodes are the findings that follow when a drive with data is unavailable, for whatever reason.
var outageCodes = []string{admin.ReasonUnreadable, admin.ReasonUploadsRefused, admin.ReasonWithoutMargin, admin.ReasonGroupDegraded}

// causeSearch finds the causes of one Status.
type causeSearch struct {
	*admin.Status
	in    admin.Installation
	paths map[string]bool // in use, or suggested for a new drive
}

func (s causeSearch) has(code string) bool { return hasReason(s.Status, code) }

// findCauses returns the causes, worst first. Each finding is an effect of exactly one of them, or is one itself.
func findCauses(s *admin.Status) []admin.Cause {
	search := causeSearch{Status: s, in: s.Evidence.Installation, paths: map[string]bool{}}
	causes := search.faults()
	for i, c := range causes {
		causes[i].Severity = cmp.Or(c.Severity, admin.SeverityInfo)
		causes[i].Findings = slices.DeleteFunc(slices.Clone(c.Findings), func(code string) bool { return !hasReason(s, code) })
	}
	for _, r := range s.Reasons {
		if !attribute(causes, r) {
			causes = append(causes, asCause(r))
		}
	}
	slices.SortStableFunc(causes, func(a, b admin.Cause) int { return severityRank(b.Severity) - severityRank(a.Severity) })
	return causes
}

// attribute lists r under the first of its causes, and reports whether it has one.
func attribute(causes []admin.Cause, r admin.Reason) (listed bool) {
	for i := range causes {
		c := &causes[i]
		if !slices.Contains(c.Findings, r.Code) {
			continue
		}
		if severityRank(r.Severity) > severityRank(c.Severity) {
			c.Severity = r.Severity
		}
		if !listed {
			c.Effects = append(c.Effects, admin.Effect{Code: r.Code, Message: r.Message})
			c.Risk = cmp.Or(c.Risk, r.Risk)
		}
		listed = true
	}
	return listed
}

func severityRank(v admin.Severity) int {
	return slices.Index([]admin.Severity{admin.SeverityInfo, admin.SeverityWarning, admin.SeverityCritical}, v)
}

func hasReason(s *admin.Status, code string) bool {
	return slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == code })
}

// faults describes the nodes, then the drives, and then the rebuild.
func (s causeSearch) faults() []admin.Cause {
	if len(s.Evidence.Nodes) == 0 || s.Removed {
		return nil
	}
	for _, n := range s.Evidence.Nodes {
		for _, d := range n.Stores {
			s.paths[d.Dir] = true
		}
	}
	var nodes, drives []admin.Cause
	for _, n := range s.Evidence.Nodes {
		nodes = append(nodes, s.nodeCause(n)...)
		drives = append(drives, s.driveCauses(n)...)
	}
	causes := s.otherSecret()
	if causes == nil {
		causes = append(s.newAddress(), s.isolation()...)
	}
	causes = slices.Concat(causes, nodes, drives, s.fullDrives())
	causes = append(causes, s.rebuildCause(causes)...)
	if codes := unexplained(causes, outageCodes); slices.ContainsFunc(codes, s.has) {
		causes = append(causes, admin.Cause{
			Summary:  s.Node.Name + " cannot use some drives, although their nodes report no fault",
			Findings: codes,
			Steps:    []admin.Remedy{{Text: "this is normal for a few seconds after a change; if it lasts, check the nodes and the network", Commands: askDoctor(nil)}},
		})
	}
	return causes
}

// unexplained returns the codes that follow from none of the causes.
func unexplained(causes []admin.Cause, codes []string) []string {
	return slices.DeleteFunc(slices.Clone(codes), func(code string) bool {
		return slices.ContainsFunc(causes, func(c admin.Cause) bool { return slices.Contains(c.Findings, code) })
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
func (s causeSearch) addDrive(why, node, dir string) admin.Remedy {
	return admin.Remedy{
		Text:       why + howToSupply(s.in, node, dir) + ", and add it",
		EmptyDrive: dir,
		Commands:   howToUseDrive(s.in, dir, "partctl", "drive", "add", dir, "--node", node),
	}
}

// keepDrives takes the place of all advice that would give up an offline drive, while some data cannot be read.
var keepDrives = admin.Remedy{Text: "do not erase or replace any offline drive: some data cannot be read until enough of them are back"}

var acceptLoss = admin.Remedy{Text: `if nothing can be brought back, "Replace a drive" in docs/guides/drives.md shows how to give up that data`}

// whileUnreadable returns keepDrives, and the repair from the last backup if there is one.
func (s causeSearch) whileUnreadable() []admin.Remedy {
	if s.LastBackup == nil || s.LastBackup.Number == 0 {
		return []admin.Remedy{keepDrives}
	}
	return []admin.Remedy{keepDrives, {
		Text:     "if they do not come back, restore the unreadable data from the last backup, which rolls nothing back",
		Commands: commands("partctl", "backup", "repair", s.LastBackup.Dir),
	}}
}
