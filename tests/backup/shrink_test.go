package backup

import (
	"net/http"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

func TestARestoredClusterShrinksToOneCopyBeforeItsRepair(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	old := startSite(t, shape{3, 1})
	old.expect(http.StatusOK, "", "PUT /data", "")
	dir := old.uploadWithBackups("text")[0]
	old.destroy()
	s := old.restoreMetadata(dir, shape{3, 2})
	s.AwaitStatus(1, "all nodes vote", func(got admin.Status) bool { return len(got.Voters) == 3 })

	s.refuses("1 of 3 voters", "node", "decommission", "node3", "--yes")
	plan, err := admin.BeginBackupRepair.Call(t.Context(), s.Admin(1), admin.BackupRepairRequest{DryRun: true})
	if err != nil || plan.Drives != 6 {
		t.Fatalf("after a refused decommission, the plan is %+v, %v; want all 6 drives", plan, err)
	}
	s.partctl(0, nil, "node", "decommission", "node3", "--yes", "--force", "--admin", s.AdminURL(3))
	s.partctl(0, nil, "node", "decommission", "node2", "--yes")

	s.partctl(0, nil, "backup", "repair", dir, "--scheme", "1+0")
	s.expect(http.StatusOK, "text", "GET /data/large", "")
	s.AwaitStatus(1, "the scheme is 1+0", func(got admin.Status) bool { return got.Scheme.String() == "1+0" })
}
