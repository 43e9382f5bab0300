package changes

import (
	"cmp"
	"crypto/md5"
	"encoding/xml"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

var accidents = flag.Int("accidents", 9, "how many accidents each run of TestAccidentsOfAReplicatedBucket causes; -for adds runs")

// stock is what a bucket has: for each key and version ID, the ETag and the MD5 of the bytes, or "marker".
type stock map[[2]string]string

// takeStock lists a bucket in small pages with plain requests, and checks that the bytes of each
// version that was not appended to match its ETag. It uses no code of replication.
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
				sum := fmt.Sprintf(`"%x"`, md5.Sum([]byte(got.Body)))
				if content = v.ETag + sum; err != nil || sum != v.ETag && !strings.Contains(v.ETag, "-") {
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
	links         linkedSite // of first
	source        bucketClient
	replica       *destination
	snapshots     map[site][]string
	writes        int
	versioned     bool
	idle          time.Time // when the status last said so
}

// While clients write, append and rename, either side is rolled back, wiped, damaged, hidden or slow, or
// loses its leader or a node that carries bytes. Idle and the lag must always be true, and
// only an operator may cause the loss of what the replica alone has.
func TestAccidentsOfAReplicatedBucket(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	seed, more := testrand.Seed(t), testrand.More(t)
	for nodes, runs := range map[int]uint64{1: 2, 3: 1} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			for run := uint64(0); run < runs || more(); run++ {
				t.Run(fmt.Sprint(run), func(t *testing.T) {
					replicaNodes := []int{1, nodes}[run/2%2]
					newAccidentRun(t, rand.New(rand.NewPCG(seed+uint64(nodes), run)), run%2 == 1, nodes, replicaNodes).causeAccidents()
				})
			}
		})
	}
}

func (o *accidentRun) causeAccidents() {
	all := []func(){o.snapshot, o.snapshot, o.rollBackSource, o.rollBackReplica, o.wipeReplica, o.hideReplica, o.damageReplica, o.slowDown, o.loseCarriers}
	for i := range *accidents {
		if i%len(all) == 0 {
			o.rand.Shuffle(len(all), func(a, b int) { all[a], all[b] = all[b], all[a] })
		}
		all[i%len(all)]()
		o.settle()
	}
}

func newAccidentRun(t *testing.T, r *rand.Rand, versioned bool, nodes, replicaNodes int) *accidentRun {
	quick := func(c *node.Config) { c.ElectionTimeout = 500 * time.Millisecond } // an extra election is just another accident
	o := &accidentRun{T: t, rand: r, second: startSite(t, replicaNodes, quick), snapshots: map[site][]string{}, versioned: versioned}
	o.links = startLinkedSite(t, nodes, quick, func(c *node.Config) { c.ReplicationScanInterval = 300 * time.Millisecond })
	o.first = o.links.site
	o.source, o.replica = o.first.newSource("photos"), o.first.addReplica("photos", o.second)
	o.snapshots[o.second] = []string{o.second.snapshot()} // it is empty
	if versioned {
		o.source.ok("PUT", "", "versioning", versioningOn)
	}
	o.source.replicate(ruleTo("photos", markersOn, deletesOn))
	o.snapshots[o.first] = []string{o.first.snapshot()}
	o.write()
	o.settle()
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
				body := fmt.Sprintf("<body %d of client %d>", n, client)
				if o.change(r, key, body) {
					continue
				}
				written, err := o.source.try("PUT", key, "", body)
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

// change sometimes appends to an object that exists, or renames it.
func (o *accidentRun) change(r *rand.Rand, key, body string) bool {
	other, how := fmt.Sprint("dir/key", r.IntN(12)), r.IntN(3)
	has, err := o.source.try("HEAD", key, "", "")
	switch {
	case err != nil:
	case how == 0:
		_, err = o.source.try("PUT", other, "renameObject", "", "X-Amz-Rename-Source", key)
	case how == 1 && !o.versioned:
		_, err = o.source.try("PUT", key, "", body, "X-Amz-Write-Offset-Bytes", has.Header.Get("Content-Length"))
	default:
		return false
	}
	return err == nil
}

// slowDown lets a log grow and renames an object over a slow link that sometimes fails, while the source
// loses its leader. The replica must keep the object, and the lag must fit what it lacks of the log.
func (o *accidentRun) slowDown() {
	o.Log("the link is slow")
	name := fmt.Sprint("moving/", o.rand.Uint32(), "/")
	o.source.ok("PUT", name+"0", "", name)
	o.source.ok("PUT", "log", "", "x")
	o.settle()
	var requests atomic.Int64
	inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if time.Sleep(30 * time.Millisecond); requests.Add(1)%16 == 0 {
			outage(w, r, store)
		}
		store.ServeHTTP(w, r)
	}, o.replica)
	defer inject(nil, o.replica)
	written := []time.Time{o.idle} // when each byte of the log was acknowledged
	for n := 1; n <= 20; n++ {
		if o.versioned {
			o.source.ok("PUT", "log", "", strings.Repeat("x", n+1))
		} else {
			o.source.ok("PUT", "log", "", "x", "X-Amz-Write-Offset-Bytes", fmt.Sprint(n))
		}
		written = append(written, time.Now())
		o.source.renameTo(fmt.Sprint(name, n), fmt.Sprint(name, n-1))
		if n == 12 {
			leader := o.first.leader()
			o.first.Must(o.first.Kill(leader))
			o.first.Must(o.first.Start(leader))
			o.first.WaitReady()
			o.first.Eventually("the source responds", func() bool { _, err := o.source.try("HEAD", "log", "", ""); return err == nil })
		}
		time.Sleep(time.Duration(o.rand.IntN(40)) * time.Millisecond)
		o.checkLag(written)
		page, err := o.replica.List(o.Context(), name, "")
		if err != nil || len(page.Entries) == 0 {
			o.Fatalf("after %d renames, the replica has none of the names: %v", n, err)
		}
	}
}

// loseCarriers freezes one node while it sends a large object, and kills one. The objects must arrive without them, and are
// deleted before the nodes come back.
func (o *accidentRun) loseCarriers() {
	if o.first.Nodes == 1 {
		return
	}
	for _, kill := range []bool{false, true} {
		versions := map[string]string{}
		o.links.loseCarrier(o.rand, kill, func(node int) {
			key := fmt.Sprint("large/", o.rand.Uint32())
			written := o.first.bucketAt(o.first.s3URL(node), "photos").ok("PUT", key, "", largeBody(key))
			versions[key] = cmp.Or(written.Header.Get("X-Amz-Version-Id"), "null")
		}, func(node int) {
			source := o.first.bucketAt(o.first.s3URL(node), "photos")
			source.awaitAgreement("without the carrier", o.replica)
			for key, id := range versions {
				source.ok("DELETE", key, "versionId="+id, "")
			}
			source.awaitAgreement("after the deletes", o.replica)
		})
	}
}

// checkLag compares the reported lag with the test's clock.
func (o *accidentRun) checkLag(written []time.Time) {
	o.Helper()
	o.source.ok("HEAD", "log", "", "") // the node that reports has applied every write then
	asked := time.Now()
	c, err := o.source.consumer()
	o.first.Must(err)
	lag := time.Duration(c.LagSeconds * float64(time.Second))
	const rounding = 5 * time.Millisecond
	if has := len(o.replica.ok("GET", "log", "", "").Body); has < len(written) && lag+rounding < asked.Sub(written[has]) {
		o.Fatalf("the lag is %v, but the replica lacks a write of %v ago", lag, asked.Sub(written[has]))
	}
	if since := time.Since(o.idle); lag > since+rounding {
		o.Fatalf("the lag is %v, but the replica had everything %v ago", lag, since)
	}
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
	if o.second.Nodes > 1 {
		return // it would heal by itself
	}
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
		o.idle = time.Now()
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
