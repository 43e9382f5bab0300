package released

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
)

// Backups run at each stage of an upgrade from 0.5 or later, with its partctl and with today's.
func TestBackupsDuringAnUpgrade(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range runnableReleases(t) {
		if r.Version < int(metadata.Version9) {
			continue
		}
		for _, nodes := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s/%d nodes", r, nodes), func(t *testing.T) { backUpDuringUpgrade(t, programsOf(t, r), nodes) })
		}
	}
}

func backUpDuringUpgrade(t *testing.T, old programs, nodes int) {
	c := start(t, testprocess.Config{Partd: old.partd, Dir: t.TempDir(), Nodes: nodes})
	c.rises(old.knows)
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	objects := &shelf{cluster: c, ledger: &ledger{Objects: map[string]object{}}}
	backups := filepath.Join(t.TempDir(), "backups")
	made := 0
	backUp := func(p programs) {
		t.Helper()
		made++
		objects.put(fmt.Sprint(made), text("object", 300_000), nil)
		c.obey(p.partctl, "backup create "+backups)
		verifyBackup(t, backups, made)
	}
	tryOld := func() { // from 0.6 on, partctl backs up any cluster, even one of a later version
		t.Helper()
		if old.knows >= clusterBackupsSince {
			backUp(old)
			return
		}
		if out, status := c.ctl(old.partctl, 1, "backup", "create", backups); status == 0 || !strings.Contains(string(out), "upgrade partctl") {
			t.Errorf("the partctl of 0.5 ends with %d: %s", status, out)
		}
	}

	c.obey(old.partctl, "upgrade --hold")
	if nodes == 1 || old.knows >= clusterBackupsSince {
		backUp(today)
	}
	for i := 1; i <= nodes; i++ {
		c.Must(c.Stop(i))
		c.Use(i, today.partd)
		c.Must(c.Start(i))
		c.AwaitReady()
		backUp(today)
	}
	if nodes == 1 {
		backUp(old)
	} else {
		tryOld()
	}

	c.obey(today.partctl, "upgrade --release")
	c.rises(today.knows)
	backUp(today) // which adds a row that 0.5 does not know
	tryOld()
	file := filepath.Join(t.TempDir(), "registry")
	c.obey(old.partctl, "registry backup "+file, "registry backup -")
	c.obey(today.partctl, "registry verify "+file)
}
