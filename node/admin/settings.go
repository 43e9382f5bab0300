package admin

import "github.com/partstore/partstore/node/auth/policy"

// The endpoints for the settings that belong to the cluster. The registry stores a change and its event together.
var (
	ListSettings   = shows[string, SettingList]("GET /v1/config").parameter("key").inConsole(policy.ViewCluster)
	ChangeSettings = changes[SettingsChange, SettingsChanged]("POST /v1/config", NoEvent, "change cluster settings")
)

// SettingList describes cluster settings, sorted by key.
type SettingList struct {
	Settings []Setting `json:"settings"`
	Silent   []Silent  `json:"silent,omitempty"` // the nodes whose values are not known
	Stale    bool      `json:"stale,omitempty"`  // there is no quorum, so the cluster values are those of one node's copy
}

// Setting is one cluster setting.
type Setting struct {
	Key string `json:"key"`
	// Value is the cluster value. Without one, it is the value that all nodes use, or else the default.
	Value     string        `json:"value"`
	Source    string        `json:"source"` // cluster, default, or where all nodes have it from
	Overrides []NodeSetting `json:"overrides,omitempty"`
	Kind      string        `json:"kind"`
	Help      string        `json:"help"`
}

// NodeSetting is a node's own value of a cluster setting.
type NodeSetting struct {
	Node   NodeRef  `json:"node"`
	Value  string   `json:"value"`
	Source string   `json:"source"`
	Remove []Remedy `json:"remove,omitempty"` // how to make the node follow the cluster
}

// SettingsChange sets and removes cluster values, all or none.
type SettingsChange struct {
	Set     map[string]string `json:"set,omitempty"`
	Unset   []string          `json:"unset,omitempty"`
	DryRun  bool              `json:"dry_run,omitempty"`
	Confirm bool              `json:"confirm,omitempty"` // without it, a change that deletes something is refused
}

// SettingsChanged is the response to a SettingsChange. It lists the named settings as they are after the change.
type SettingsChanged struct {
	SettingList
	Done    bool     `json:"done"`              // false for a dry run
	Deletes []string `json:"deletes,omitempty"` // what the change makes the cluster delete, as sentences

	Warnings []string `json:"warnings,omitempty"` // the extreme values, and what stops working, as sentences
}

// SharedSettings says what an invite did with the values that a sole node has in its flags, variables or file.
type SharedSettings struct {
	Promoted map[string]string `json:"promoted,omitempty"` // the new cluster values
	Skipped  map[string]string `json:"skipped,omitempty"`  // by key, why new nodes will not get the node's value
}

// SettingDifferences lists the settings for which nodes would answer clients differently, and those that are out of range.
type SettingDifferences []SettingDifference

// SettingDifference is one such setting.
type SettingDifference struct {
	Key   string        `json:"key"`
	Nodes []NodeSetting `json:"nodes"`
	Steps []Remedy      `json:"steps"`

	OutOfRange string `json:"out_of_range,omitempty"` // if set, Nodes agree on a value, and this is what is wrong with it
}

// OutOfRange is a value in a node's own settings that a config command would refuse.
type OutOfRange struct {
	Value   string `json:"value"`
	Source  string `json:"source"`
	Problem string `json:"problem"`
}
