package deletepreview

import (
	"context"
	"errors"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/transfer/feed"
)

func (p Previewer) feeds(ctx context.Context, from, to *clustersettings.Values) (string, error) {
	if to.FeedBucketLimit >= from.FeedBucketLimit && to.FeedTotalLimit >= from.FeedTotalLimit {
		return "", nil
	}
	all, err := p.Registry.FeedStatus()
	if err != nil {
		return "", err
	}
	over, keptBytes := feed.Limits{Bucket: int64(to.FeedBucketLimit), Total: int64(to.FeedTotalLimit)}.Exceeding(all)
	var effects examples
	for _, c := range over {
		target, err := p.Registry.RecentTarget(ctx, c.Target)
		if err != nil && !errors.Is(err, metadata.ErrTargetNotFound) {
			return "", err
		}
		kept := int64(float64(c.BacklogEntries) * float64(keptBytes) / float64(c.BacklogBytes))
		dropped := c.BacklogEntries - kept
		switch {
		case c.Kind == metadata.ConsumerReplication:
			effects.add("bucket %q would drop about %d of %d changes for target %q, and replicate by a scan, which can miss deletes",
				c.Bucket, dropped, c.BacklogEntries, c.Target)
		case target.OnFull == metadata.OnFullBlock && c.Deleted.IsZero():
			effects.add("bucket %q would refuse writes until target %q accepts its notifications", c.Bucket, c.Target)
		default:
			effects.add("bucket %q would lose about %d of %d notifications for target %q", c.Bucket, dropped, c.BacklogEntries, c.Target)
		}
	}
	return effects.after("change feeds would overflow"), nil
}
