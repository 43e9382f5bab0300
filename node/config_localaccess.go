package node

import (
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/doctor"
)

// LocalAccess says which local accounts may change things and read secrets through the admin
// API without a token.
type LocalAccess string

// The values of LocalAccess.
const (
	LocalAccessAuto       LocalAccess = "auto"       // restricted, except in a cluster that an earlier release bootstrapped
	LocalAccessRestricted LocalAccess = "restricted" // root and the account that runs the node
	LocalAccessOpen       LocalAccess = "open"       // all
)

func (c Config) checkLocalAccess() error {
	switch c.AdminLocalAccess {
	case LocalAccessAuto, LocalAccessRestricted:
		return nil
	case LocalAccessOpen:
		if c.requiresAdminToken() {
			return fmt.Errorf("admin_local_access is %s, but with admin_token or admin_tokens_file every request needs a token; remove one of the settings", LocalAccessOpen)
		}
		return nil
	}
	return fmt.Errorf("admin_local_access is %q; use auto, restricted or open", c.AdminLocalAccess)
}

func (c Config) requiresAdminToken() bool { return c.AdminToken != "" || c.AdminTokensFile != "" }

// restrictsAdmin resolves AdminLocalAccess for a node of a cluster, which is zero while it has none.
func (c Config) restrictsAdmin(cluster layout.ClusterID) bool {
	if c.AdminLocalAccess == LocalAccessAuto {
		return cluster.IsZero() || cluster.Restricted()
	}
	return c.AdminLocalAccess != LocalAccessOpen
}

func (c Config) examineAdminAccess(cluster layout.ClusterID) admin.Check {
	return doctor.AdminAccess(c.requiresAdminToken(), c.restrictsAdmin(cluster))
}
