package restart

import (
	"errors"
	"os/exec"
	"testing"

	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
)

func TestUpgradeToANewerBuild(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	newer := t.TempDir() + "/partd"
	const stamp = "-ldflags=-s -X github.com/partstore/partstore/internal/version.stamp=v9.0.0"
	if out, err := exec.Command("go", "build", stamp, "-o", newer, "../../cmd/partd").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c := start(t, testprocess.Config{Nodes: 3})
	c.install(newer)
	c.want(1, "cannot back up the registry", "cluster restart --backup-dir partd")
	c.wantStops(0)
	c.want(0, "partctl upgrade --release", "cluster restart")
	c.wantPrepared(1)
	for _, i := range c.wantOneRound() {
		if len(c.logged(i, startMessage+".*v9.0.0")) != 1 {
			t.Errorf("node%d does not run the newer build", i)
		}
	}
	c.want(0, "", "upgrade --release")
	c.want(0, "", "wait --for upgraded")
}

func TestNodesDoNotRestartIntoRelease06(t *testing.T) {
	testtier.Soak(t)
	t.Parallel()
	release, err := released.LastBefore(int(metadata.Version11))
	must(t, err)
	old, err := release.Build("partd", nil)
	if errors.Is(err, released.ErrNoHistory) {
		t.Skip("SKIPPED:", err)
	}
	must(t, err)
	c := start(t, testprocess.Config{Nodes: 3})
	c.install(old)
	c.want(1, "is a release before 0.7", "cluster restart")
	c.wantStops(0)
}
