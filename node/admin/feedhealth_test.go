package admin

import (
	"slices"
	"strings"
	"testing"
)

func TestFeedFindings(t *testing.T) {
	late := FeedLagWarning.Seconds()
	for _, tc := range []struct {
		consumer FeedConsumer
		backlog  int64
		want     []string
	}{
		{FeedConsumer{State: FeedFailing, LagSeconds: late - 1, BacklogBytes: 50, Lost: 3}, 200, nil},
		{FeedConsumer{State: FeedDelivering, LagSeconds: late}, 0, []string{ReasonFeedLag}},
		{FeedConsumer{State: FeedWaiting, LagSeconds: late}, 0, nil},
		{FeedConsumer{State: FeedPaused, LagSeconds: late}, 0, []string{ReasonFeedPaused}},
		{FeedConsumer{State: FeedFailing, BacklogBytes: 51}, 51, []string{ReasonFeedFilling}},
		{FeedConsumer{State: FeedFailing, BacklogBytes: 10}, 201, []string{ReasonFeedFilling}},
		{FeedConsumer{State: FeedBlocking, BacklogBytes: 101}, 101, []string{ReasonFeedBlocked, ReasonFeedFilling}},
		{FeedConsumer{State: FeedIdle, Lost: 3, LostUnacknowledged: 1}, 0, []string{ReasonFeedLost}},
	} {
		feeds := FeedStatus{Consumers: []FeedConsumer{tc.consumer}, BacklogBytes: tc.backlog, BucketLimitBytes: 100, TotalLimitBytes: 400}
		s := Status{Feeds: feeds.Health()}
		s.Assess()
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
	feeds := FeedStatus{Consumers: slices.Repeat([]FeedConsumer{{Bucket: "b", Target: "t", State: FeedPaused}}, 1000)}
	if got := feeds.Health().Paused.message("paused"); strings.Count(got, `bucket "b"`) != 3 || !strings.HasSuffix(got, " and 997 more") {
		t.Error(got)
	}
}
