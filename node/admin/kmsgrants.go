package admin

import (
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// MissingGrant says that someone with access to a bucket may not use the KMS key of its default encryption.
type MissingGrant struct {
	Bucket  string   `json:"bucket"`
	KMSKey  string   `json:"key"`
	User    string   `json:"user,omitempty"` // ID; absent for anonymous clients
	Message string   `json:"message"`
	Command []string `json:"command"` // that grants the key
}

// Warning returns the message with the command.
func (g MissingGrant) Warning() string {
	return g.Message + "; to allow it, run: " + terminal.Command(g.Command)
}

// MissingGrants has the first of the missing grants, sorted by bucket.
type MissingGrants struct {
	Count int            `json:"count"`
	First []MissingGrant `json:"first,omitempty"`
}

// MissingGrantQuery selects missing grants. An empty field selects all.
type MissingGrantQuery struct {
	Bucket string `query:"bucket,omitzero"`
	KMSKey string `query:"name,omitzero"`
}

// ListMissingGrants is the route that lists up to 1,000 missing grants.
var ListMissingGrants = shows[MissingGrantQuery, MissingGrants]("GET /v1/kms/missing-grants").inConsole(policy.ManageAccess).
	loads(metadata.AllItems | metadata.AllKeys)
