package robustness

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"regexp"
	"strconv"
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

// margins are what the metrics of the first node say of the cluster.
func (c *cluster) margins() (groups, parts bySpare, err error) {
	resp, err := http.Get(c.AdminURL(1) + "/metrics")
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	all := map[string]bySpare{"groups": {}, "parts": {}}
	for _, m := range spareMetric.FindAllStringSubmatch(string(b), -1) {
		spare, _ := strconv.Atoi(m[2]) // the pattern has digits only
		all[m[1]][spare], _ = strconv.Atoi(m[3])
	}
	return all["groups"], all["parts"], err
}

// awaitSpare waits until the worst group and the worst part can lose just so many chunks.
func (c *cluster) awaitSpare(want int) {
	c.t.Helper()
	c.eventually(fmt.Sprint(want, " spare chunks"), func() error {
		groups, parts, err := c.margins()
		if err == nil && (groups.least() != want || parts.least() != want) {
			err = fmt.Errorf("groups %v, parts %v", groups, parts)
		}
		return err
	})
}

// watchMargins judges all groups and parts by the metrics, whenever no node is missed. Every
// group keeps the margin. So does a part, but one that is written while a node is away or a
// slot moves may begin with less, though never with none.
func (j *journey) watchMargins(ctx context.Context) {
	allThere := func() bool {
		s, err := j.status(1)
		return err == nil && s.Nodes.Down == s.Nodes.Idle
	}
	for margin := int(j.margin.Load()); ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		j.away.RLock()
		before := allThere()
		groups, parts, err := j.margins()
		judged := before && err == nil && allThere()
		j.away.RUnlock()
		if !judged {
			continue
		}
		j.scrapes.Add(1)
		if groups.least() < margin || parts.least() < min(margin, 1) {
			j.t.Errorf("by spare chunks, groups are %v and parts %v; the margin is %d", groups, parts, margin)
		}
	}
}
