package cluster

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// One node makes backups, and another one is asked about them.
func TestANodeBacksTheRegistryUpByItself(t *testing.T) {
	testtier.Gate(t)
	dir := filepath.Join(t.TempDir(), "backups")
	if err := os.WriteFile(dir, []byte("in the way"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := startNodes(t, 2, layout.Scheme{}, func(cfg *node.Config) {
		if cfg.Name == "node2" {
			cfg.BackupDir, cfg.BackupInterval = dir, time.Second
		}
	})
	operator := c.Admin(1)
	awaitCodes(c, operator, "backup", admin.ReasonBackupOld)
	c.Must(os.Remove(dir))
	c.Eventually("a backup with a new bucket", func() bool {
		_ = c.Client(1).CreateBucket(t.Context(), bucket) // the backup tells whether it is there
		list, err := operator.Nodes(t.Context())
		c.Must(err)
		b := list.Nodes[1].Backup
		if b == nil || b.File == "" {
			return false
		}
		content, err := os.ReadFile(b.File)
		c.Must(err)
		report, err := metadata.VerifyBackup(bytes.NewReader(content), func(int) {})
		c.Must(err)
		return report.Rows.Buckets == 1
	})
	awaitCodes(c, operator, "backup")
}
