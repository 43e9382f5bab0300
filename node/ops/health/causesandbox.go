package health

import (
	"strings"

	"github.com/partstore/partstore/node/admin"
)

// confinedDrive describes a drive that works, but not in the sandbox of its node.
func confinedDrive(d nodeDrive) admin.Cause {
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
	return admin.Cause{
		Summary: "is " + state + " in the systemd sandbox of " + box.Unit + ".service",
		Detail:  "the unit did not allow this directory when the service started",
		Steps: []admin.Remedy{{
			Text:     "on " + d.node.Name + ", " + change + ", and restart the service",
			Commands: [][]string{apply, {"systemctl", "restart", box.Unit}},
		}},
	}
}
