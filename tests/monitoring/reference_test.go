package monitoring

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

const metricsFile = "../../docs/reference/metrics.md"

const metricsIntro = `# Metrics

<!-- Generated from the help texts in node/ by "make generate". Do not edit. -->

Every node serves Prometheus metrics at '/metrics' on its admin port. See [Monitoring](../guides/monitoring.md) for the
setup, and [Alerts](alerts.md) for the rules that use them.

- In metric names and labels, 'store' means a drive. The label 'store' is the drive ID.
- Only the leader exports usage: for the 100 largest buckets and the 250 fullest [quotas](quotas.md#monitoring).
- Every node exports the 100 consumers of [change feeds](notifications.md#delivery-status) with the highest lag. No other label
  contains a bucket, key, user, address or peer.
- A node exports fewer than 6,000 series, plus about 50 for each additional drive and up to 2,100 for buckets, quotas and change feeds.
- Counters restart at 0 with the process, unless noted.
- The 'code' label of 'partstore_finding' is a [health code](health-codes.md).
- 'partstore_parts' is recounted every 5 seconds in a small registry, and at least once every 'heal_interval'.
- The standard 'go_*' and 'process_*' metrics describe the process.

| Metric | Type | Labels | Description |
|---|---|---|---|
`

var (
	metricInSource = regexp.MustCompile(`"(partstore_[a-z_]+)"`)
	// A family in a scrape: its name, help, type, and the labels of its first series.
	metricFamily = regexp.MustCompile(`(?m)^# HELP (partstore_\w+) (.*)\n# TYPE \w+ (\w+)\n\w+(\{.*\})?`)
	metricLabel  = regexp.MustCompile(`[{,](\w+)="`)
)

// declaredMetrics returns the names of the metrics in the source of package status.
func declaredMetrics(c *testcluster.Cluster) (names []string) {
	files, err := filepath.Glob("../../node/ops/status/*.go")
	c.Must(err)
	for _, file := range files {
		source, err := os.ReadFile(file)
		c.Must(err)
		for _, m := range metricInSource.FindAllStringSubmatch(string(source), -1) {
			if !strings.HasSuffix(file, "_test.go") {
				names = append(names, m[1])
			}
		}
	}
	return names
}

// subscribe gives a bucket a change feed.
func subscribe(c *testcluster.Cluster, bucket string) {
	hook := httptest.NewServer(http.NotFoundHandler())
	c.T.Cleanup(hook.Close)
	client := c.Admin(1)
	c.Await("a target", func() error {
		_, err := client.AddTarget(c.T.Context(), admin.TargetRequest{Name: "hook", Type: "webhook", URL: &hook.URL})
		return err
	})
	const rules = `<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::hook:webhook</Queue>
		<Event>s3:ObjectRemoved:*</Event></QueueConfiguration></NotificationConfiguration>`
	r, err := c.S3(1).Do(c.T.Context(), "PUT", "/"+bucket+"?notification", rules)
	c.Must(err)
	if r.Status != http.StatusOK {
		c.T.Fatalf("notification rules: %+v", r)
	}
}

// The reference is made of what a real node exports. Some metrics appear only with a finding, a
// peer, a certificate, a backup directory, a quota, a change feed or a failed request.
func TestTheMetricsReferenceIsCurrent(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	cert, key := testcert.New(t, testcert.Life/2).Write(t, t.TempDir())
	backups := t.TempDir()
	c := testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		cfg.OutGrace = 16 * time.Second // findings are updated eight times as often
		if cfg.Name == "node2" {
			cfg.ClientTLSCert, cfg.ClientTLSKey, cfg.BackupDir = cert, key, backups
		}
	})
	c.Must(c.Client(1).CreateBucket(t.Context(), "bucket"))
	c.Must(c.Client(1).PutObject(t.Context(), "bucket", "key", strings.NewReader(strings.Repeat("x", 1<<20)), 1<<20))
	fetch(c, "GET", "http://"+c.Addrs(1).S3+"/absent")
	fetch(c, "POST", "http://"+c.Addrs(1).Admin+"/v1/quota?bucket=bucket&bytes=10000000&objects=10")

	subscribe(c, "bucket")

	rows := map[string]string{}
	awaitMetrics := func(names ...string) {
		c.Await("the node exports its metrics", func() error {
			var scrapes []byte
			for i := 1; i <= c.Nodes; i++ {
				scrapes = append(scrapes, fetch(c, "GET", "http://"+c.Addrs(i).Admin+"/metrics")...)
			}
			for _, m := range metricFamily.FindAllStringSubmatch(string(scrapes), -1) {
				var labels []string
				for _, label := range metricLabel.FindAllStringSubmatch(m[4], -1) {
					if label[1] != "le" {
						labels = append(labels, "`"+label[1]+"`")
					}
				}
				rows[m[1]] = fmt.Sprintf("| `%s` | %s | %s | %s |\n", m[1], m[3], strings.Join(labels, ", "), m[2])
			}
			if i := slices.IndexFunc(names, func(name string) bool { return rows[name] == "" }); i >= 0 {
				return fmt.Errorf("%s is missing", names[i])
			}
			return nil
		})
	}
	awaitMetrics("partstore_finding") // no_redundancy, until there is a second node
	c.Add()
	awaitMetrics(declaredMetrics(c)...)

	want := strings.ReplaceAll(metricsIntro, "'", "`")
	for _, name := range slices.Sorted(maps.Keys(rows)) {
		want += rows[name]
	}
	if *update {
		c.Must(os.WriteFile(metricsFile, []byte(want), 0o644))
	}
	if got, err := os.ReadFile(metricsFile); err != nil || string(got) != want {
		t.Errorf("%s is stale (%v); run make generate", metricsFile, err)
	}
}
