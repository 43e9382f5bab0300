package cluster

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestHealthNamesASecretThatDiffers(t *testing.T) {
	testtier.Gate(t)
	const other = "another-secret-for-this-test"
	change := func(*node.Config) {}
	c := startNodes(t, 3, smallScheme, func(cfg *node.Config) {
		if testcluster.Number(cfg) == 3 {
			change(cfg)
		}
	})
	restartWith := func(next func(*node.Config)) {
		c.Must(c.Stop(3))
		change = next
		c.Must(c.Start(3))
	}
	awaitCodes(c, c.Admin(1), admin.ReasonSettingsDiffer)

	restartWith(func(cfg *node.Config) { cfg.SecretAccessKey = other })
	c.AwaitStatus(1, "the root secret differs", func(s admin.Status) bool {
		if text, _ := json.Marshal(s); strings.Contains(string(text), other) {
			t.Fatalf("the status has the secret: %s", text)
		}
		return s.NeedsAttention && len(s.SettingsDiffer) == 1 && s.SettingsDiffer[0].Key == "secret_access_key"
	})

	restartWith(func(cfg *node.Config) { cfg.ClusterSecret = other })
	c.AwaitStatus(3, "the cluster secret is named", func(s admin.Status) bool {
		return slices.ContainsFunc(s.Causes, func(c admin.Cause) bool { return strings.Contains(c.Summary, "cluster_secret differs") })
	})

	restartWith(func(*node.Config) {})
	c.AwaitStatus(1, "nothing differs", func(s admin.Status) bool { return s.Nodes.Up == 3 && len(s.SettingsDiffer) == 0 })
}
