package released

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// Old nodes have default_encryption only in their own settings, and the version cannot rise while they run.
func TestANodeThatJoinsOldNodesEncryptsLikeThem(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range runnableReleases(t) {
		if r.Version >= int(metadata.Version10) && r.Version <= int(metadata.Version11) {
			t.Run(r.String(), func(t *testing.T) { joinEncryptingNodes(t, programsOf(t, r)) })
		}
	}
}

func joinEncryptingNodes(t *testing.T, old programs) {
	own := []string{"PARTSTORE_DEFAULT_ENCRYPTION=true"}
	c := start(t, testprocess.Config{Partd: old.partd, Dir: t.TempDir(), Nodes: 3, Later: 1, Own: func(node int) []string {
		if node == 4 {
			return nil
		}
		return own
	}})
	c.Await("the version of the release", func() error {
		u, err := c.version(1)
		if err == nil && u.Version != old.knows {
			return fmt.Errorf("the version is %d", u.Version)
		}
		return err
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	firstUploadIsEncrypted := func(node int) {
		t.Helper()
		c.Await("an upload", func() error {
			r, err := c.S3(node).OK(t.Context(), http.MethodPut, fmt.Sprint("/", bucket, "/", node), "text")
			if err == nil && r.Header.Get("X-Amz-Server-Side-Encryption") == "" {
				t.Errorf("node %d has stored an upload in plaintext", node)
			}
			return err
		})
	}
	c.Use(4, today.partd)
	c.Must(c.Start(4))
	firstUploadIsEncrypted(4)

	for node := 1; node <= 3; node++ {
		c.Must(c.Stop(node))
		c.Use(node, today.partd)
		c.Must(c.Start(node))
		c.AwaitReady()
	}
	c.rises(today.knows)
	c.Await("the cluster has the value", func() error {
		list, err := admin.ListSettings.Call(t.Context(), c.Admin(1), "default_encryption")
		if err == nil && list.Settings[0].Source != "cluster" {
			return fmt.Errorf("the setting is %+v", list.Settings[0])
		}
		return err
	})
	own = nil
	c.Must(c.Stop(1))
	c.Must(c.Start(1))
	firstUploadIsEncrypted(1)
}
