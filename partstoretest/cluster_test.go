package partstoretest

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/vfs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// client never retries, and uses no connection twice.
func client(c *Cluster, node int) testnodes.S3 {
	once := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	return testnodes.S3{URL: c.NodeEndpoint(node), HTTP: once}.As(c.AccessKeyID, c.SecretAccessKey)
}

// content is large enough to be erasure coded.
func content(key string) string { return strings.Repeat(key, 300_000/len(key)) }

func put(t *testing.T, c *Cluster, node int, key string, header ...string) {
	t.Helper()
	_, err := client(c, node).OK(t.Context(), http.MethodPut, "/bucket/"+key, content(key), header...)
	must(t, err)
}

func check(t *testing.T, c *Cluster, node int, key string) {
	t.Helper()
	if r, err := client(c, node).OK(t.Context(), http.MethodGet, "/bucket/"+key, ""); err != nil || r.Body != content(key) {
		t.Fatalf("%s from node %d: %d bytes, %v", key, node, len(r.Body), err)
	}
}

func TestOneNodeKeepsItsDataAndEndpoint(t *testing.T) {
	t.Parallel()
	c := Start(t, Buckets("bucket"))
	put(t, c, 1, "encrypted", "X-Amz-Server-Side-Encryption", "AES256")
	for _, stop := range []func(int) error{c.StopNode, c.KillNode} {
		must(t, stop(1))
		if _, err := client(c, 1).Do(t.Context(), http.MethodGet, "/", ""); err == nil {
			t.Error("a stopped node responds")
		}
		must(t, c.StartNode(1))
		check(t, c, 1, "encrypted")
	}
	qs := qsclient.Client{Endpoint: c.QingStorEndpoint(1), AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey, HTTP: client(c, 1).HTTP}
	if size, err := qs.HeadObject(t.Context(), "bucket", "encrypted"); err != nil || size != int64(len(content("encrypted"))) {
		t.Errorf("through the QingStor API: %d bytes, %v", size, err)
	}
}

func TestClusterServesWithoutAnyOneNode(t *testing.T) {
	t.Parallel()
	c := Start(t, Nodes(3), Buckets("bucket"))
	put(t, c, 1, "key0")
	for i := 1; i <= 3; i++ {
		must(t, c.StopNode(i))
		check(t, c, i%3+1, fmt.Sprint("key", i-1))
		put(t, c, i%3+1, fmt.Sprint("key", i))
		must(t, c.StartNode(i))
	}
}

func TestAllNodesStartAgainOneByOne(t *testing.T) {
	t.Parallel()
	c := Start(t, Nodes(3), Buckets("bucket"))
	put(t, c, 1, "key")
	must(t, errors.Join(c.KillNode(1), c.KillNode(2), c.KillNode(3)))
	must(t, errors.Join(c.StartNode(3), c.StartNode(2), c.StartNode(1)))
	check(t, c, 1, "key")

	if !gossips(c.label) {
		t.Error("the gossip of a running cluster is not recognized")
	}
	must(t, c.Close())
	if gossips(c.label) {
		t.Error("gossip outlives Close")
	}
}

func TestMistakesAreErrors(t *testing.T) {
	t.Parallel()
	refused := func(err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for want, option := range map[string]Option{"nodes 0": Nodes(0), "nodes 17": Nodes(17), "Not A Name": Buckets("Not A Name")} {
		_, err := Open(option)
		refused(err, want)
	}
	_, err := newDrive(t.TempDir(), 1<<30)
	refused(err, "set TMPDIR")

	c := Start(t)
	refused(c.StopNode(0), "use 1 to 1")
	refused(c.StartNode(1), "is running")
	must(t, c.KillNode(1))
	refused(c.StopNode(1), "is not running")
	must(t, c.Close())
	refused(c.StartNode(1), "closed")
}

// recorder is a test whose end and result the caller controls.
type recorder struct {
	testing.TB
	failed  bool
	printed string
	cleanup func()
}

func (r *recorder) Cleanup(f func())                { r.cleanup = f }
func (r *recorder) Failed() bool                    { return r.failed }
func (r *recorder) Logf(format string, args ...any) { r.printed += fmt.Sprintf(format, args...) }

func TestTheEndOfATestRemovesTheDataAndPrintsTheLogOnlyOnFailure(t *testing.T) {
	t.Parallel()
	for _, failed := range []bool{false, true} {
		r := &recorder{TB: t, failed: failed}
		c := Start(r)
		r.cleanup()
		if _, err := os.Stat(c.dir); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the directory is left: %v", err)
		}
		if strings.Contains(r.printed, "level=INFO") != failed || strings.Contains(r.printed, c.SecretAccessKey) {
			t.Errorf("failed: %t, printed: %s", failed, r.printed)
		}
	}
}

// A marker can also be far from the data directory, where nothing would remove it.
func TestNodesWriteNoMarkers(t *testing.T) {
	c := Start(t)
	if markers, err := filepath.Glob(filepath.Join(c.dir, "*.partstore")); err != nil || len(markers) > 0 {
		t.Errorf("%v, %v", markers, err)
	}
}

func TestTheDriveCountsOnlyTheSpaceThatWasFree(t *testing.T) {
	if got, err := (drive{capacity: 1000}).Space(t.TempDir()); err != nil || got != (vfs.Space{Capacity: 1000, Free: 1000}) {
		t.Errorf("%+v, %v", got, err)
	}
}

func BenchmarkStart(b *testing.B) {
	for _, nodes := range []int{1, 3, 6} {
		b.Run(fmt.Sprint("nodes=", nodes), func(b *testing.B) {
			for b.Loop() {
				c := Start(b, Nodes(nodes), Buckets("bucket"))
				b.StopTimer()
				if err := c.Close(); err != nil {
					b.Fatal(err)
				}
				b.StartTimer()
			}
		})
	}
}
