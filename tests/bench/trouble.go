package main

import (
	"bytes"
	"context"
	"net/http"
	"regexp"
	"slices"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/faults"
	"github.com/partstore/partstore/cmd/partload/load/processes"
)

// victims are the nodes that meet trouble: the last ones, and no leader, whose
// end is another matter (scripts/histories -test.run Pauses).
func (t trouble) victims(ctx context.Context, c *processes.Cluster) ([]int, error) {
	if t.kind == "" {
		return nil, nil
	}
	leader, err := faults.Over(c).Leader(ctx)
	if err != nil {
		return nil, err
	}
	var victims []int
	for i := nodes; len(victims) < t.nodes; i-- {
		if i != leader {
			victims = append(victims, i)
		}
	}
	return victims, nil
}

const pollInterval = 20 * time.Millisecond

var (
	readsServed = regexp.MustCompile(`(?m)^partstore_http_requests_total\{.*op="get_object".*\} [1-9]`)
	partsTaken  = regexp.MustCompile(`(?m)^partstore_http_requests_total\{.*op="upload_part".*\} [1-9]`)
)

// strike brings the trouble about once the load runs. To stop nodes means to
// stop them as soon as reads are served: the objects are whole then, and the
// reads that follow must rebuild. The others strike a while into the load.
func (t trouble) strike(ctx context.Context, c *processes.Cluster, victims []int, after time.Duration) error {
	if t.kind == "" {
		return nil
	}
	sign := partsTaken
	if t.kind == stopped {
		sign, after = readsServed, 0
	}
	for !served(ctx, c, victims, sign) {
		if err := sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
	if err := sleep(ctx, after); err != nil {
		return err
	}
	undo, err := t.inject(ctx, c, victims)
	if err != nil || t.kind != frozen {
		return err
	}
	<-ctx.Done()
	return undo() // a frozen node cannot be stopped
}

// inject stops, freezes or kills the victims.
func (t trouble) inject(ctx context.Context, c *processes.Cluster, victims []int) (undo func() error, err error) {
	do := map[string]faults.Kind{stopped: faults.Restart, frozen: faults.Freeze, killed: faults.Kill}[t.kind]
	return faults.Over(c).Inject(ctx, faults.Fault{Do: do}, victims...)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// served reports whether the metrics of any node show the sign.
func served(ctx context.Context, c *processes.Cluster, victims []int, sign *regexp.Regexp) bool {
	for i := 1; i <= nodes; i++ {
		if !slices.Contains(victims, i) && sign.Match(scrape(ctx, c.AdminURL(i)+"/metrics", c.AdminToken)) {
			return true
		}
	}
	return false
}

// scrape returns a node's metrics, or nothing if it does not answer.
func scrape(ctx context.Context, url, token string) []byte {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil
	}
	defer resp.Body.Close()
	var b bytes.Buffer
	if _, err := b.ReadFrom(resp.Body); err != nil {
		return nil
	}
	return b.Bytes()
}
