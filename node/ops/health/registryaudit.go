package health

import (
	"fmt"
	"slices"

	"github.com/partstore/partstore/node/admin"
)

// registryAuditFailure is the message of ReasonInconsistent.
func registryAuditFailure(a *admin.RegistryAudit) string {
	if a == nil || len(a.Problems)+len(a.IndexProblems) == 0 {
		return ""
	}
	all := slices.Concat(a.Problems, a.IndexProblems)
	return fmt.Sprintf("the registry audit at log index %d failed%s: %s%s", a.Index,
		when(a.StopsGC, ", so garbage collection is stopped"), all[0], when(len(all) > 1, "; and more"))
}

func registryAuditCure(a *admin.RegistryAudit) [][]string {
	if len(a.Problems) == 0 {
		return commands("partctl", "registry", "reindex")
	}
	return append(commands("partctl", "registry", "backup", "inconsistent.backup"), commands("partctl", "support", "bundle")...)
}
