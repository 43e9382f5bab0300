package released

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata"
)

// upgrade is a cluster whose nodes get another program, one after the other, while
// clients use it.
type upgrade struct {
	*cluster
	*ledger
	calm         sync.RWMutex // clients hold it while they do something
	keepRetrying bool         // set when nodes are also killed, so that one retry is not enough
	done         atomic.Int64 // operations
	retried      atomic.Int64 // of those, at a second node
	tries        int          // of features
	slow         atomic.Bool  // clients pause longer

	far     bool // the next node is away until only a snapshot brings it up
	old     programs
	waiting map[int]bool // the nodes that run them

	obstacle string // part of the reason why the version does not rise, unless that is a node
}

// try runs an operation as a client would. After a failure it retries on the next node: once, or more often if
// u.keepRetrying is set.
func (u *upgrade) try(rnd *rand.Rand, what string, op func(ctx context.Context, node int) error) bool {
	at := 1 + rnd.IntN(u.Count())
	once := func(node int) error {
		ctx, cancel := context.WithTimeout(u.T.Context(), requestTimeout)
		defer cancel()
		if err := op(ctx, node); err != nil {
			return fmt.Errorf("at node %d: %w", node, err)
		}
		return nil
	}
	var last, errs error
	tries := 0
	timedOut := testwait.Poll(testwait.Timeout, func() error {
		if tries++; tries == 2 {
			u.retried.Add(1)
		}
		last = once(at)
		errs, at = errors.Join(errs, last), at%u.Count()+1
		if errors.Is(last, errOther) || tries == 2 && !u.keepRetrying {
			return nil // no further attempt
		}
		return last
	})
	if last != nil {
		u.T.Errorf("%s failed: %v\n%s", what, errors.Join(errs, timedOut), u.failedRequests())
		return false
	}
	u.done.Add(1)
	return true
}

// failedRequests returns what each node last logged about failed requests. The logs that a failed test prints at its
// end may no longer include that.
func (u *upgrade) failedRequests() string {
	const linesPerNode = 3
	var all []string
	for node := 1; node <= u.Count(); node++ {
		lines := slices.DeleteFunc(strings.Split(u.log(node), "\n"), func(line string) bool {
			return !strings.Contains(line, " request_id=") || !strings.Contains(line, " err=")
		})
		all = append(all, lines[max(0, len(lines)-linesPerNode):]...)
	}
	return strings.Join(all, "\n")
}

// run stores, reads, replaces and deletes objects until ctx ends or something fails. It pauses so that the nodes
// get CPU time on a busy machine.
func (u *upgrade) run(ctx context.Context, rnd *rand.Rand, name string) {
	var keys []string
	for i, ok := 0, true; ok && ctx.Err() == nil; i++ {
		u.calm.RLock()
		switch n := rnd.IntN(10); {
		case n < 3 || len(keys) < 3:
			keys = append(keys, fmt.Sprintf("%s-%d", name, i))
			ok = u.upload(rnd, keys[len(keys)-1])
		case n < 5:
			ok = u.put(rnd, keys[rnd.IntN(len(keys))], i)
		case n < 6:
			gone := rnd.IntN(len(keys))
			ok = u.remove(rnd, keys[gone])
			keys = append(keys[:gone], keys[gone+1:]...)
		default:
			key := keys[rnd.IntN(len(keys))]
			o := u.all()[key]
			ok = u.try(rnd, "read "+key, func(ctx context.Context, node int) error { return o.check(ctx, u.Client(node), key) })
		}
		u.calm.RUnlock()
		pause := time.Duration(rnd.IntN(40)) * time.Millisecond
		if u.slow.Load() {
			pause *= 10
		}
		time.Sleep(pause)
	}
}

// slowClients reduces the load until the returned function is called. It is for phases in which no
// node stops or starts: at full speed, clients would write most of their objects then, and every
// later check would have to read them all.
func (u *upgrade) slowClients() (restore func()) {
	u.slow.Store(true)
	return func() { u.slow.Store(false) }
}

// upload stores an object of one part, large enough to be cut into chunks.
func (u *upgrade) upload(rnd *rand.Rand, key string) bool {
	body := text(key, 70_000+rnd.IntN(200_000))
	var id string
	ok := u.try(rnd, "initiate "+key, func(ctx context.Context, node int) (err error) {
		id, err = u.Client(node).Initiate(ctx, bucket, key)
		return err
	}) && u.try(rnd, "part of "+key, func(ctx context.Context, node int) error {
		_, err := u.Client(node).PutPart(ctx, bucket, key, id, 0, bytes.NewReader(body), int64(len(body)))
		return err
	}) && u.try(rnd, "complete "+key, func(ctx context.Context, node int) error {
		return u.Client(node).Complete(ctx, bucket, key, id, []qsclient.Part{{Number: 0}})
	})
	if ok {
		u.note(key, objectOf(body))
	}
	return ok
}

func (u *upgrade) put(rnd *rand.Rand, key string, version int) bool {
	body := text(fmt.Sprint(key, ", version ", version), 1+rnd.IntN(100_000))
	byS3 := u.old.knows >= s3Since && rnd.IntN(2) == 0
	ok := u.try(rnd, "put "+key, func(ctx context.Context, node int) error {
		if byS3 {
			return u.putByS3(ctx, node, key, string(body))
		}
		return u.Client(node).PutObject(ctx, bucket, key, bytes.NewReader(body), int64(len(body)))
	})
	if ok {
		u.note(key, objectOf(body))
	}
	return ok
}

// putByS3 stores an object with all that came with S3.
func (u *upgrade) putByS3(ctx context.Context, node int, key, body string) error {
	a, err := u.sendS3(ctx, node, http.MethodPut, "/"+bucket+"/"+key, http.Header{
		"X-Amz-Server-Side-Encryption": {"AES256"}, "X-Amz-Tagging": {"colour=green"}, "X-Amz-Checksum-Crc32": {crc32Of(body)},
	}, body)
	if err == nil && a.Status != http.StatusOK {
		err = fmt.Errorf("%d: %s", a.Status, a.Body)
	}
	return err
}

func (u *upgrade) remove(rnd *rand.Rand, key string) bool {
	ok := u.try(rnd, "delete "+key, func(ctx context.Context, node int) error { return u.Client(node).DeleteObject(ctx, bucket, key) })
	if ok {
		u.note(key, object{Gone: true})
	}
	return ok
}

// progress waits until clients have done so many operations more.
func (u *upgrade) progress(n int64) {
	u.T.Helper()
	target := u.done.Load() + n
	u.Await("clients get on", func() error {
		if !u.T.Failed() && u.done.Load() < target {
			return fmt.Errorf("%d of %d operations", u.done.Load(), target)
		}
		return nil
	})
	if u.T.Failed() {
		u.T.Fatal(u.Describe())
	}
}

// checkAll reads everything back, each object through another node, while clients
// change nothing.
func (u *upgrade) checkAll(rnd *rand.Rand) {
	u.T.Helper()
	u.calm.Lock()
	defer u.calm.Unlock()
	objects := u.all()
	for key, o := range objects {
		u.try(rnd, "check "+key, func(ctx context.Context, node int) error { return o.check(ctx, u.Client(node), key) })
	}
	if u.T.Failed() {
		u.T.Fatal(u.Describe())
	}
}

// give stops a node as the manual says, and starts it with another program, which may be
// killed while it starts.
func (u *upgrade) give(rnd *rand.Rand, node int, partd string) {
	u.T.Helper()
	restore := u.slowClients() // slots move slowly while clients are busy
	u.healthy(node%u.Count() + 1)
	for old := range u.waiting {
		u.healthy(old) // the releases refuse writes until gossip tells them that a node is back
	}
	restore()
	u.Must(u.Stop(node))
	u.progress(10)
	if u.far {
		u.shortenLogs(node)
	}
	u.Use(node, partd)
	u.Must(u.Start(node))
	if rnd.IntN(3) == 0 {
		time.Sleep(time.Duration(rnd.IntN(1000)) * time.Millisecond) // any moment of its start
		u.T.Logf("node %d is killed while it starts", node)
		u.Must(u.Kill(node))
		u.Must(u.Start(node))
	}
	u.AwaitReady()
	if u.far && u.said(node, "Installed remote snapshot") == 0 {
		u.T.Errorf("no snapshot brought node %d up", node)
	}
	u.far = false
}

// shortenLogs waits until the others have no entries any more that a node needs which
// was just stopped.
func (u *upgrade) shortenLogs(without int) {
	u.T.Helper()
	u.progress(200)
	before := map[int]int{}
	for i := 1; i <= u.Count(); i++ {
		before[i] = u.said(i, "compacting logs")
	}
	u.Await("shorter logs", func() error {
		for i, n := range before {
			if i != without && u.said(i, "compacting logs") == n {
				return fmt.Errorf("node %d keeps its log", i)
			}
		}
		return nil
	})
}

// said counts a message in the log of a node.
func (u *upgrade) said(node int, message string) int {
	u.T.Helper()
	return strings.Count(u.log(node), message)
}

// under runs clients while f does its part, and checks everything at the end.
func (u *upgrade) under(rnd *rand.Rand, f func()) {
	ctx, cancel := context.WithCancel(u.T.Context())
	var clients sync.WaitGroup
	defer func() {
		cancel()
		clients.Wait()
	}()
	for i := range 3 {
		own := rand.New(rand.NewPCG(rnd.Uint64(), 0))
		clients.Go(func() { u.run(ctx, own, fmt.Sprint("client-", i)) })
	}
	u.progress(20)
	f()
	u.rises(metadata.Known)
	u.progress(20)
	cancel()
	clients.Wait()
	u.checkAll(rnd)
	u.T.Logf("%d operations, %d of them at a second node, %d objects", u.done.Load(), u.retried.Load(), len(u.all()))
}

// Nodes of a release that get today's program one after the other, under load and as
// the manual says, lose nothing that was acknowledged and fail no operation of a
// client that tries a second node; all of today's features may be tried meanwhile. The
// version of the cluster rises when the last one is upgraded, and not before.
func TestRollingUpgradeFailsNobody(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for _, r := range releases(t) {
		if r.Version >= int(oldestPeer) {
			upgradeFrom(t, r)
		}
	}
}

func upgradeFrom(t *testing.T, r released.Release) {
	t.Run(r.String()+", leader first, one taken back", func(t *testing.T) {
		if !r.Newest {
			testtier.Soak(t)
		}
		testtier.Slow(t)
		t.Parallel()
		u, rnd := startUpgrade(t, programsOf(t, r), 6), testrand.New(t)
		u.under(rnd, func() {
			back := false
			for len(u.waiting) > 0 {
				next := u.leader()
				if !u.waiting[next] {
					next = u.follower(rnd)
				}
				u.step(rnd, next)
				if len(u.waiting) == 3 && !back {
					back, u.far = true, true // an upgraded leader sends it the snapshot
					u.giveBack(rnd, next)
				}
			}
			node := 1 + rnd.IntN(u.Count())
			if u.raisesVersion() {
				u.refuses(node)
			} else { // without a new format, a downgrade needs no hold
				u.giveBack(rnd, node)
				u.step(rnd, node)
			}
		})
	})
	t.Run(r.String()+", leader last, and taken back", func(t *testing.T) {
		if !r.Newest {
			testtier.Soak(t)
		}
		t.Parallel()
		u, rnd := startUpgrade(t, programsOf(t, r), 3), testrand.New(t)
		u.under(rnd, func() {
			node := 0
			u.far = true // a leader of the release sends it the snapshot
			for len(u.waiting) > 1 {
				node = u.follower(rnd)
				u.step(rnd, node)
			}
			u.lastAndBack(rnd, node)
		})
	})
}

// lastAndBack upgrades the last node that waits, and takes it back, for which an upgraded
// one has the cluster hold its version.
func (u *upgrade) lastAndBack(rnd *rand.Rand, upgraded int) {
	u.T.Helper()
	u.operate(upgraded, "upgrade", "--hold")
	last := u.follower(rnd)
	u.step(rnd, last)
	u.giveBack(rnd, last)
	u.step(rnd, last)
	u.operate(upgraded, "upgrade", "--release")
}

// startUpgrade starts nodes of a release: six, of which one can be spared, or three.
func startUpgrade(t *testing.T, old programs, nodes int) *upgrade {
	t.Helper()
	scheme := "3+2"
	if nodes == 3 {
		scheme = "1+2"
	}
	// Who was away for a moment is brought up by a snapshot.
	c := start(t, testprocess.Config{Partd: old.partd, Dir: t.TempDir(), Nodes: nodes, Env: []string{
		"PARTSTORE_SCHEME=" + scheme, "PARTSTORE_HEAL_INTERVAL=1s", "PARTSTORE_REGISTRY_SNAPSHOT_ENTRIES=24", "PARTSTORE_LOG_LEVEL=debug",
	}})
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	u := &upgrade{cluster: c, ledger: &ledger{Objects: map[string]object{}}, old: old, waiting: map[int]bool{}}
	for i := 1; i <= c.Count(); i++ {
		u.waiting[i] = true
	}
	if old.knows > metadata.Version1 { // the first release has no other, and does not say so
		u.rises(old.knows)
	}
	return u
}

// step upgrades one of the nodes that wait for it, tries everything, and looks at all
// that was stored.
func (u *upgrade) step(rnd *rand.Rand, node int) {
	u.T.Helper()
	u.T.Logf("node %d is upgraded while node %d leads; %d wait", node, u.leader(), len(u.waiting))
	u.give(rnd, node, today.partd)
	delete(u.waiting, node)
	u.tryFeatures(node)
	if len(u.waiting) > 0 {
		u.keepsVersion(node)
	}
	u.checkAll(rnd)
}

// giveBack has an upgraded node run the release again.
func (u *upgrade) giveBack(rnd *rand.Rand, node int) {
	u.T.Helper()
	u.T.Logf("node %d is taken back", node)
	u.give(rnd, node, u.old.partd)
	u.waiting[node] = true
	u.tryFeatures(node)
}

// follower chooses one of the nodes that wait, the leader only if there is no other.
func (u *upgrade) follower(rnd *rand.Rand) int {
	u.T.Helper()
	leader := u.leader()
	for _, i := range rnd.Perm(u.Count()) {
		if u.waiting[i+1] && (i+1 != leader || len(u.waiting) == 1) {
			return i + 1
		}
	}
	panic("no node left")
}
