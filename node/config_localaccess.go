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
	LocalAccessAuto       LocalAccess = "auto"       // like restricted, but open in a cluster bootstrapped by a release without this setting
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

// restrictsAdmin reports whether AdminLocalAccess means restricted access for a node of the given cluster. The
// cluster ID is zero if the node has no cluster yet. An ID records whether the release that bootstrapped the
// cluster had this setting, so that an upgrade does not lock out accounts that had access before.
func (c Config) restrictsAdmin(cluster layout.ClusterID) bool {
	if c.AdminLocalAccess == LocalAccessAuto {
		return cluster.IsZero() || cluster.Restricted()
	}
	return c.AdminLocalAccess != LocalAccessOpen
}

func (c Config) examineAdminAccess(cluster layout.ClusterID) admin.Check {
	return doctor.AdminAccess(c.requiresAdminToken(), c.restrictsAdmin(cluster))
}
