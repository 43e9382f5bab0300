package faulttable

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/mix"
	"github.com/partstore/partstore/internal/test/testwait"
)

type streamName string

const (
	fastParts     streamName = "fast-parts"
	slowParts     streamName = "slow-parts"
	longParts     streamName = "long-parts"
	smallObjects  streamName = "small-objects"
	longDownloads streamName = "long-downloads"
	crowd         streamName = "crowd"
)

const (
	fastPartBytes = 2 << 20
	partBytes     = 5 << 20
	downloadBytes = 16 << 20 // more than the buffers on the way hold
	// requestTimeout is added to the time that a request takes because of its pace.
	requestTimeout = 30 * time.Second
)

// stream is a loop of one kind of request.
type stream struct {
	name     streamName
	api      string
	workload string // a classic workload, or else
	mix      string
	size     int           // of a classic workload's only part
	every    time.Duration // between arrivals; 0 for a crowd, whose clients never pause
	until    time.Duration // when arrivals end
	takes    time.Duration // how long the client stretches each transfer
}

// streams returns the load. It is light, so that several cells can share a core.
func (c cell) streams() []stream {
	const slow = 10 * time.Second
	end := beforeFault + afterFault()
	long := afterFault() * 3 / 4 // outlasts drain_timeout, except in the gate
	partEvery := time.Second
	if start := c.fault.start; start != nil {
		end += start.takes
		partEvery += start.takes / time.Minute * time.Second // so that the parts fit on the drives
	}
	return []stream{
		{name: fastParts, api: "s3", workload: "upload", size: fastPartBytes, every: partEvery, until: end},
		{name: slowParts, api: "qingstor", workload: "upload", size: partBytes, every: 8 * time.Second, until: end - slow, takes: slow},
		{name: longParts, api: "s3", workload: "upload", size: partBytes, every: 500 * time.Millisecond, until: 2 * time.Second, takes: long},
		{name: longDownloads, api: "s3", workload: "get", size: downloadBytes, every: 7 * time.Second, until: end - long, takes: long},
		{name: smallObjects, api: "s3", every: 300 * time.Millisecond, until: end,
			mix: `{keys: {count: 1000, preload: 12}, mix: [{do: put, size: "4KiB:3,256KiB:1"}, {do: get}]}`},
	}
}

func (st stream) pace() pace {
	switch {
	case st.takes == 0:
		return pace{}
	case st.workload == "get":
		return pace{download: float64(st.size) / st.takes.Seconds()}
	}
	return pace{upload: float64(st.size) / st.takes.Seconds()}
}

// config returns the stream's configuration, without its pace.
func (st stream) config(s *site) load.Config {
	cfg := load.Defaults()
	cfg.AccessKeyID, cfg.SecretAccessKey, cfg.Dialect = s.AccessKeyID, s.SecretAccessKey, st.api
	cfg.Retries, cfg.Timeout, cfg.Keep = 0, st.takes+requestTimeout, true
	cfg.Workload, cfg.PartSize, cfg.Parts, cfg.Objects = st.workload, strconv.Itoa(st.size), 1, 1
	cfg.Clients, cfg.Duration = crowdClients, st.until
	if st.every > 0 {
		cfg.Rate = mix.Rate{To: 1 / st.every.Seconds()}
		// With a client for each arrival, none waits for another, and every part is kept for verification.
		cfg.Clients = int(st.until/st.every) + 1
	}
	if s.cell.fault.under != nil {
		cfg.Timeout = st.takes + saturatedTimeout
	}
	if st.mix != "" {
		m, err := mix.Parse([]byte(st.mix))
		s.Must(err)
		cfg.Mixes = []mix.Mix{m}
	}
	if s.proxies != nil {
		cfg.Endpoints = []string{s.proxies[st.api]}
		return cfg
	}
	for _, node := range s.clientNodes() {
		endpoint := s.Endpoint(node)
		if st.api == "s3" {
			endpoint = s.S3(node).URL
		}
		cfg.Endpoints = append(cfg.Endpoints, endpoint)
	}
	return cfg
}

// clients runs all streams against a site.
type clients struct {
	site    *site
	ledgers map[streamName]*ledger.File
	loads   []*load.Load
	running sync.WaitGroup

	mu       sync.Mutex
	requests requests
}

func prepareClients(s *site) *clients {
	c := &clients{site: s, ledgers: map[streamName]*ledger.File{}}
	for _, st := range s.cell.streams() {
		c.loads = append(c.loads, c.prepare(st))
	}
	if under := s.cell.fault.under; under != nil {
		st := stream{name: crowd, api: "s3", workload: "upload", size: under.partBytes, until: beforeFault + afterFault()}
		c.loads = append(c.loads, c.prepare(st))
	}
	c.requests = nil // those of the preparation
	return c
}

func (c *clients) start() {
	s := c.site
	for _, l := range c.loads {
		c.running.Go(func() {
			r, err := l.Measure(s.T.Context())
			if err := errors.Join(err, r.Found.Err(), l.CleanUp(s.T.Context())); err != nil {
				s.T.Errorf("%v\n%v", err, r.FindingDetails)
			}
		})
	}
	s.T.Cleanup(c.running.Wait)
}

func (c *clients) prepare(st stream) *load.Load {
	s := c.site
	cfg := st.config(s)
	cfg.AdjustTransport = st.pace().adjust
	cfg.Observe = func(r load.Request) {
		node := 0 // only the proxy knows
		if s.proxies == nil {
			node = s.clientNodes()[slices.Index(cfg.Endpoints, r.Endpoint)]
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.requests = append(c.requests, request{r, st.name, node})
	}
	book, err := ledger.Append(filepath.Join(s.cell.dir(), string(st.name)+".ledger"))
	s.Must(err)
	s.T.Cleanup(func() { book.Close() })
	c.ledgers[st.name] = book
	s.Must(book.Start(cfg.Head()))
	l, err := load.New(cfg, book)
	s.Must(err)
	s.Must(l.Prepare(s.T.Context()))
	return l
}

// wait returns all requests, once the load has ended.
func (c *clients) wait() requests {
	c.running.Wait()
	slices.SortFunc(c.requests, func(a, b request) int { return a.Ended.Compare(b.Ended) })
	return c.requests
}

// verify reads back everything that the ledgers record, while the fault persists. It reads small objects through
// every client node, and each stream of large ones through one.
func (c *clients) verify() {
	s := c.site
	ctx, cancel := context.WithTimeout(s.T.Context(), testwait.Timeout)
	defer cancel()
	for i, st := range s.cell.streams() {
		cfg := st.config(s)
		cfg.Clients = 4
		if st.name != smallObjects {
			cfg.Endpoints = []string{cfg.Endpoints[i%len(cfg.Endpoints)]}
		}
		v, err := load.VerifyCompleting(ctx, cfg, c.ledgers[st.name], func(int, int) {})
		s.Must(err, "verify "+string(st.name))
		if v.Err() != nil || v.Verified == 0 {
			s.T.Errorf("verify %s: %d writes verified: %v\n%v", st.name, v.Verified, v.Err(), v.FindingDetails)
		}
	}
}
