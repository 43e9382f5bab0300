package cluster

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func probePod(c *testcluster.Cluster, i int) error {
	_, err := testnodes.S3{URL: "http://" + c.Addrs(i).Admin, HTTP: http.DefaultClient}.OK(c.T.Context(), "GET", "/readyz?check=rebuild", "")
	return err
}

// restartUnready restarts node 3, and checks that it serves clients without ever passing the pods' probe.
func restartUnready(c *testcluster.Cluster, meanwhile func()) {
	c.Must(c.Stop(3))
	meanwhile()
	c.Must(c.Start(3))
	c.Await("node3 serves", func() error {
		err := c.Admin(3).Ready(c.T.Context())
		if probePod(c, 3) == nil {
			c.T.Fatal("the pod is ready before the rebuild")
		}
		return err
	})
	awaitCodes(c, c.Admin(1), admin.ReasonRebuildWait, admin.ReasonRebuildWait)
}

func fillAndPauseRepair(c *testcluster.Cluster) {
	const size = 1 << 20
	c.Must(c.Client(1).CreateBucket(c.T.Context(), bucket))
	c.Must(c.Client(1).PutObject(c.T.Context(), bucket, "key", bytes.NewReader(payload(1, size)), size))
	c.Must(c.Admin(1).ChangeRepair(c.T.Context(), metadata.RepairPause, 0))
	c.Await("the pod of a new cluster is ready", func() error { return probePod(c, 3) })
}

func TestAPodWithANewVolumeIsReadyAfterTheRebuild(t *testing.T) {
	testtier.Gate(t)
	volume := t.TempDir()
	c := startNodes(t, 3, smallScheme, func(cfg *node.Config) {
		if cfg.OutGrace = testcluster.ShortGrace; testcluster.Number(cfg) == 3 {
			cfg.DataDir = volume
		}
	})
	fillAndPauseRepair(c)
	restartUnready(c, func() { volume = t.TempDir() })
	c.AwaitStatus(1, "slots move", func(s admin.Status) bool { return s.Groups.Moving > 0 })
	restartUnready(c, func() {})
	c.Await("the other pods are ready", func() error { return probePod(c, 2) })
	c.Must(c.Admin(1).ChangeRepair(t.Context(), metadata.RepairResume, 0))
	c.Await("the pod is ready", func() error { return probePod(c, 3) })
	if s, err := c.Status(3); err != nil || s.Groups.Moving+s.Stores.Waiting > 0 {
		t.Errorf("ready with %+v, %v", s.Groups, err)
	}
}

func TestTheWaitForOneOfSeveralVolumesCanBeSkipped(t *testing.T) {
	testtier.Gate(t)
	volume := filepath.Join(t.TempDir(), "drive1")
	c := startNodes(t, 3, smallScheme, func(cfg *node.Config) {
		if testcluster.Number(cfg) == 3 {
			os.Mkdir(volume, 0o700)
			cfg.StoreDirs = []string{volume}
		}
	})
	fillAndPauseRepair(c)
	pod := nodeNamed(c, 3, 3)
	restartUnready(c, func() { c.Must(os.RemoveAll(volume)) })
	for _, drive := range pod.Stores {
		if drive.Dir == volume {
			c.Await("the drive is replaced", func() error {
				_, err := admin.ReplaceDrive.Call(t.Context(), c.Admin(1), admin.DriveReplacement{Store: drive.ID, Path: volume, AllowUnmounted: true})
				return err
			})
		}
	}
	c.AwaitStatus(1, "slots move", func(s admin.Status) bool { return s.Groups.Moving > 0 })
	restartUnready(c, func() {})
	if result, err := admin.SkipWait.Call(t.Context(), c.Admin(1), pod.ID); err != nil || !result.Skipped {
		t.Fatalf("got %+v, %v", result, err)
	}
	c.Await("the pod is ready", func() error { return probePod(c, 3) })
	awaitCodes(c, c.Admin(1), admin.ReasonRebuildWait)
}
