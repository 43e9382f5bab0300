package released

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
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
	for _, r := range peerReleases(t) {
		if r.Version == int(metadata.Version11) {
			t.Run(r.String(), func(t *testing.T) { joinEncryptingNodes(t, programsOf(t, r)) })
		}
	}
}

func TestARestoredClusterEncryptsLikeTheOldNodes(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	old, dir := programsOf(t, releases(t)[metadata.Version11-1]), t.TempDir()
	file := filepath.Join(dir, "partstore.yaml")
	if err := os.WriteFile(file, []byte("default_encryption: true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, setting := range map[string]string{"file": "PARTSTORE_CONFIG=" + file, "variable": "PARTSTORE_DEFAULT_ENCRYPTION=true"} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			c := start(t, testprocess.Config{Partd: old.partd, Dir: t.TempDir(), Nodes: 3, Env: []string{setting}})
			c.rises(old.knows)
			c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
			c.obey(old.partctl, "backup create "+filepath.Join(dir, "backups"))
			c.Must(errors.Join(c.Stop(1), c.Stop(2), c.Stop(3)))
			restored, backups := startFromBackup(t, dir, 1)
			restored.obey(today.partctl, "backup repair "+backups)
			restored.firstUploadIsEncrypted(1)
		})
	}
}

func TestEncryptionOutlastsItsSettingBeforeTheClusterHasTheValue(t *testing.T) {
	testtier.Soak(t)
	t.Parallel()
	var own []string
	old := programsOf(t, releases(t)[metadata.Version10-1])
	c := start(t, testprocess.Config{Partd: old.partd, Dir: t.TempDir(), Nodes: 1, Own: func(int) []string { return own }})
	c.rises(old.knows)
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	c.obey(old.partctl, "upgrade --hold")
	c.Use(1, today.partd)
	for _, own = range [][]string{{"PARTSTORE_DEFAULT_ENCRYPTION=true"}, nil} {
		c.Must(c.Stop(1))
		c.Must(c.Start(1))
		c.firstUploadIsEncrypted(1)
	}
}

func TestANodeKeepsAskingAnOfflineNodeWhetherItEncrypts(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	old := programsOf(t, releases(t)[metadata.Version11-1])
	c := start(t, testprocess.Config{Partd: old.partd, Dir: t.TempDir(), Nodes: 4, Own: func(node int) []string {
		if node == 4 {
			return []string{"PARTSTORE_DEFAULT_ENCRYPTION=true"}
		}
		return nil
	}})
	c.rises(old.knows)
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	c.Must(errors.Join(c.Stop(4), c.Stop(1)))
	c.Use(1, today.partd)
	c.Must(c.Start(1))
	awaitUpload := func(encryption string) {
		c.Await("an upload with the encryption "+encryption, func() error {
			r, err := c.S3(1).OK(t.Context(), http.MethodPut, "/"+bucket+"/key", "text")
			if got := r.Header.Get("X-Amz-Server-Side-Encryption"); err == nil && got != encryption {
				return fmt.Errorf("the encryption is %q", got)
			}
			return err
		})
	}
	awaitUpload("")
	c.Must(c.Start(4))
	awaitUpload("AES256")
}

func (c *cluster) firstUploadIsEncrypted(node int) {
	c.T.Helper()
	c.Await("an upload", func() error {
		r, err := c.S3(node).OK(c.T.Context(), http.MethodPut, fmt.Sprint("/", bucket, "/", node), "text")
		if err == nil && r.Header.Get("X-Amz-Server-Side-Encryption") == "" {
			c.T.Errorf("node %d has stored an upload in plaintext", node)
		}
		return err
	})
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
	c.Use(4, today.partd)
	c.Must(c.Start(4))
	c.firstUploadIsEncrypted(4)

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
	c.firstUploadIsEncrypted(1)
}
