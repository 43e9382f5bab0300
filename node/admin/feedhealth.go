package admin

import (
	"fmt"
	"strings"
	"time"
)

// FeedLagWarning is the lag from which a consumer is reported.
const FeedLagWarning = 15 * time.Minute

// namedConsumers is how many consumers a finding names.
const namedConsumers = 3

// FeedHealth is what a Status says about the change feeds.
type FeedHealth struct {
	Blocking FeedConsumers `json:"blocking,omitzero"`
	Lost     FeedConsumers `json:"lost,omitzero"`
	Paused   FeedConsumers `json:"paused,omitzero"`
	Diverged FeedConsumers `json:"diverged,omitzero"`
	Lagging  FeedConsumers `json:"lagging,omitzero"`
	Filling  FeedConsumers `json:"filling,omitzero"` // their backlog is above half of the bucket limit

	LostNotifications uint64 `json:"lost_notifications,omitempty"` // that are not acknowledged
	TotalFilling      bool   `json:"total_filling,omitempty"`      // all backlogs are above half of the total limit
}

// FeedConsumers counts consumers and names the first few.
type FeedConsumers struct {
	Count int           `json:"count"`
	First []ConsumerRef `json:"first"`
}

// ConsumerRef names a consumer.
type ConsumerRef struct {
	Bucket string `json:"bucket"`
	Target string `json:"target"`
}

func (l *FeedConsumers) addIf(is bool, c FeedConsumer) {
	if !is {
		return
	}
	if l.Count++; len(l.First) < namedConsumers {
		l.First = append(l.First, ConsumerRef{c.Bucket, c.Target})
	}
}

// message quotes the names, so that support bundles hash them.
func (l FeedConsumers) message(what string) string {
	var named []string
	for _, c := range l.First {
		named = append(named, fmt.Sprintf("bucket %q to target %q", c.Bucket, c.Target))
	}
	more := l.Count - len(named)
	return when(l.Count > 0, what+": "+strings.Join(named, ", ")+when(more > 0, fmt.Sprintf(" and %d more", more)))
}

// Health returns the consumers that need attention.
func (s FeedStatus) Health() FeedHealth {
	h := FeedHealth{TotalFilling: s.BacklogBytes > s.TotalLimitBytes/2}
	for _, c := range s.Consumers {
		h.Blocking.addIf(c.State == FeedBlocking, c)
		h.Lost.addIf(c.LostUnacknowledged > 0, c)
		h.Paused.addIf(c.State == FeedPaused, c)
		h.Diverged.addIf(c.State == FeedDiverged, c)
		h.Lagging.addIf(c.LagSeconds >= FeedLagWarning.Seconds() && c.State != FeedPaused && c.State != FeedDiverged && c.State != FeedWaiting, c)
		h.Filling.addIf(c.BacklogBytes > s.BucketLimitBytes/2, c)
		h.LostNotifications += c.LostUnacknowledged
	}
	return h
}

func (h FeedHealth) filling() string {
	if h.Filling.Count == 0 && h.TotalFilling {
		return "undelivered changes take more than half of feed_total_limit"
	}
	return h.Filling.message("undelivered changes take more than half of feed_bucket_limit")
}

func showFeeds(*Status) [][]string { return commands("partctl", "feed", "status") }
