package admin

import "time"

// FeedLagWarning is the lag from which a consumer is reported.
const FeedLagWarning = 15 * time.Minute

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
