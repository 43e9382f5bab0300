package changes

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

const watched = "watched"

// watchBucket creates the bucket watched, and sends its new objects to a webhook.
func watchBucket(s site, url, onFull string) {
	s.T.Helper()
	_, err := s.Admin(1).AddTarget(s.T.Context(), admin.TargetRequest{Name: "hook", Type: "webhook", URL: &url, OnFull: &onFull})
	s.Must(err)
	s.ok("PUT", "/"+watched, "")
	s.ok("PUT", "/"+watched+"?notification", `<NotificationConfiguration><QueueConfiguration>
		<Queue>arn:aws:sqs:us-east-1:1:hook</Queue><Event>s3:ObjectCreated:*</Event>
	</QueueConfiguration></NotificationConfiguration>`)
}

// awaitConsumer waits until the only consumer, as node i sees it, meets a condition.
func awaitConsumer(s site, i int, what string, ok func(admin.FeedConsumer) bool) (c admin.FeedConsumer) {
	s.T.Helper()
	s.Await(what, func() error {
		status, err := s.Admin(i).FeedStatus(s.T.Context())
		if err != nil || len(status.Consumers) != 1 || !ok(status.Consumers[0]) {
			return fmt.Errorf("%+v, %v", status, err) //nolint:errorlint // it may be nil
		}
		c = status.Consumers[0]
		return nil
	})
	return c
}

func isDrained(c admin.FeedConsumer) bool { return c.State == admin.FeedIdle && c.LagSeconds == 0 }

// feedMetric returns the value of the consumer's series on node i.
func feedMetric(s site, i int, name string) float64 {
	s.T.Helper()
	r, err := http.NewRequestWithContext(s.T.Context(), "GET", "http://"+s.Addrs(i).Admin+"/metrics", nil)
	s.Must(err)
	r.Header.Set("Authorization", "Bearer "+adminToken)
	resp, err := s.Client(i).HTTP.Do(r)
	s.Must(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	s.Must(err)
	m := regexp.MustCompile(`(?m)^` + name + `\{bucket="watched",kind="notification",target="hook"\} (\S+)$`).FindSubmatch(text)
	if m == nil {
		s.T.Fatalf("node %d does not export %s", i, name)
	}
	value, err := strconv.ParseFloat(string(m[1]), 64)
	s.Must(err)
	return value
}

func hasFeedFinding(s site, code string) bool {
	s.T.Helper()
	status, err := s.Admin(1).Status(s.T.Context())
	s.Must(err)
	return slices.ContainsFunc(status.Reasons, func(r admin.Reason) bool { return r.Code == code })
}

func awaitFeedEvent(s site, kind string) {
	s.T.Helper()
	s.Eventually("an event "+kind, func() bool {
		l, err := s.Admin(1).Events(s.T.Context(), admin.MaxEventLimit)
		return err == nil && slices.ContainsFunc(l.Events, func(e admin.Event) bool { return e.Kind == kind })
	})
}

// feedWrite identifies a PUT: the writes of a key have rising sizes.
type feedWrite struct {
	Key  string
	Size int
}

// firstDeliveries returns the writes that a receiver has heard of. It fails the test unless the
// first deliveries of each key are in the order of their sequencers.
func firstDeliveries(s site, r *receiver) (writes []feedWrite) {
	s.T.Helper()
	seen, last := map[string]bool{}, map[string]string{}
	for _, body := range r.messages() {
		var m struct {
			Records [1]struct {
				S3 struct {
					Object struct {
						feedWrite
						Sequencer string
					}
				}
			}
		}
		s.Must(json.Unmarshal([]byte(body), &m))
		o := m.Records[0].S3.Object
		if seen[o.Sequencer] {
			continue
		}
		if o.Sequencer <= last[o.Key] {
			s.T.Fatalf("%s: %q arrived after %q", o.Key, o.Sequencer, last[o.Key])
		}
		seen[o.Sequencer], last[o.Key], writes = true, o.Sequencer, append(writes, o.feedWrite)
	}
	return writes
}

// feedWriters write to all nodes in turn, and never repeat a request.
type feedWriters struct {
	site
	count        atomic.Int64
	acknowledged sync.Map // of feedWrite
}

func (w *feedWriters) run(ctx context.Context, writer int, permits <-chan struct{}) {
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return
		case <-permits:
		}
		put := feedWrite{fmt.Sprintf("w%d-%d", writer, n%2), n}
		r, err := w.S3(n%w.Nodes+1).Do(w.T.Context(), "PUT", "/"+watched+"/"+put.Key, strings.Repeat("x", put.Size))
		if err == nil && r.Status == http.StatusOK {
			w.acknowledged.Store(put, true)
			w.count.Add(1)
		}
	}
}

func TestEveryAcknowledgedWriteArrivesInKeyOrder(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			s := startSite(t, nodes, func(c *node.Config) { c.ElectionTimeout = 500 * time.Millisecond }) // more elections do no harm
			r := startReceiver(t)
			watchBucket(s, r.URL, "drop")
			w, permits := &feedWriters{site: s}, make(chan struct{}, 40)
			ctx, stop := context.WithCancel(t.Context())
			var wg sync.WaitGroup
			defer wg.Wait()
			defer stop()
			for writer := range 4 {
				wg.Go(func() { w.run(ctx, writer, permits) })
			}
			refill := func() {
				for len(permits) < cap(permits) {
					permits <- struct{}{}
				}
			}
			write := func() {
				want := w.count.Load() + 30
				s.Eventually("more writes", func() bool { refill(); return w.count.Load() >= want })
			}
			killLeader := func() {
				leader := s.leader()
				refill() // so that writes and deliveries are under way
				s.Must(s.Kill(leader))
				if nodes > 1 {
					write()
				}
				s.Must(s.Start(leader))
				s.WaitReady()
				write()
			}

			write()
			killLeader()
			r.down()
			write()
			killLeader()
			var requests atomic.Int64
			r.respond(func(string) int { return []int{200, 200, 200, 500}[requests.Add(1)%4] })
			write()
			r.up()
			stop()
			wg.Wait()

			s.ok("GET", "/"+watched+"?list-type=2", "") // so that node 1 has applied every write
			if c := awaitConsumer(s, 1, "the backlog is delivered", isDrained); c.Lost > 0 {
				t.Errorf("%d notifications are lost", c.Lost)
			}
			sizes := map[string]int{}
			for _, got := range firstDeliveries(s, r) {
				if _, acknowledged := w.acknowledged.LoadAndDelete(got); acknowledged {
					if got.Size < sizes[got.Key] {
						t.Errorf("%s: write %d arrived after write %d", got.Key, got.Size, sizes[got.Key])
					}
					sizes[got.Key] = got.Size
				}
			}
			for missing := range w.acknowledged.Range {
				t.Errorf("%v was acknowledged and never delivered", missing)
			}
			t.Logf("%d acknowledged writes, %d deliveries, %d attempts", w.count.Load(), len(r.messages()), r.attempts())
		})
	}
}

const smallFeed = 4 << 10

func withSmallFeed(c *node.Config) { c.FeedBucketLimit = smallFeed }

func TestOverflowIsBoundedCountedAndReported(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	const writes = 80
	s, r := startSite(t, 1, withSmallFeed), startReceiver(t)
	watchBucket(s, r.URL, "drop")
	r.down()
	for i := range writes {
		s.ok("PUT", fmt.Sprintf("/%s/%d", watched, i), "x")
	}
	c := awaitConsumer(s, 1, "the feed is trimmed", func(c admin.FeedConsumer) bool { return c.BacklogBytes <= smallFeed && c.LastError != "" })
	status, err := s.Admin(1).FeedStatus(t.Context())
	if s.Must(err); status.Bytes > smallFeed || c.Lost == 0 || int(c.Lost)+int(c.Backlog) != writes || c.State != admin.FeedFailing {
		t.Fatalf("after %d writes: %+v", writes, status)
	}
	if !hasFeedFinding(s, admin.ReasonFeedLost) || !hasFeedFinding(s, admin.ReasonFeedFilling) {
		t.Error("a finding is missing")
	}
	awaitFeedEvent(s, "feed-overflow")

	r.up()
	c = awaitConsumer(s, 1, "the rest is delivered", isDrained) // a trim that was under way may have dropped more
	if c.Lost >= writes {
		t.Errorf("nothing was left to deliver: %+v", c)
	}
	if got := feedMetric(s, 1, "partstore_feed_lost_total"); got != float64(c.Lost) {
		t.Errorf("the metric counts %v lost notifications, the status %d", got, c.Lost)
	}
	got := firstDeliveries(s, r)
	for i := int(c.Lost); i < writes; i++ {
		if !slices.Contains(got, feedWrite{strconv.Itoa(i), 1}) {
			t.Errorf("write %d was neither delivered nor counted as lost", i)
		}
	}
	if !hasFeedFinding(s, admin.ReasonFeedLost) {
		t.Error("the loss is forgotten before it is acknowledged")
	}
	s.Must(s.Admin(1).AcknowledgeLost(t.Context(), watched))
	if hasFeedFinding(s, admin.ReasonFeedLost) || feedMetric(s, 1, "partstore_feed_lost_total") != float64(c.Lost) {
		t.Error("acknowledging must clear the finding and keep the total")
	}
}

func TestABlockingTargetRefusesWritesUntilItRecovers(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, r := startSite(t, 1, withSmallFeed), startReceiver(t)
	watchBucket(s, r.URL, "block")
	r.down()
	writes := 0
	put := func() testnodes.Response {
		resp := s.do("PUT", fmt.Sprintf("/%s/%d", watched, writes), "x")
		if resp.Status == http.StatusOK {
			writes++
		}
		return resp
	}
	for range 40 {
		put()
	}
	var refusal testnodes.Response
	s.Eventually("a write is refused", func() bool { refusal = put(); return refusal.Status != http.StatusOK })
	if refusal.Status != http.StatusServiceUnavailable || !strings.Contains(refusal.Body, "<Code>SlowDown</Code>") {
		t.Fatalf("status %d: %s", refusal.Status, refusal.Body)
	}
	if err := s.Client(1).PutObject(t.Context(), watched, "q", strings.NewReader("x"), 1); err == nil || !strings.Contains(err.Error(), "503") {
		t.Errorf("a write through the QingStor API: %v", err)
	}
	s.ok("GET", "/"+watched+"/0", "")
	if !hasFeedFinding(s, admin.ReasonFeedBlocked) {
		t.Error("no finding reports the blocked bucket")
	}
	awaitFeedEvent(s, "feed-blocked")

	r.up()
	s.Eventually("writes are accepted again", func() bool { return put().Status == http.StatusOK })
	c := awaitConsumer(s, 1, "the backlog is delivered", isDrained)
	if got := len(firstDeliveries(s, r)); got != writes || c.Lost > 0 || hasFeedFinding(s, admin.ReasonFeedBlocked) {
		t.Errorf("%d of %d writes were delivered: %+v", got, writes, c)
	}
}

// Only the leader runs the worker, and the second of two nodes cannot become the leader.
func TestAStoppedWorkerShowsAsLag(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, r := startSite(t, 2), startReceiver(t)
	watchBucket(s, r.URL, "drop")
	leader := s.leader()
	other := 3 - leader
	r.down()
	s.ok("PUT", "/"+watched+"/k", "x")
	awaitConsumer(s, other, "the other node has the change", func(c admin.FeedConsumer) bool { return c.Backlog == 1 })
	s.Must(s.Kill(leader))
	r.up()

	lag := feedMetric(s, other, "partstore_feed_lag_seconds")
	awaitConsumer(s, other, "the lag grows", func(c admin.FeedConsumer) bool { return c.LagSeconds > lag+0.2 })
	if later := feedMetric(s, other, "partstore_feed_lag_seconds"); lag <= 0 || later < lag+0.2 {
		t.Errorf("the metric went from %v to %v", lag, later)
	}
	s.Must(s.Start(leader))
	if awaitConsumer(s, other, "the worker catches up", isDrained); len(firstDeliveries(s, r)) != 1 {
		t.Errorf("messages: %q", r.messages())
	}
}
