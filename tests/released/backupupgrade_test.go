package released

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
)

// Backups run at each stage of a rolling upgrade, with the old partctl and with today's.
func TestBackupsDuringAnUpgrade(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range peerReleases(t) {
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

	c.obey(old.partctl, "upgrade --hold")
	backUp(today)
	for i := 1; i <= nodes; i++ {
		c.Must(c.Stop(i))
		c.Use(i, today.partd)
		c.Must(c.Start(i))
		c.AwaitReady()
		backUp(today)
	}
	backUp(old)

	c.obey(today.partctl, "upgrade --release")
	c.rises(today.knows)
	backUp(today)
	backUp(old)
	file := filepath.Join(t.TempDir(), "registry")
	c.obey(old.partctl, "registry backup "+file, "registry backup -")
	c.obey(today.partctl, "registry verify "+file)
}
