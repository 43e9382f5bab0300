package cluster

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// Each setting changes what three nodes do, and one that joins later. tests/released covers mixed releases.
func TestEachClientSettingAppliesOnEveryNode(t *testing.T) {
	testtier.Slow(t)
	c := startWithBucket(t, 3, twoPlusOne, func(cfg *node.Config) { cfg.WebsiteListen, cfg.PayloadMemory = "127.0.0.1:0", 1 })
	prepareClientRows(c)
	keys := slices.Sorted(maps.Keys(clientRows))
	for _, key := range keys { // one at a time, so that no row passes because of another setting
		row := clientRows[key]
		awaitAnswer(c, key, row.byDefault, 1)
		_, err := admin.ChangeSettings.Call(t.Context(), c.Admin(2), admin.SettingsChange{Set: map[string]string{key: row.value}})
		c.Must(err, "set "+key)
		awaitAnswer(c, key, row.changed, 1, 2, 3)
	}

	_, err := c.Cluster.Add(t.Context())
	c.Must(err)
	checkFirstAnswer(c, 4, clientRows["default_encryption"].changed)
	for _, key := range keys {
		awaitAnswer(c, key, clientRows[key].changed, 4)
	}

	c.Must(c.Stop(3))
	c.Await("the values are unset", func() error {
		_, err := admin.ChangeSettings.Call(t.Context(), c.Admin(1), admin.SettingsChange{Unset: keys})
		return err
	})
	c.Must(c.Start(3))
	checkFirstAnswer(c, 3, clientRows["default_encryption"].byDefault)
	for _, key := range keys {
		awaitAnswer(c, key, clientRows[key].byDefault, 4)
	}
}

func awaitAnswer(c *testcluster.Cluster, key, want string, nodes ...int) {
	c.T.Helper()
	for _, i := range nodes {
		c.Await(fmt.Sprintf("%s makes node %d answer %q", key, i, want), func() error {
			got, err := clientRows[key].ask(c, i)
			if err == nil && !strings.Contains(got, want) {
				return fmt.Errorf("the answer is %q", got)
			}
			return err
		})
	}
}

// checkFirstAnswer checks the encryption of the first upload that a starting node accepts.
func checkFirstAnswer(c *testcluster.Cluster, i int, want string) {
	c.T.Helper()
	c.Await("the node accepts an upload", func() error {
		got, err := askEncryption(c, i)
		if err == nil && got != want {
			c.T.Errorf("the first upload to node %d has the encryption %s, want %s", i, got, want)
		}
		return err
	})
}

func TestClusterSettingsOutlastALostQuorum(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 3, twoPlusOne, func(cfg *node.Config) { cfg.RegistryTimeout = 2 * time.Second })
	const key = "cors_origins" // a node answers its row without the registry
	row := clientRows[key]
	c.Await("the value is set", func() error {
		_, err := admin.ChangeSettings.Call(t.Context(), c.Admin(1), admin.SettingsChange{Set: map[string]string{key: row.value}})
		return err
	})
	awaitAnswer(c, key, row.changed, 1, 2, 3)
	c.Must(errors.Join(c.Stop(2), c.Stop(3)))
	awaitAnswer(c, key, row.changed, 1)

	c.Must(errors.Join(c.Stop(1), c.Start(1)))
	awaitAnswer(c, key, row.changed, 1)
	if _, err := admin.ChangeSettings.Call(t.Context(), c.Admin(1), admin.SettingsChange{Unset: []string{key}}); err == nil {
		t.Error("a node without a quorum accepted a change")
	}
	c.Must(errors.Join(c.Start(2), c.Start(3)))
	c.WaitReady()
	awaitAnswer(c, key, row.changed, 1, 2, 3)
}

func TestANodeWithoutKeysBlocksDefaultEncryption(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 3, twoPlusOne, func(cfg *node.Config) {
		if cfg.Name == "node3" {
			cfg.SealingKeys = ""
		}
	})
	change := admin.SettingsChange{Set: map[string]string{"default_encryption": "true"}}
	_, err := admin.ChangeSettings.Call(t.Context(), c.Admin(1), change)
	if err == nil || !strings.Contains(err.Error(), "node3") || !strings.Contains(err.Error(), "sealing_keys") {
		t.Errorf("got %v, want a refusal that names the node and the setting", err)
	}
	checkFirstAnswer(c, 1, clientRows["default_encryption"].byDefault)
}

func TestAnUploadThatWaitsOutAPartitionUsesTheNewSettings(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 3, twoPlusOne, func(cfg *node.Config) { cfg.RegistryTimeout = 2 * time.Second })
	prepareClientRows(c)
	awaitAnswer(c, "base_domains", "NoSuchBucket", 3)
	c.Isolate(3)
	c.Await("the values are set", func() error {
		values := map[string]string{"base_domains": "s3.test", "default_encryption": "true"}
		_, err := admin.ChangeSettings.Call(t.Context(), c.Admin(1), admin.SettingsChange{Set: values})
		return err
	})
	if _, err := askEncryption(c, 3); err == nil || !strings.Contains(err.Error(), "503") {
		t.Errorf("an upload to the isolated node: %v, want status 503", err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range 10 { // one of these waits when the node returns
			if got, _ := askByHostName(c, 3); strings.Contains(got, "NoSuchBucket") {
				t.Errorf("the node has used its old domains: %s", got)
			}
		}
	}()
	defer func() { <-done }()
	time.AfterFunc(200*time.Millisecond, func() { c.Heal(3) })
	checkFirstAnswer(c, 3, clientRows["default_encryption"].changed)
}

func TestANodeThatJoinsBySeedsGetsTheSoleNodesSettings(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		if cfg.Name == "node1" {
			cfg.DefaultEncryption, cfg.S3Region = true, "own"
		}
	})
	_, err := admin.ChangeSettings.Call(t.Context(), c.Admin(1), admin.SettingsChange{Unset: []string{"s3_region"}})
	c.Must(err)
	_, err = c.Cluster.Add(t.Context())
	c.Must(err)
	checkFirstAnswer(c, 2, clientRows["default_encryption"].changed)
	c.Await("an event names the skipped setting", func() error {
		events, err := c.Admin(1).Events(t.Context(), 100)
		if err == nil && !strings.Contains(fmt.Sprint(events), "does not get this node's s3_region") {
			return fmt.Errorf("the events are %v", events)
		}
		return err
	})
}
