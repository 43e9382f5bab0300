package admin

// Most nodes and drives that go offline come back. So health withholds destructive commands until
// the outage has lasted, and then lists them apart from the others, with a warning.

// LastResort is the destructive way to end a finding.
type LastResort struct {
	Warning  string     `json:"warning"`
	Commands [][]string `json:"commands"`
}
