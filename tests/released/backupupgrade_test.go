//go:build system

package released

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/metadata"
)

// Backups run at each stage of an upgrade from 0.5, with its partctl and with today's.
func TestBackupsDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	old := programsOf(t, releases(t)[metadata.Version9-1])
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) { backUpDuringUpgrade(t, old, nodes) })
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
	refusesOld := func() {
		t.Helper()
		if out, status := c.ctl(old.partctl, 1, "backup", "create", backups); status == 0 || !strings.Contains(string(out), "upgrade partctl") {
			t.Errorf("the partctl of 0.5 ends with %d: %s", status, out)
		}
	}

	c.obey(old.partctl, "upgrade --hold")
	if nodes == 1 {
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
		refusesOld()
	}

	c.obey(today.partctl, "upgrade --release")
	c.rises(today.knows)
	backUp(today) // which adds a row that 0.5 does not know
	refusesOld()
	file := filepath.Join(t.TempDir(), "registry")
	c.obey(old.partctl, "registry backup "+file, "registry backup -")
	c.obey(today.partctl, "registry verify "+file)
}
