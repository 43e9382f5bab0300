package node

import (
	"fmt"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/doctor"
)

// LocalAccess selects which operating system accounts on the node's machine can make changes and read secrets
// through the admin API without a token.
type LocalAccess string

// These are the values of LocalAccess.
const (
	LocalAccessRestricted LocalAccess = "restricted" // only root and the account that runs the node
	LocalAccessOpen       LocalAccess = "open"       // every local account
)

func (c Config) checkLocalAccess() error {
	switch c.AdminLocalAccess {
	case LocalAccessRestricted:
		return nil
	case LocalAccessOpen:
		if c.requiresAdminToken() {
			return fmt.Errorf("admin_local_access is %s, but with admin_token or admin_tokens_file every request needs a token; remove one of the settings", LocalAccessOpen)
		}
		return nil
	}
	return fmt.Errorf("admin_local_access is %q; use restricted or open, or remove the setting", c.AdminLocalAccess)
}

func (c Config) requiresAdminToken() bool { return c.AdminToken != "" || c.AdminTokensFile != "" }

// restrictsAdmin reports whether only root and the node's own account can make changes without a token.
func (c Config) restrictsAdmin() bool { return c.AdminLocalAccess != LocalAccessOpen }

func (c Config) examineAdminAccess() admin.Check {
	return doctor.AdminAccess(c.requiresAdminToken(), c.restrictsAdmin())
}
