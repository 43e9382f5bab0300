package cluster

import (
	"sync/atomic"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestANodesDefaultEncryptionStaysUntilACommandEndsIt(t *testing.T) {
	testtier.Gate(t)
	var own atomic.Bool
	own.Store(true)
	c := startWithBucket(t, 3, twoPlusOne, func(cfg *node.Config) { cfg.DefaultEncryption = own.Load() && cfg.Name != "node4" })
	row := clientRows["default_encryption"]
	restart := func(i int, encrypts bool) {
		own.Store(encrypts)
		c.Must(c.Stop(i))
		c.Must(c.Start(i))
		c.WaitReady()
	}
	_, err := c.Cluster.Add(t.Context())
	c.Must(err)
	checkFirstAnswer(c, 4, row.changed)
	for i := 1; i <= 3; i++ {
		restart(i, false)
	}
	checkFirstAnswer(c, 3, row.changed)

	c.Await("the value is unset", func() error {
		_, err := admin.ChangeSettings.Call(t.Context(), c.Admin(1), admin.SettingsChange{Unset: []string{"default_encryption"}})
		return err
	})
	restart(1, true)
	checkFirstAnswer(c, 1, row.changed)
	checkFirstAnswer(c, 4, row.byDefault)
}
