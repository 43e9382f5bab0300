package alerts

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// deadReceiver starts a node with a small feed, and sends the bucket's notifications to a webhook
// that fails until repair is called.
func deadReceiver(x *trial, onFull string, configure ...func(*node.Config)) (c nodes, repair func()) {
	var repaired atomic.Bool
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !repaired.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	x.Cleanup(hook.Close)
	c = x.nodes(1, append(configure, func(cfg *node.Config) { cfg.FeedBucketLimit, cfg.FeedInterval = 4<<10, 100*time.Millisecond })...)
	x.seed(c.Client(1))
	x.partctl("target", "add", "hook", "--type", "webhook", "--url", hook.URL, "--on-full", onFull)
	const rules = `<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::hook:webhook</Queue>
		<Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>`
	x.putSetting(c, bucket+"?notification", rules)
	x.must(x.put(c.Client(1), "first"))
	return c, func() { repaired.Store(true) }
}

func fillFeed(c nodes) {
	for i := range 100 {
		_ = c.x.put(c.Client(1), fmt.Sprint(i)) // a blocking target refuses the last ones
	}
}

func overflowingFeed(x *trial) func() {
	c, repair := deadReceiver(x, "drop")
	fillFeed(c)
	return func() { repair(); x.follow(admin.ReasonFeedLost) }
}

func blockingFeed(x *trial) func() {
	c, repair := deadReceiver(x, "block")
	fillFeed(c)
	return repair
}

func laggingFeed(x *trial) func() {
	var ahead atomic.Int64
	_, repair := deadReceiver(x, "drop", func(cfg *node.Config) {
		cfg.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	})
	ahead.Store(int64(admin.FeedLagWarning))
	return repair
}

func pausedFeed(x *trial) func() {
	c, _ := deadReceiver(x, "drop")
	x.must(c.Stop(1), truncateLog(c), c.Start(1))
	recoverAlone(c)
	return func() { x.partctl("feed", "resume") }
}

func (x *trial) putSetting(c nodes, target, document string) {
	_, err := c.S3(1).OK(x.Context(), http.MethodPut, "/"+target, document)
	x.must(err)
}

func divergedReplica(x *trial) func() {
	c := x.nodes(1)
	x.seed(c.Client(1))
	x.await("a replica with contents", func() error { return reuseAsReplica(x.Context(), x.admin(), bucket) })
	_, err := x.admin().AddTarget(x.Context(), admin.TargetRequest{
		Name: "site2", Type: "s3", URL: new("http://" + c.Addrs(1).S3), Bucket: new(bucket), AccessKeyID: &c.Client(1).AccessKeyID, Secret: &c.Client(1).SecretAccessKey,
	})
	x.must(err)
	x.partctl("bucket", "create", "source")
	x.putSetting(c, "source?replication", "<ReplicationConfiguration><Rule><Status>Enabled</Status>"+
		"<Destination><Bucket>arn:aws:s3:::site2</Bucket></Destination></Rule></ReplicationConfiguration>")
	return func() { x.partctl("feed", "resume", "source") }
}

func reuseAsReplica(ctx context.Context, c *admin.Client, bucket string) error {
	_, err := admin.MakeReplica.Call(ctx, c, admin.ReplicaModeRequest{Bucket: bucket, Reuse: true})
	return err
}
