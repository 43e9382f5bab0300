package changes

import (
	"crypto/md5"
	"encoding/xml"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/testrand"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

var accidents = flag.Int("accidents", 14, "how many accidents each run of TestAccidentsOfAReplicatedBucket causes; -for adds runs")

// stock is what a bucket has: for each key and version ID, the ETag, or "marker".
type stock map[[2]string]string

// takeStock lists a bucket in small pages with plain requests, and checks that the bytes of each
// version match its ETag. It uses no code of replication.
func takeStock(s site) (all stock, current map[string]string, err error) {
	all, current = stock{}, map[string]string{}
	type version struct {
		Key, ETag string
		ID        string `xml:"VersionId"`
		IsLatest  bool
	}
	for query := ""; ; {
		var page struct {
			IsTruncated   bool
			NextKeyMarker string
			NextID        string    `xml:"NextVersionIdMarker"`
			Versions      []version `xml:"Version"`
			Markers       []version `xml:"DeleteMarker"`
		}
		r, err := s.S3(1).Do(s.T.Context(), "GET", "/photos?versions&max-keys=7"+query, "")
		if err != nil || r.Status != 200 || xml.Unmarshal([]byte(r.Body), &page) != nil {
			return nil, nil, fmt.Errorf("list: %d %s: %w", r.Status, r.Body, err)
		}
		for i, v := range slices.Concat(page.Versions, page.Markers) {
			content := "marker"
			if i < len(page.Versions) {
				got, err := s.S3(1).Do(s.T.Context(), "GET", "/photos/"+v.Key+"?versionId="+v.ID, "")
				if content = v.ETag; err != nil || fmt.Sprintf(`"%x"`, md5.Sum([]byte(got.Body))) != v.ETag {
					content = "unreadable"
				}
			}
			if all[[2]string{v.Key, v.ID}] = content; v.IsLatest {
				current[v.Key] = v.ID
			}
		}
		if !page.IsTruncated {
			return all, current, nil
		}
		query = "&key-marker=" + url.QueryEscape(page.NextKeyMarker) + "&version-id-marker=" + page.NextID
	}
}

// accidentRun is one run of the test.
type accidentRun struct {
	*testing.T
	rand          *rand.Rand
	first, second site
	source        bucketClient
	replica       *destination
	snapshots     map[site][]string
	writes        int
}

// While clients write, either side is rolled back, wiped, damaged or hidden. Idle must always be
// true, and only an operator may cause the loss of what the replica alone has.
func TestAccidentsOfAReplicatedBucket(t *testing.T) {
	t.Parallel()
	seed, more := testrand.Seed(t), testrand.More(t)
	for run := uint64(0); run < 2 || more(); run++ {
		t.Run(fmt.Sprint(run), func(t *testing.T) {
			o := newAccidentRun(t, rand.New(rand.NewPCG(seed, run)), run%2 == 0)
			all := []func(){o.snapshot, o.snapshot, o.rollBackSource, o.rollBackReplica, o.wipeReplica, o.hideReplica, o.damageReplica}
			for i := range *accidents {
				if i%len(all) == 0 {
					o.rand.Shuffle(len(all), func(a, b int) { all[a], all[b] = all[b], all[a] })
				}
				all[i%len(all)]()
				o.settle()
			}
		})
	}
}

func newAccidentRun(t *testing.T, r *rand.Rand, versioned bool) *accidentRun {
	o := &accidentRun{T: t, rand: r, second: startSite(t, 1), snapshots: map[site][]string{}}
	o.first = startSite(t, 1, func(c *node.Config) { c.ReplicationScanInterval = 300 * time.Millisecond })
	o.source, o.replica = o.first.newSource("photos"), o.first.addReplica("photos", o.second)
	o.snapshots[o.second] = []string{o.second.snapshot()} // it is empty
	if versioned {
		o.source.ok("PUT", "", "versioning", versioningOn)
	}
	o.source.replicate(ruleTo("photos", markersOn, deletesOn))
	o.snapshots[o.first] = []string{o.first.snapshot()}
	o.write()
	return o
}

// writeDuring runs clients beside an accident. Their requests may fail.
func (o *accidentRun) writeDuring(accident func()) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for range 2 {
		r, client := rand.New(rand.NewPCG(o.rand.Uint64(), 0)), o.writes
		o.writes++
		wg.Go(func() {
			for n := range 6 {
				key := fmt.Sprint("dir/key", r.IntN(12))
				written, err := o.source.try("PUT", key, "", fmt.Sprintf("<body %d of client %d>", n, client))
				switch id := written.Header.Get("X-Amz-Version-Id"); {
				case err != nil:
				case r.IntN(5) == 0:
					o.source.try("DELETE", key, "", "")
				case r.IntN(5) == 0 && id != "":
					o.source.try("DELETE", key, "versionId="+id, "")
				}
			}
		})
	}
	accident()
}

func (o *accidentRun) write() { o.writeDuring(func() {}) }

func (o *accidentRun) anySnapshot(s site) string {
	return o.snapshots[s][o.rand.IntN(len(o.snapshots[s]))]
}

func (o *accidentRun) snapshot() {
	o.write() // some of them are not delivered yet
	for _, s := range []site{o.first, o.second} {
		o.snapshots[s] = append(o.snapshots[s], s.snapshot())
	}
}

func (o *accidentRun) rollBackReplica() {
	o.Log("the replica is rolled back")
	snapshot := o.anySnapshot(o.second)
	o.writeDuring(func() { o.second.rollBack(snapshot) })
}

func (o *accidentRun) wipeReplica() {
	o.Log("the replica is wiped")
	o.writeDuring(func() { o.second.rollBack(o.snapshots[o.second][0]) })
}

func (o *accidentRun) hideReplica() {
	o.Log("the replica is hidden")
	inject([]fault{hidden, maintenance, outage}[o.rand.IntN(3)], o.replica)
	defer inject(nil, o.replica)
	o.write()
	if c, err := o.source.consumer(); err != nil || c.State == admin.FeedIdle {
		o.Fatalf("the status is %+v: %v", c, err)
	}
}

// damageReplica waits until the damage is repaired, because no status can know of it before a read or a scrub.
func (o *accidentRun) damageReplica() {
	o.Log("the replica is damaged")
	body := fmt.Sprintf("<fragile %d>", o.rand.Uint64())
	o.source.ok("PUT", "fragile", "", body)
	o.settle()
	if o.second.damage(body) == 0 {
		o.Fatal("nothing was damaged")
	}
	o.writeDuring(func() {
		o.second.Eventually("the object is readable again", func() bool {
			r, err := o.replica.try("GET", "fragile", "", "")
			return err == nil && r.Body == body
		})
	})
}

func (o *accidentRun) rollBackSource() {
	o.Log("the source is rolled back")
	o.source.ok("PUT", "late", "", fmt.Sprint(o.rand.Uint64())) // no snapshot has it
	o.settle()
	o.writeDuring(func() { inject(outage, o.replica) })
	o.first.rollBack(o.anySnapshot(o.first))
	had, _ := o.stockOf(o.second)
	has, _ := o.stockOf(o.first)
	maps.DeleteFunc(had, func(v [2]string, content string) bool { return has[v] == content })
	o.write()
	o.writeDuring(func() { inject(nil, o.replica) })
	if o.rand.IntN(2) == 0 {
		o.source.ok("DELETE", "", "replication", "")
		o.source.replicate(ruleTo("photos", markersOn, deletesOn))
	}
	state := o.awaitRest()
	now, _ := o.stockOf(o.second)
	for v, content := range had {
		if now[v] != content {
			o.Fatalf("only the replica had %q, which is gone", v)
		}
	}
	if len(had) == 0 || state != admin.FeedDiverged {
		o.Fatalf("only the replica has %d versions, and replication is %s", len(had), state)
	}
	if o.rand.IntN(2) == 0 {
		effects, err := o.source.review(copyBack, o.replica, false)
		o.first.Must(err)
		has, _ = o.stockOf(o.first)
		for v, content := range had {
			if has[v] != content && !slices.Contains(effects, "conflict "+v[0]) {
				o.Fatalf("%q was not copied back: %q", v, effects)
			}
		}
	}
}

func (o *accidentRun) stockOf(s site) (all stock, current map[string]string) {
	o.Helper()
	all, current, err := takeStock(s)
	s.Must(err)
	return all, current
}

// awaitRest returns the state once it is idle or diverged.
func (o *accidentRun) awaitRest() (state string) {
	o.Helper()
	o.first.Await("replication rests", func() error {
		c, err := o.source.consumer()
		if state = c.State; err == nil && state != admin.FeedIdle && state != admin.FeedDiverged {
			return fmt.Errorf("%+v", c)
		}
		return err
	})
	return state
}

// settle acts as the operator, and compares both sides as soon as the status says idle.
func (o *accidentRun) settle() {
	o.Helper()
	for o.awaitRest() == admin.FeedDiverged {
		o.Log("the operator accepts the source")
		o.source.resume()
	}
	got, gotCurrent := o.stockOf(o.second)
	if want, wantCurrent := o.stockOf(o.first); !maps.Equal(got, want) || !maps.Equal(gotCurrent, wantCurrent) {
		o.Fatalf("the status is idle, but the replica has\n%q\nand the source\n%q", got, want)
	}
}
