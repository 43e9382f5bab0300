package doctor

import "github.com/partstore/partstore/node/admin"

// AdminAccess reports who may make changes through a node's admin API. Open access is a
// warning and no failure, because an operator has chosen it.
func AdminAccess(tokenRequired, restricted bool) admin.Check {
	const check = "admin"
	switch {
	case tokenRequired:
		return newCheck(check, true, "every request needs a token", "")
	case restricted:
		return newCheck(check, true, "without a token, only root and the account that runs partd can make changes", "")
	}
	return admin.Check{
		Check: check, OK: true, Warning: true,
		Found: "every local account can make changes through the admin port without a token, and can create a root key",
		Cure:  "set admin_local_access to restricted, or set admin_token, and restart the node",
	}
}

// UnusableAdminToken takes the place of AdminAccess while the node cannot reload its admin token.
func UnusableAdminToken(fault string) admin.Check {
	return newCheck("admin token", false, fault+"; the previous token stays valid",
		"write a token of at least 16 bytes to admin_token_file; no restart is needed")
}
