package main

import (
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
)

func TestBackupCommandsSayWhetherTheyCheckedTheData(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startRepairSite(t, 2, 1, layout.Scheme{Data: 1, Parity: 1})
	s.put("/plain/a", 1000)
	s.must("wait --for clean")
	s.must("backup create", s.dir)
	s.cluster.Must(s.cluster.Kill(1))
	s.cluster.Must(s.cluster.Kill(2))
	const replace = "backup restore --replace --allow-data-loss --data-dir"
	s.want(0, "was checked, and all of it can be restored", replace, s.cluster.Dir(2), s.dir)

	s.damageBackup("parts", s.objects["/plain/a"])
	const damage = "1 part cannot be read. Apart from any incomplete uploads, this affects 1 version:"
	s.want(3, damage, "backup verify", s.dir)
	s.want(0, "Only the metadata was checked", "backup list", s.dir)
	s.want(0, "DATA DAMAGED", "backup list", s.dir)
	s.want(0, "was NOT checked", "backup restore --data-dir", t.TempDir(), s.dir)
	s.want(1, "partctl backup verify", "backup restore --replace --data-dir", s.cluster.Dir(1), s.dir)
	s.want(3, damage, replace, s.cluster.Dir(1), s.dir)
}
