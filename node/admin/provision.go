package admin

import (
	"context"

	"github.com/partstore/partstore/metadata"
)

// Provisioning is a provisioning document with everything that it refers to. It contains secrets.
type Provisioning struct {
	Document string            `json:"document"`        // YAML or JSON
	Files    map[string]string `json:"files,omitempty"` // contents, by the path in the document
	Env      map[string]string `json:"env,omitempty"`   // environment variables
	DryRun   bool              `json:"dry_run,omitempty"`
}

// Provisioned is the result of applying a document.
type Provisioned struct {
	Revision uint64            `json:"revision"`
	Applied  bool              `json:"applied"` // if false, nothing was written, and Items is a preview
	Items    []ProvisionedItem `json:"items" nullable:"true"`
	Warnings []string          `json:"warnings,omitempty"`
}

// ProvisionedItem is the result for one item of the document.
type ProvisionedItem struct {
	Kind   string   `json:"kind"`
	Name   string   `json:"name"`
	Result string   `json:"result"`           // one of the Provision constants
	Fields []string `json:"fields,omitempty"` // that changed
	Note   string   `json:"note,omitempty"`   // the reason for a conflict, or a state that was left alone
}

// Values of ProvisionedItem.Result.
const (
	ProvisionCreated   = "created"
	ProvisionChanged   = "changed"
	ProvisionUnchanged = "unchanged"
	ProvisionConflict  = "conflict"
)

// Names returns the kind and name of each item with the given result.
func (p Provisioned) Names(result string) (names []string) {
	for _, item := range p.Items {
		if item.Result == result {
			names = append(names, item.Kind+" "+item.Name)
		}
	}
	return names
}

// yamlMemory is the most memory that one byte of a document takes once it is parsed.
const yamlMemory = 200

// Provision applies a provisioning document.
var Provision = changes[Provisioning, Provisioned]("POST /v1/provision", metadata.EventSettings, "apply provisioning document").
	holds(0, yamlMemory)

// Provision applies a provisioning document.
func (c *Client) Provision(ctx context.Context, p Provisioning) (Provisioned, error) {
	return Provision.Call(ctx, c, p)
}
