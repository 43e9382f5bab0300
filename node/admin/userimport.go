package admin

import (
	"context"
	"strconv"

	"github.com/partstore/partstore/metadata"
)

// MaxIdentityArchive limits UserImport.Archive, in bytes.
const MaxIdentityArchive = 2 << 20

// UserImport is a request to import MinIO's identities. It contains secrets.
type UserImport struct {
	Archive  []byte `json:"archive"`             // written by "mc admin cluster iam export"
	RootUser string `json:"root_user,omitempty"` // MinIO's; default: the ID of the node's root key
	DryRun   bool   `json:"dry_run,omitempty"`
}

// ImportedUsers is the result of an import.
type ImportedUsers struct {
	Applied bool           `json:"applied"` // false for a dry run
	Items   []ImportedItem `json:"items"`
}

// ImportedItem is the result for one policy, group, user or key of the archive.
type ImportedItem struct {
	Kind   string       `json:"kind"`
	Name   string       `json:"name"`
	Result ImportResult `json:"result"`
	Notes  []string     `json:"notes,omitempty"` // why it was skipped, or how it differs from the original
}

// ImportResult says what an import did with an item.
type ImportResult string

// The results of an import.
const (
	ImportCreated   ImportResult = "created"
	ImportUnchanged ImportResult = "unchanged"
	ImportSkipped   ImportResult = "skipped"
)

// Count returns the number of items with a result.
func (u ImportedUsers) Count(result ImportResult) (n int) {
	for _, item := range u.Items {
		if item.Result == result {
			n++
		}
	}
	return n
}

// Audit adds the counts to the audit record of the request.
func (u ImportedUsers) Audit(ctx context.Context) {
	if !u.Applied {
		AuditDryRun(ctx)
	}
	for _, result := range []ImportResult{ImportCreated, ImportSkipped} {
		AuditDetail(ctx, string(result), strconv.Itoa(u.Count(result)))
	}
}

// ImportUsers creates the identities of a MinIO archive. It changes none that exist.
var ImportUsers = changes[UserImport, ImportedUsers]("POST /v1/users/import", metadata.EventUser, "import users")
