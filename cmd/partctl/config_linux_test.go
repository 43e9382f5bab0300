package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestSettingsHaveRanges(t *testing.T) {
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(c *node.Config) {
		c.SettingsOutOfRange = map[string]admin.OutOfRange{"drain_timeout": {Value: "1ms", Source: "flag", Problem: "1ms is out of range"}}
	})}
	n.await(true, "remove the flag --drain-timeout", "health")
	n.await(true, `"1s"`, "config set gc_interval 1s")
	n.want(1, "512 bytes is out of range", "config set feed_bucket_limit 512 --yes")
	n.want(1, "partctl scheme set", "config set scheme 2+1")
	n.want(1, "unknown setting (hidden)", "config unset Zk3q9XwT_b7Lm2Rv")
	n.want(0, "1 second is extreme", "config set out_grace 1s")
	n.wantQuestion("config set scrub_period 1m", "1 minute is extreme", 0, func() bool {
		return strings.Contains(n.must("config get scrub_period"), "1m")
	})
}
