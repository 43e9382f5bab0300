package load

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/mix"
	"github.com/partstore/partstore/cmd/partload/load/store"
)

// Limits on the settings of a run.
const (
	maxClients = 4096
	maxObjects = 1000
)

// Config describes a run. Its fields are the flags of partload, and its errors use the flag names. Start with Defaults.
type Config struct {
	store.Target
	Bucket string
	Prefix string // the prefix of all keys; unique to this run
	Seed   uint64
	Keep   bool // keep the stored data after the run, for verification

	Workload string // a name from Classic, or the name of Mixes in the report
	Mixes    []mix.Mix
	Clients  int
	Rate     mix.Rate
	Nodes    string // random, sticky, leader or followers

	// Settings of the classic workloads.
	PartSize, RangeSize      string
	Parts, Parallel, Objects int

	Retries int
	Timeout time.Duration // limits a request, and the wait for a free client

	// The run ends when it reaches any of these limits.
	WarmUp                time.Duration // precedes Duration
	Duration              time.Duration
	Ops                   int64   // 0 for no limit
	MaxBytes, MaxRequests int64   // bytes written and requests sent
	Stable                float64 // stop when the figures are known within this relative error; 0 to disable

	// The run is split into Shares parts, and this host runs part number Share, counted from 0.
	Share, Shares int

	// Redirected says that a ledger's runs may be checked only at Endpoints, not at their own.
	Redirected bool

	// Observe, if set, is called after each request, concurrently. Agents do not receive it.
	Observe func(Request) `json:"-"`
}

// Request is one attempt at an operation.
type Request struct {
	Operation, Endpoint, ID string
	Sent, Ended             time.Time
	Err                     error
}

// Defaults returns a Config that lacks only endpoints and credentials.
func Defaults() Config {
	return Config{
		Target: store.Target{Dialect: "qingstor", Region: "us-east-1", Payload: "unsigned"},
		Bucket: "partload", Prefix: fmt.Sprintf("partload/%016x/", rand.Uint64()), Seed: rand.Uint64(),
		Workload: "mixed", Clients: 8, Nodes: "random",
		PartSize: "5MiB", RangeSize: "1MiB", Parts: 4, Parallel: 1, Objects: 4,
		Retries: 10, Timeout: time.Minute,
		Duration: 24 * time.Hour, MaxBytes: 1 << 40, MaxRequests: 1e9, Shares: 1,
	}
}

// Split returns part i of n of a run. The part has its own keys, and its share of the clients, arrivals and limits.
func (c Config) Split(i, n int) Config {
	share := func(all int64) int64 { return max(min(all, 1), (all+int64(n-1-i))/int64(n)) }
	c.Share, c.Shares, c.Prefix = i, n, fmt.Sprintf("%sagent%d/", c.Prefix, i+1)
	c.Clients, c.Ops, c.MaxBytes, c.MaxRequests = int(share(int64(c.Clients))), share(c.Ops), share(c.MaxBytes), share(c.MaxRequests)
	return c
}

// Head returns the first line of the run's ledger.
func (c Config) Head() ledger.Head {
	return ledger.Head{
		Seed: content.Seed(c.Seed), Dialect: c.Dialect, Region: c.Region, Endpoints: c.Endpoints, Bucket: c.Bucket, Prefix: c.Prefix,
		Encryption: string(c.Encryption), VirtualHost: c.VirtualHost,
	}
}

// complaints collects validation errors.
type complaints []error

func (c *complaints) demand(ok bool, format string, args ...any) {
	if !ok {
		*c = append(*c, fmt.Errorf(format, args...))
	}
}

// CheckTarget validates the endpoints and credentials, and returns all errors.
func (c Config) CheckTarget() error {
	var all complaints
	all.demand(len(c.Endpoints) > 0, "--endpoint is required; you can also set AWS_ENDPOINT_URL")
	for _, e := range c.Endpoints {
		u, err := url.Parse(e)
		all.demand(err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https"), "--endpoint %q: want http://HOST:PORT", e)
		all.demand(err != nil || !c.VirtualHost || net.ParseIP(u.Hostname()) == nil, "--virtual-host needs a host name in --endpoint %q", e)
	}
	all.demand(c.AccessKeyID != "", "--access-key-id, PARTSTORE_ACCESS_KEY_ID or AWS_ACCESS_KEY_ID is required")
	all.demand(c.SecretAccessKey != "", "--secret-access-key, PARTSTORE_SECRET_ACCESS_KEY or AWS_SECRET_ACCESS_KEY is required")
	return errors.Join(all...)
}

// CheckSession reports temporary credentials that the API cannot use.
func (c Config) CheckSession() error {
	if c.SessionToken != "" && c.Dialect != "s3" {
		return errors.New("AWS_SESSION_TOKEN is set, but only the S3 API accepts temporary credentials; use an S3 endpoint, or a permanent access key")
	}
	return nil
}

// Check validates the remaining settings, and returns all errors.
func (c Config) Check() error {
	var all complaints
	all.demand(c.Dialect == "qingstor" || c.Dialect == "s3", "--api %q: want qingstor or s3", c.Dialect)
	all.demand(slices.Contains(store.Payloads(), c.Payload), "--payload %q: want one of %s", c.Payload, strings.Join(store.Payloads(), ", "))
	all.demand(c.Dialect == "s3" || c.Payload == "unsigned", "--payload %s: %s has no such thing", c.Payload, c.Dialect)
	all.demand(c.Dialect == "s3" || c.Encryption == "" && !c.VirtualHost, "--encrypt and --virtual-host need the S3 API")
	all.demand(c.Encryption.Check() == nil, "%w", c.Encryption.Check())
	all.demand(c.WarmUp >= 0, "--warm-up must not be negative")
	all.demand(c.Bucket != "" && url.PathEscape(c.Bucket) == c.Bucket, "--bucket %q is no name of a bucket", c.Bucket)
	all.demand(slices.Contains([]string{"random", "sticky", "leader", "followers"}, c.Nodes), "--nodes %q: want random, sticky, leader or followers", c.Nodes)
	all.demand(c.Clients >= 1 && c.Clients <= maxClients, "--clients %d: want 1 to %d", c.Clients, maxClients)
	all.demand(c.Parts >= 1 && c.Parts <= c.Rules().LastPart+1, "--parts %d: want 1 to %d", c.Parts, c.Rules().LastPart+1)
	all.demand(c.Parallel >= 1 && c.Parallel <= maxClients, "--parallel %d: want 1 to %d", c.Parallel, maxClients)
	all.demand(c.Objects >= 1 && c.Objects <= maxObjects, "--objects %d: want 1 to %d", c.Objects, maxObjects)
	all.demand(c.Duration > 0 && c.Ops >= 0 && c.Retries >= 0, "--duration, --ops and --retries must not be negative")
	all.demand(c.Timeout > 0 && c.MaxBytes > 0 && c.MaxRequests > 0, "--timeout, --max-bytes and --max-requests must be above 0")
	sizes, err := mix.ParseSizes(c.PartSize)
	all.demand(err == nil, "--part-size: %w", err)
	all.demand(err != nil || sizes.Within(0, mix.MaxPart), "--part-size %q: want at most 5GiB", c.PartSize)
	least := c.Rules().MinPartSize
	all.demand(c.Workload != "upload" || c.Parts == 1 || !sizes.Within(0, least-1),
		"--part-size %q: only the last part of an upload can be below %dMiB; use larger parts, or --parts 1", c.PartSize, least>>20)
	length, err := mix.ParseSize(c.RangeSize)
	all.demand(err == nil && length > 0 && length <= mix.MaxPart, "--range-size %q: want a size from 1B to 5GiB", c.RangeSize)
	all.demand(len(c.Mixes) > 0 || classic[c.Workload].session != nil, "--workload %q is unknown", c.Workload)
	c.checkMixes(&all)
	return errors.Join(all...)
}

func (c Config) checkMixes(all *complaints) {
	keys, rules := 0, c.Rules()
	for _, m := range c.Mixes {
		keys += int(m.Keys.Count)
		for i, s := range m.Steps {
			for _, part := range s.Part {
				all.demand(part.Most <= mix.MaxPart && (part.Least >= rules.MinPartSize || s.Do == "abort" || s.Size.Within(0, part.Least)),
					"%s, step %d: %s takes parts from %dMiB to 5GiB", m.Name, i+1, c.Dialect, rules.MinPartSize>>20)
				all.demand(s.Size.Within(0, min(part.Least, mix.MaxPart)*int64(rules.LastPart+1)),
					"%s, step %d: %s takes %d parts; make them larger", m.Name, i+1, c.Dialect, rules.LastPart+1)
			}
		}
	}
	all.demand(keys <= mix.MaxKeys, "--workload: %d keys in all, want at most %d; the limit applies to each agent", keys, mix.MaxKeys)
}

// Operations lists the rows that the report of the run will have.
func (c Config) Operations() []string {
	rows := strings.Fields(classic[c.Workload].rows)
	for _, m := range c.Mixes {
		for _, s := range m.Steps {
			rows = append(rows, strings.Fields(rowsOfStep[s.Do])...)
		}
	}
	slices.Sort(rows)
	return slices.Compact(rows)
}
