package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/peer/calls"
	"github.com/partstore/partstore/node/storage/repair"
)

const (
	smallDriveSize = 48 << 20
	heldSize       = 12 << 20 // more than the sockets of a held download can take
)

// smallDrive is the real file system, except that its space is only used by the chunks of one drive and by `other`.
type smallDrive struct {
	vfs.OS
	disk  atomic.Pointer[chunkstore.Disk]
	other atomic.Int64
}

func (d *smallDrive) Space(string) (vfs.Space, error) {
	free := smallDriveSize - d.other.Load()
	if disk := d.disk.Load(); disk != nil {
		free -= disk.Usage().LiveBytes
	}
	return vfs.Space{Capacity: smallDriveSize, Free: max(0, free)}, nil
}

// smallCluster is three nodes with small drives, and a bucket.
type smallCluster struct {
	*testcluster.Cluster
	drives [3]smallDrive
}

func startSmallCluster(t *testing.T, grace time.Duration) *smallCluster {
	t.Parallel()
	c := &smallCluster{}
	c.Cluster = testcluster.Start(t, 3, layout.Scheme{Data: 2, Parity: 1}, func(cfg *node.Config) {
		cfg.GCGrace, cfg.StallTimeout, cfg.StoreFS = grace, time.Hour, &c.drives[testcluster.Number(cfg)-1]
	})
	for i := range c.drives {
		disk := c.Node(i + 1).Deleters().Drive.Disk
		disk.SetReserve(layout.FixedReserve(smallDriveSize)) // it was chosen for the real file system
		c.drives[i].disk.Store(disk)
	}
	c.Must(c.Client(1).CreateBucket(t.Context(), "bucket"))
	for i := 1; i <= c.Nodes; i++ {
		c.AwaitStatus(i, "no drive is full", func(s admin.Status) bool { return s.Stores.Up == c.Nodes && s.Stores.Full == 0 })
	}
	return c
}

// fill lets other files take some bytes of each drive.
func (c *smallCluster) fill(bytes int64) {
	for i := range c.drives {
		c.drives[i].other.Store(bytes)
	}
}

func randomBody(seed byte, size int) string {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b) // it never fails
	return string(b)
}

// objectAPI stores and reads objects of the bucket through one API, without retries.
type objectAPI struct {
	put func(c *testcluster.Cluster, through int, key, body string) error
	get func(c *testcluster.Cluster, through int, key string, client *http.Client) (string, error)
}

var objectAPIs = map[string]objectAPI{
	"s3": {
		put: func(c *testcluster.Cluster, through int, key, body string) error {
			_, err := c.S3(through).OK(c.T.Context(), "PUT", "/bucket/"+key, body)
			return err
		},
		get: func(c *testcluster.Cluster, through int, key string, client *http.Client) (string, error) {
			s3 := c.S3(through)
			s3.HTTP = client
			r, err := s3.OK(c.T.Context(), "GET", "/bucket/"+key, "")
			return r.Body, err
		},
	},
	"qingstor": {
		put: func(c *testcluster.Cluster, through int, key, body string) error {
			return c.Client(through).PutObject(c.T.Context(), "bucket", key, strings.NewReader(body), int64(len(body)))
		},
		get: func(c *testcluster.Cluster, through int, key string, client *http.Client) (string, error) {
			qs := c.Client(through)
			qs.HTTP = client
			r, err := qs.GetObject(c.T.Context(), "bucket", key, "")
			if err != nil {
				return "", err
			}
			defer r.Close()
			var body bytes.Buffer
			_, err = io.Copy(&body, r)
			return body.String(), err
		},
	},
}

// heldTransport delays the reading of a response's body until `resume` is closed.
type heldTransport struct{ began, resume chan struct{} }

func (h heldTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	transport := http.Transport{DisableKeepAlives: true} // a new connection, whose buffers have not grown
	response, err := transport.RoundTrip(r)
	close(h.began)
	<-h.resume
	return response, err
}

// holdDownload begins a download. The function that it returns finishes it, and reports whether it got the given body.
func holdDownload(c *testcluster.Cluster, api objectAPI, through int, key, want string) (finish func() error) {
	held, result := heldTransport{make(chan struct{}), make(chan struct{})}, make(chan error, 1)
	go func() {
		got, err := api.get(c, through, key, &http.Client{Transport: held})
		if err == nil && got != want {
			err = fmt.Errorf("got %d wrong bytes", len(got))
		}
		result <- err
	}()
	<-held.began
	finish = sync.OnceValue(func() error { close(held.resume); return <-result })
	c.T.Cleanup(func() { _ = finish() }) // the test has checked the result, unless it has failed
	return finish
}

func (c *smallCluster) awaitEntries(want int) {
	c.T.Helper()
	c.Await(fmt.Sprintf("the garbage queue has %d entries", want), func() error {
		_, err := c.Admin(1).SweepGarbage(c.T.Context())
		s, statusErr := c.Admin(1).Garbage(c.T.Context())
		if err := errors.Join(err, statusErr); err != nil || s.Entries != want {
			return errors.Join(err, fmt.Errorf("it has %d", s.Entries))
		}
		return nil
	})
}

func TestOverwritesFillNoDriveAndBreakNoDownload(t *testing.T) {
	c := startSmallCluster(t, time.Hour)
	var downloads []func() error
	for name, api := range objectAPIs {
		body := randomBody(name[0], heldSize)
		c.Must(api.put(c.Cluster, 1, "same", body))
		downloads = append(downloads, holdDownload(c.Cluster, api, 2+len(downloads), "same", body))
	}
	body := randomBody(0, 8<<20)
	for name, api := range objectAPIs {
		for i := range 10 { // together, about twice what the drives can hold
			c.Must(api.put(c.Cluster, 1+i%3, "same", body), name)
		}
	}
	for _, finish := range downloads {
		c.Must(finish())
	}
}

func TestADownloadOutlivesTheGracePeriodUntilUploadsWouldBeRefused(t *testing.T) {
	c := startSmallCluster(t, time.Nanosecond)
	body := randomBody(0, heldSize)
	for name, api := range objectAPIs {
		c.Must(api.put(c.Cluster, 1, name, body))
		finish := holdDownload(c.Cluster, api, 2, name, body)
		c.Must(c.Client(3).DeleteObject(t.Context(), "bucket", name))
		c.Eventually("a sweep leaves the object", func() bool {
			swept, err := c.Admin(1).SweepGarbage(t.Context())
			return err == nil && swept.InUse == 1
		})
		c.Must(finish(), name)
		c.awaitEntries(0)
	}

	api := objectAPIs["s3"]
	c.Must(api.put(c.Cluster, 1, "slow", body))
	holdDownload(c.Cluster, api, 2, "slow", body)
	c.Must(c.Client(3).DeleteObject(t.Context(), "bucket", "slow"))
	c.drives[0].other.Store(smallDriveSize)
	c.AwaitStatus(1, "one drive is full", func(s admin.Status) bool { return s.Stores.Full == 1 })
	own := c.Node(1).Deleters()
	_, err := own.Work.HandleMakeRoom(t.Context(), layout.NodeID{}, own.Drive.ID())
	c.Must(err)
	c.awaitEntries(1)               // the other drives still take uploads
	c.fill(smallDriveSize - 10<<20) // no space is left beside the reserves and the deleted object
	c.awaitEntries(0)
	c.Await("an upload fits", func() error { return api.put(c.Cluster, 1, "other", "data") })
}

func TestAnUploadWaitsForTheSpaceOfADelete(t *testing.T) {
	c := startSmallCluster(t, time.Hour)
	for name, api := range objectAPIs {
		c.fill(0)
		c.Await("there is space", func() error { return api.put(c.Cluster, 1, name, randomBody(0, heldSize)) })
		c.fill(smallDriveSize - 10<<20)
		c.Eventually("uploads are refused", func() bool {
			return qsclient.StatusOf(objectAPIs["qingstor"].put(c.Cluster, 2, "small", "data")) == http.StatusInsufficientStorage
		})
		c.Must(c.Client(3).DeleteObject(t.Context(), "bucket", name))
		c.Must(api.put(c.Cluster, 2, "small", "data"), name)
	}
}

// freeEarly asks the leader for more space than there is, as the node of a full drive would.
func (c *gateCluster) freeEarly(ctx context.Context) (repair.Room, error) {
	for i := 1; i <= c.Nodes; i++ {
		if n := c.Node(i); n.Leading() {
			return n.Deleters().Work.HandleFreeFor(ctx, layout.NodeID{}, repair.Shortage{Drive: c.Drive.ID(), Wanted: 1 << 50, Lacks: 1 << 50})
		}
	}
	return repair.Room{}, errors.New("there is no leader")
}

func TestNoHoldAndNoSilentNodeLetsGarbageGoEarly(t *testing.T) {
	t.Parallel()
	cluster := testcluster.Start(t, 3, layout.Scheme{Data: 2, Parity: 1}, func(cfg *node.Config) { cfg.GCGrace = time.Hour })
	c := &gateCluster{Cluster: cluster, Deleters: cluster.Node(1).Deleters(), registry: cluster.Node(1).RegistryForClients()}
	c.s3("PUT", "/bucket")
	check := func(name string, set func(on bool) error, noticed func() bool) {
		own, _ := c.put("garbage")
		c.Must(set(true), name)
		c.Eventually("the gate notices", noticed)
		c.s3("DELETE", "/bucket/garbage")
		d := chunkDeleter(c, own, c.freeEarly)
		if err := d.run(); d.gone() {
			t.Errorf("%s: deleted; the leader returned %v", name, err)
		}
		c.Must(set(false), name)
		c.awaitDeletion(name, d)
	}
	for _, condition := range gateConditions {
		if condition.chunks {
			check(condition.name, func(on bool) error { return condition.set(c, on) }, c.Gate.KeepsChunks)
		}
	}
	always := func() bool { return true }
	check("restore hold of another node", func(on bool) error { return c.setRestoreHold(2, on) }, always)
	check("nodes that do not report their readers", func(on bool) error {
		for i := 2; i <= 3; i++ { // one of them is not the leader
			if on {
				c.Node(i).FailServices(calls.Readers)
			} else {
				c.Node(i).FailServices()
			}
		}
		return nil
	}, always)
}
