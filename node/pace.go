package node

import (
	"context"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/transfer/feed"
)

// pace holds the cluster settings that background work follows.
type pace struct {
	maxUploadAge, maxUploadIdle  tunable.Duration
	gcGrace, gcInterval          tunable.Duration
	orphanInterval, healInterval tunable.Duration
	outGrace, scrubPeriod        tunable.Duration
	scanInterval, backupInterval tunable.Duration

	healBandwidth tunable.Value[int64]
	rebalance     tunable.Value[bool]
	feedLimits    tunable.Value[feed.Limits]
	backupKeep    tunable.Value[int]
}

// newPace connects background work to the settings. catchUp must update them with a linearizable read.
func newPace(live *clustersettings.Live, catchUp func(context.Context) error) pace {
	own := live.Explicit()
	of := func(keys ...string) paceSource {
		if slices.ContainsFunc(keys, func(key string) bool { return own[key] == "" }) {
			return paceSource{live, catchUp}
		}
		return paceSource{live, context.Cause} // the node's own values cannot be stale
	}
	return pace{
		maxUploadAge:   tunable.New(of("max_upload_age"), func() time.Duration { return live.Get().MaxUploadAge }),
		maxUploadIdle:  tunable.New(of("max_upload_idle"), func() time.Duration { return live.Get().MaxUploadIdle }),
		gcGrace:        tunable.New(of("gc_grace"), func() time.Duration { return live.Get().GCGrace }),
		gcInterval:     tunable.New(of("gc_interval"), func() time.Duration { return live.Get().GCInterval }),
		orphanInterval: tunable.New(of("orphan_interval"), func() time.Duration { return live.Get().OrphanInterval }),
		healInterval:   tunable.New(of("heal_interval"), func() time.Duration { return live.Get().HealInterval }),
		outGrace:       tunable.New(of("out_grace"), func() time.Duration { return live.Get().OutGrace }),
		scrubPeriod:    tunable.New(of("scrub_period"), func() time.Duration { return live.Get().ScrubPeriod }),
		scanInterval:   tunable.New(of("replication_scan_interval"), func() time.Duration { return live.Get().ReplicationScanInterval }),
		backupInterval: tunable.New(of("backup_interval"), func() time.Duration { return live.Get().BackupInterval }),
		healBandwidth:  tunable.New(of("heal_bandwidth"), func() int64 { return int64(live.Get().HealBandwidth) }),
		rebalance:      tunable.New(of("rebalance"), func() bool { return live.Get().Rebalance == "on" }),
		backupKeep:     tunable.New(of("backup_keep"), func() int { return live.Get().BackupKeep }),
		feedLimits: tunable.New(of("feed_bucket_limit", "feed_total_limit"), func() feed.Limits {
			values := live.Get()
			return feed.Limits{Bucket: int64(values.FeedBucketLimit), Total: int64(values.FeedTotalLimit)}
		}),
	}
}

// syncSettings updates the settings with a linearizable read. A node that runs background work has a core.
func (n *Node) syncSettings(ctx context.Context) error { return n.core.Load().follower.Sync(ctx) }

// paceSource implements tunable.Source.
type paceSource struct {
	*clustersettings.Live
	catchUp func(context.Context) error
}

func (s paceSource) CatchUp(ctx context.Context) error { return s.catchUp(ctx) }
