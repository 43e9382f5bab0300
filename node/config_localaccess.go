package node

import (
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/doctor"
)

// LocalAccess selects which operating system accounts on the node's machine can make changes and read secrets
// through the admin API without a token.
type LocalAccess string

// These are the values of LocalAccess.
const (
	LocalAccessAuto       LocalAccess = "auto"       // like "restricted", but like "open" if the cluster was bootstrapped before this setting existed
	LocalAccessRestricted LocalAccess = "restricted" // only root and the account that runs the node
	LocalAccessOpen       LocalAccess = "open"       // every local account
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

// restrictsAdmin reports whether only root and the node's own account have access without a token. cluster is the
// ID of the node's cluster, or zero if the node has no cluster yet.
//
// For LocalAccessAuto, the result depends on a flag in the cluster ID. Every release that supports LocalAccess
// sets the flag when it bootstraps a cluster. An older cluster lacks the flag and stays open, so that an upgrade
// does not lock out accounts that had access before.
func (c Config) restrictsAdmin(cluster layout.ClusterID) bool {
	if c.AdminLocalAccess == LocalAccessAuto {
		return cluster.IsZero() || cluster.Restricted()
	}
	return c.AdminLocalAccess != LocalAccessOpen
}

func (c Config) examineAdminAccess(cluster layout.ClusterID) admin.Check {
	return doctor.AdminAccess(c.requiresAdminToken(), c.restrictsAdmin(cluster))
}
