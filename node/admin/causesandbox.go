package admin

// Sandbox says how to let a systemd service use a drive that its sandbox does not allow. The service then needs a restart.
type Sandbox struct {
	Unit   string   `json:"unit"`
	Hidden bool     `json:"hidden,omitempty"` // the node cannot read the drive either
	Lines  []string `json:"lines,omitempty"`  // to add to the section [Service]
	Change string   `json:"change,omitempty"` // what to do if there are no Lines; empty if the unit is already correct
}
