package health

import "github.com/partstore/partstore/node/admin"

// unreadDrive describes a drive with files that it cannot read.
func (s causeSearch) unreadDrive(d nodeDrive) admin.Cause {
	c := admin.Cause{Summary: "cannot read " + d.Unread.String(), Detail: d.Unread.Error}
	c.Steps = []admin.Remedy{checkDisk(d.node.Name, "; the node keeps the files, reads them again, and rebuilds their chunks if it can")}
	if s.RepairPaused {
		c.Steps = append(c.Steps, resumeRepair())
	}
	if d.MissingChunks > 0 || d.Leaving > 0 {
		c.Risk = "the affected objects have less redundancy, and those without any cannot be downloaded"
		guide := admin.Remedy{Text: `if chunks stay missing, follow "A drive cannot read some files" in docs/guides/troubleshooting.md`}
		c.Steps = append(c.Steps, guide)
	}
	return c
}
