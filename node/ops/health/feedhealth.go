package health

import (
	"fmt"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/node/admin"
)

// namedConsumers is how many consumers a finding names.
const namedConsumers = 3

func addIf(l *admin.FeedConsumers, is bool, c admin.FeedConsumer) {
	if !is {
		return
	}
	if l.Count++; len(l.First) < namedConsumers {
		l.First = append(l.First, admin.ConsumerRef{Bucket: c.Bucket, Target: c.Target})
	}
}

// feedConsumersMessage quotes the names, so that support bundles hash them.
func feedConsumersMessage(l admin.FeedConsumers, what string) string {
	var named []string
	for _, c := range l.First {
		named = append(named, fmt.Sprintf("bucket %q to target %q", c.Bucket, c.Target))
	}
	return when(l.Count > 0, what+": "+words.Some(named, l.Count, ", "))
}

// OfFeeds returns the consumers that need attention.
func OfFeeds(s admin.FeedStatus) admin.FeedHealth {
	h := admin.FeedHealth{TotalFilling: s.BacklogBytes > s.TotalLimitBytes/2}
	for _, c := range s.Consumers {
		addIf(&h.Blocking, c.State == admin.FeedBlocking, c)
		addIf(&h.Lost, c.LostUnacknowledged > 0, c)
		addIf(&h.Paused, c.State == admin.FeedPaused, c)
		addIf(&h.Diverged, c.State == admin.FeedDiverged, c)
		addIf(&h.Lagging, c.LagSeconds >= admin.FeedLagWarning.Seconds() && c.State != admin.FeedPaused && c.State != admin.FeedDiverged && c.State != admin.FeedWaiting, c)
		addIf(&h.Filling, c.BacklogBytes > s.BucketLimitBytes/2, c)
		h.LostNotifications += c.LostUnacknowledged
	}
	return h
}

func feedHealthFilling(h admin.FeedHealth) string {
	if h.Filling.Count == 0 && h.TotalFilling {
		return "undelivered changes take more than half of feed_total_limit"
	}
	return feedConsumersMessage(h.Filling, "undelivered changes take more than half of feed_bucket_limit")
}

func showFeeds(*admin.Status) [][]string { return commands("partctl", "feed", "status") }
