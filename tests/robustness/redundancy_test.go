package robustness

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"regexp"
	"strconv"
	"sync"
	"time"
)

// bySpare is a metric by its label "spare", without what is 0.
type bySpare map[int]int

func (b bySpare) least() int {
	least := math.MaxInt
	for spare := range b {
		least = min(least, spare)
	}
	return least
}

var spareMetric = regexp.MustCompile(`(?m)^partstore_(groups|parts)\{spare="(-?\d+)"\} ([1-9]\d*)$`)

// redundancy is the cluster's redundancy according to one scrape of the metrics.
type redundancy struct {
	groups, parts bySpare
	allReached    bool // of the stores
}

// redundancy scrapes the metrics of the first node.
func (c *cluster) redundancy() (redundancy, error) {
	resp, err := http.Get(c.AdminURL(1) + "/metrics")
	if err != nil {
		return redundancy{}, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	all := map[string]bySpare{"groups": {}, "parts": {}}
	for _, m := range spareMetric.FindAllStringSubmatch(string(b), -1) {
		spare, _ := strconv.Atoi(m[2]) // the pattern has digits only
		all[m[1]][spare], _ = strconv.Atoi(m[3])
	}
	return redundancy{all["groups"], all["parts"], bytes.Contains(b, []byte("\npartstore_stores_unreached 0\n"))}, err
}

func (c *cluster) awaitRedundancy(what string, ok func(redundancy) bool) {
	c.T.Helper()
	c.Await(what, func() error {
		m, err := c.redundancy()
		if err == nil && !ok(m) {
			err = fmt.Errorf("%+v", m)
		}
		return err
	})
}

// awaitSpare waits until the worst group and the worst part can lose just so many chunks.
func (c *cluster) awaitSpare(want int, allReached bool) {
	c.T.Helper()
	c.awaitRedundancy(fmt.Sprint(want, " spare chunks"), func(m redundancy) bool {
		return m.groups.least() == want && m.parts.least() == want && m.allReached == allReached
	})
}

// checkRedundancy checks the metrics against the number of chunks that every group and every part must be able to
// lose. It returns false if it could not check, as when a drive is unreachable.
func (c *cluster) checkRedundancy(ofGroups, ofParts int) bool {
	m, err := c.redundancy()
	if err != nil || !m.allReached {
		return false
	}
	if m.groups.least() < ofGroups || m.parts.least() < ofParts {
		c.T.Errorf("by spare chunks, groups are %v and parts %v; want %d and %d at least", m.groups, m.parts, ofGroups, ofParts)
	}
	return true
}

const redundancyPoll = 100 * time.Millisecond

// keepsRedundancy checks that every part keeps the given number of spare chunks throughout a change without
// writers. Empty groups of a previous scheme may have fewer.
func (c *cluster) keepsRedundancy(spareChunks int, change func()) {
	c.T.Helper()
	c.awaitRedundancy("parts are counted", func(m redundancy) bool { return m.parts.least() == spareChunks })
	ctx, end := context.WithCancel(c.T.Context())
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer end()
	watcher.Go(func() {
		checked := false
		for ; ctx.Err() == nil; time.Sleep(redundancyPoll) {
			checked = c.checkRedundancy(1, spareChunks) || checked
		}
		if !checked {
			c.T.Error("margins were not judged")
		}
	})
	change()
}

// watchRedundancy checks all groups and parts between the kills. Every group must keep its redundancy. A part that
// is written meanwhile is acknowledged with a write quorum, so it may have one chunk less.
func (j *journey) watchRedundancy(ctx context.Context) {
	for spareChunks := int(j.spareChunks.Load()); ctx.Err() == nil; time.Sleep(redundancyPoll) {
		j.away.RLock()
		if j.checkRedundancy(spareChunks, min(spareChunks, 1)) {
			j.scrapes.Add(1)
		}
		j.away.RUnlock()
	}
}
