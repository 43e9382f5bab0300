package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
)

func TestANodeWithoutAQuorumSaysSo(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 3, twoPlusOne, func(cfg *node.Config) { cfg.RegistryTimeout = 3 * time.Second })
	c.Must(c.Kill(2))
	c.Must(c.Kill(3))
	for _, api := range uploadAPIs {
		c.Eventually("a 503 that names the cause", func() bool {
			answer, err := api.create(c, 1)
			return err == nil && strings.HasPrefix(answer, "status 503") && strings.Contains(answer, "knows no leader")
		})
	}
}
