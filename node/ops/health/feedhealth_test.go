package health

import (
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

func TestFeedFindings(t *testing.T) {
	late := admin.FeedLagWarning.Seconds()
	for _, tc := range []struct {
		consumer admin.FeedConsumer
		backlog  int64
		want     []string
	}{
		{admin.FeedConsumer{State: admin.FeedFailing, LagSeconds: late - 1, BacklogBytes: 50, Lost: 3}, 200, nil},
		{admin.FeedConsumer{State: admin.FeedDelivering, LagSeconds: late}, 0, []string{admin.ReasonFeedLag}},
		{admin.FeedConsumer{State: admin.FeedWaiting, LagSeconds: late}, 0, nil},
		{admin.FeedConsumer{State: admin.FeedPaused, LagSeconds: late}, 0, []string{admin.ReasonFeedPaused}},
		{admin.FeedConsumer{State: admin.FeedFailing, BacklogBytes: 51}, 51, []string{admin.ReasonFeedFilling}},
		{admin.FeedConsumer{State: admin.FeedFailing, BacklogBytes: 10}, 201, []string{admin.ReasonFeedFilling}},
		{admin.FeedConsumer{State: admin.FeedBlocking, BacklogBytes: 101}, 101, []string{admin.ReasonFeedBlocked, admin.ReasonFeedFilling}},
		{admin.FeedConsumer{State: admin.FeedIdle, Lost: 3, LostUnacknowledged: 1}, 0, []string{admin.ReasonFeedLost}},
	} {
		feeds := admin.FeedStatus{Consumers: []admin.FeedConsumer{tc.consumer}, BacklogBytes: tc.backlog, BucketLimitBytes: 100, TotalLimitBytes: 400}
		s := admin.Status{Feeds: OfFeeds(feeds)}
		Assess(&s)
		var got []string
		for _, r := range s.Reasons {
			if strings.HasPrefix(r.Code, "feed_") {
				got = append(got, r.Code)
			}
		}
		if !slices.Equal(got, tc.want) {
			t.Errorf("%+v: findings %v, want %v", tc.consumer, got, tc.want)
		}
	}
}

func TestAFeedFindingNamesOnlyAFewConsumers(t *testing.T) {
	feeds := admin.FeedStatus{Consumers: slices.Repeat([]admin.FeedConsumer{{Bucket: "b", Target: "t", State: admin.FeedPaused}}, 1000)}
	if got := feedConsumersMessage(OfFeeds(feeds).Paused, "paused"); strings.Count(got, `bucket "b"`) != 3 || !strings.HasSuffix(got, " and 997 more") {
		t.Error(got)
	}
}
