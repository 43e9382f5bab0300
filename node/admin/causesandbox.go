package admin

import "strings"

// Sandbox says how to let a systemd service use a drive that its sandbox does not allow. The service then needs a restart.
type Sandbox struct {
	Unit   string   `json:"unit"`
	Hidden bool     `json:"hidden,omitempty"` // the node cannot read the drive either
	Lines  []string `json:"lines,omitempty"`  // to add to the section [Service]
	Change string   `json:"change,omitempty"` // what to do if there are no Lines; empty if the unit is already correct
}

// confinedDrive describes a drive that works, but not in the sandbox of its node.
func confinedDrive(d nodeDrive) Cause {
	box := d.Sandbox
	state := "read-only"
	if box.Hidden {
		state = "hidden"
	}
	change := "reload the unit, which now allows the directory"
	apply := []string{"systemctl", "daemon-reload"}
	switch {
	case len(box.Lines) > 0:
		change = "add the line " + strings.Join(box.Lines, " and the line ") + " under [Service]"
		apply = []string{"systemctl", "edit", box.Unit}
	case box.Change != "":
		change = box.Change
	}
	return Cause{
		Summary: "is " + state + " in the systemd sandbox of " + box.Unit + ".service",
		Detail:  "the unit did not allow this directory when the service started",
		Steps: []Remedy{{
			Text:     "on " + d.node.Name + ", " + change + ", and restart the service",
			Commands: [][]string{apply, {"systemctl", "restart", box.Unit}},
		}},
	}
}
