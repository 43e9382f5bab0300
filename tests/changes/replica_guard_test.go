package changes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

var (
	previewResume reviewCommand = (*admin.Client).PreviewResume
	copyBack      reviewCommand = (*admin.Client).CopyBack
)

// replicated is a bucket with a replica, each at a site of its own.
func replicated(t *testing.T, versioned bool, elements ...string) (bucketClient, *destination) {
	t.Parallel()
	s := startSite(t, 1, func(c *node.Config) { c.ReplicationScanInterval = time.Hour })
	other := startSite(t, 1)
	source, d := s.newSource("photos"), s.addReplica("photos", other)
	d.site = other
	if versioned {
		source.ok("PUT", "", "versioning", versioningOn)
	}
	source.replicate(ruleTo("photos", elements...))
	return source, d
}

func TestARolledBackSourceDoesNotHarmItsReplica(t *testing.T) {
	testtier.Gate(t)
	source, d := replicated(t, true, markersOn, deletesOn)
	s := source.site
	source.ok("PUT", "old", "", "old")
	source.awaitIdle()
	snapshot := s.snapshot()
	source.ok("PUT", "old", "", "lost", "X-Amz-Tagging", "a=b")
	source.putParts("parts", []int{5 << 20, 10}, "X-Amz-Checksum-Algorithm", "SHA256", "X-Amz-Server-Side-Encryption", "AES256")
	source.ok("PUT", "a//b/../hidden", "", "")
	source.ok("DELETE", "a//b/../hidden", "", "")
	source.wantIdleAndExact("before the rollback", d)
	complete := d.mustListVersions()

	// The source makes more changes than it has lost before it meets the replica again.
	inject(outage, d)
	s.rollBack(snapshot)
	for i := range 10 {
		source.ok("PUT", fmt.Sprint("since/", i), "", "")
	}
	source.ok("PUT", "old", "", "since")
	inject(nil, d)
	source.awaitState(admin.FeedDiverged, "feed resume")
	source.ok("DELETE", "", "replication", "")
	source.replicate(ruleTo("photos", markersOn, deletesOn))
	source.awaitState(admin.FeedDiverged, "")
	s.Await("health reports it", func() error {
		status, err := s.Admin(1).Status(t.Context())
		if err == nil && status.Feeds.Diverged.Count != 1 {
			return fmt.Errorf("%+v", status.Feeds)
		}
		return err
	})
	if state, err := d.site.Admin(1).ReplicaStatus(t.Context(), "photos"); err != nil || state.Refusing.IsZero() {
		t.Errorf("the replica's status is %+v: %v", state, err)
	}

	lost := []string{"old", "parts", "a//b/../hidden", "a//b/../hidden"}
	each := func(action string, keys []string) (effects []string) {
		for _, key := range keys {
			effects = append(effects, action+" "+key)
		}
		return effects
	}
	unsent := []string{"copy old"}
	for i := range 10 {
		unsent = append(unsent, fmt.Sprint("copy since/", i))
	}
	source.wantReview(previewResume, d, true, append(each("delete", lost), unsent...)...)
	source.wantReview(copyBack, d, true, each("copy", lost)...)
	d.wantSameVersions("before the operator has decided", complete)

	source.wantReview(copyBack, d, false, each("copy", lost)...)
	source.wantReview(copyBack, d, false)
	source.wantReview(previewResume, d, true, unsent...)
	source.wantBody("old", "since")
	source.resume()
	source.wantIdleAndExact("after the resume", d)
	if n := len(d.mustListVersions()); n != len(complete)+11 {
		t.Errorf("the replica has %d versions, want %d", n, len(complete)+11)
	}
}

func TestCopyBackKeepsNewerObjects(t *testing.T) {
	testtier.Gate(t)
	source, d := replicated(t, false, deletesOn)
	for _, key := range []string{"replaced", "rewritten"} {
		source.ok("PUT", key, "", "old")
	}
	source.awaitIdle()
	snapshot := source.site.snapshot()
	for _, key := range []string{"replaced", "rewritten", "added"} {
		source.ok("PUT", key, "", "lost")
	}
	source.awaitIdle()
	source.site.rollBack(snapshot)
	source.ok("PUT", "rewritten", "", "since")
	source.awaitState(admin.FeedDiverged, "")
	source.wantReview(previewResume, d, true, "delete added", "overwrite replaced", "overwrite rewritten")
	source.wantReview(copyBack, d, false, "copy added", "overwrite replaced", "conflict rewritten")
	d.wantBody("rewritten", "lost")
	source.resume()
	source.wantIdleAndExact("after the resume", d)
	d.wantBody("replaced", "lost")
	d.wantBody("rewritten", "since")
}

func TestCopyBackNeedsReadPermission(t *testing.T) {
	testtier.Gate(t)
	source, d := replicated(t, true)
	kept := source.ok("PUT", "secret", "", "secret")
	source.awaitIdle()
	source.ok("DELETE", "secret", versionOf(kept), "")
	key, err := d.site.Admin(1).AddKey(t.Context(), admin.KeyRequest{User: "usr-root",
		Scope: `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Resource": "*", "Action": ["s3:ListBucket", "s3:ReplicateObject"]}]}`})
	d.site.Must(err)
	_, err = source.site.Admin(1).UpdateTarget(t.Context(), admin.TargetRequest{Name: d.name, AccessKeyID: &key.ID, Secret: &key.Secret})
	source.site.Must(err)
	source.site.Await("the new key is refused", func() error {
		if effects, err := source.review(copyBack, d, true); err == nil || !strings.Contains(err.Error(), "s3:GetObjectVersion") {
			return fmt.Errorf("%q, %w", effects, err)
		}
		return nil
	})
}

func TestFailingBackCopiesOnlyTheDifference(t *testing.T) {
	testtier.Gate(t)
	source, d := replicated(t, true, markersOn, deletesOn)
	first, second, ctx := source.site, d.site, t.Context()
	for i := range 20 {
		source.ok("PUT", fmt.Sprint("shared/", i), "", "x")
	}
	source.awaitIdle()
	if state, err := second.Admin(1).ReplicaStatus(ctx, "photos"); err != nil || state.Complete.IsZero() || time.Since(state.LastHeard) > time.Hour {
		t.Errorf("the replica's status is %+v: %v", state, err)
	}
	second.Must(second.Admin(1).PromoteReplica(ctx, "photos"))
	source.awaitState(admin.FeedFailing, "promoted")
	source.ok("PUT", "never sent", "", "x")
	source.ok("PUT", "drill", "", "older")
	time.Sleep(2 * time.Millisecond) // two sites order their writes only by the clock, in milliseconds
	d.ok("PUT", "drill", "", "x")

	if err := reuseAsReplica(ctx, first.Admin(1), "photos"); err == nil || !strings.Contains(err.Error(), "replication rule") {
		t.Errorf("a bucket that replicates became a replica: %v", err)
	}
	source.ok("DELETE", "", "replication", "")
	first.Must(reuseAsReplica(ctx, first.Admin(1), "photos"))
	back := second.addDestination("back", first.s3URL(1), "photos", false)
	var puts atomic.Int64
	inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.URL.Query().Get("partstore-replica") == "put" {
			puts.Add(1)
		}
		store.ServeHTTP(w, r)
	}, back)
	d.replicate(ruleTo("back", markersOn, deletesOn))
	d.awaitState(admin.FeedDiverged, "")
	d.wantReview(previewResume, back, true, "copy drill", "delete drill", "delete never sent")
	d.wantReview(copyBack, back, false, "copy drill", "copy never sent")
	d.wantBody("drill", "x")
	d.resume()
	d.wantIdleAndExact("after failing back", back)
	if puts.Load() != 1 || len(back.mustListVersions()) != 23 {
		t.Errorf("%d versions were sent, and the first site has %d; want 1 and 23", puts.Load(), len(back.mustListVersions()))
	}
}

// A restore moves the change numbers ahead of the clock, so the two sites' versions do not sort by time.
func TestFailingBackAfterARestoreReportsWritesOutOfOrder(t *testing.T) {
	testtier.Gate(t)
	source, d := replicated(t, true, markersOn, deletesOn)
	first, second, ctx := source.site, d.site, t.Context()
	source.ok("PUT", "shared", "", "x")
	source.awaitIdle()
	second.Must(second.Admin(1).PromoteReplica(ctx, "photos"))
	var backup bytes.Buffer
	second.Must(second.Admin(1).RegistryBackup(ctx, &backup))
	second.whileStopped(func() {
		report, err := metadata.VerifyBackup(bytes.NewReader(backup.Bytes()), func(int) {})
		second.Must(err)
		dir, err := datadir.Open(second.Dir(1), "")
		second.Must(err)
		_, err = dir.Restore(report.BackupInfo, &backup, metadata.Credentials{}, func(int) {})
		second.Must(errors.Join(err, dir.Close()))
	})
	source.ok("PUT", "in order", "", "older")
	d.ok("PUT", "out of order", "", "older")
	time.Sleep(2 * time.Millisecond) // version times are in milliseconds
	d.ok("PUT", "in order", "", "newer")
	newer := source.ok("PUT", "out of order", "", "newer")

	source.ok("DELETE", "", "replication", "")
	first.Must(reuseAsReplica(ctx, first.Admin(1), "photos"))
	back := second.addDestination("back", first.s3URL(1), "photos", false)
	d.replicate(ruleTo("back", markersOn, deletesOn))
	d.awaitState(admin.FeedDiverged, "")
	for _, dryRun := range []bool{true, false} {
		d.wantReview(copyBack, back, dryRun, "copy in order", "copy out of order", "conflict out of order")
	}
	d.wantBody("in order", "newer")
	if got := d.ok("GET", "out of order", versionOf(newer), "").Body; got != "newer" {
		t.Errorf("the conflicting version has %q", got)
	}
}

func TestCurrentVersionsAgreeWithoutDeleteReplication(t *testing.T) {
	testtier.Gate(t)
	source, d := replicated(t, true, markersOn)
	source.ok("PUT", "undeleted", "", "good")
	source.ok("PUT", "rolled back", "", "good")
	marker, bad := source.ok("DELETE", "undeleted", "", ""), source.ok("PUT", "rolled back", "", "bad")
	purged, purgedMarker := source.ok("PUT", "purged", "", "kept"), source.ok("DELETE", "purged", "", "")
	source.awaitIdle()

	source.ok("DELETE", "undeleted", versionOf(marker), "")
	source.ok("DELETE", "purged", versionOf(purged), "")
	source.ok("DELETE", "purged", versionOf(purgedMarker), "")
	source.awaitIdle()
	d.wantBody("undeleted", "good")
	if d.has("purged") || d.ok("GET", "purged", versionOf(purged), "").Body != "kept" {
		t.Error("the purged key is visible again, or its version is gone")
	}

	source.ok("DELETE", "rolled back", versionOf(bad), "")
	source.awaitState(admin.FeedFailing, "still current in the replica")
	d.wantBody("rolled back", "bad")
	source.prune(d, "delete rolled back")
	source.awaitIdle()
	d.wantBody("rolled back", "good")
	d.ok("GET", "purged", versionOf(purged), "")
}

func TestAPromotedReplicaIsRestoredToAnEarlierTime(t *testing.T) {
	testtier.Gate(t)
	source, d := replicated(t, true, markersOn, deletesOn)
	source.ok("PUT", "encrypted", "", "good")
	source.ok("PUT", "deleted", "", "good")
	before := time.Now()
	source.site.Eventually("the clock has moved", func() bool { return time.Since(before) > 2*time.Millisecond })
	source.ok("PUT", "encrypted", "", "bad")
	source.ok("DELETE", "deleted", "", "")
	source.ok("PUT", "note", "", "pay")
	source.awaitIdle()
	c := d.site.Admin(1)
	d.site.Must(c.PromoteReplica(t.Context(), "photos"))
	_, err := c.BeginRestore(t.Context(), admin.RestoreRequest{Bucket: "photos", To: before, Inexact: true})
	d.site.Must(err)
	d.site.Eventually("the restore has ended", func() bool {
		r, err := c.BucketRestore(t.Context(), "photos")
		return err == nil && r.Ended()
	})
	d.wantBody("encrypted", "good")
	d.wantBody("deleted", "good")
	if d.has("note") {
		t.Error("the note is still there")
	}
}

func TestAReplicaThatLosesVersionsGetsThemAgain(t *testing.T) {
	testtier.Gate(t)
	source, d := replicated(t, true, markersOn, deletesOn)
	other := d.site
	for i := range 1100 { // more than one page
		source.ok("PUT", fmt.Sprint("old/", i), "", "")
	}
	source.awaitIdle()
	snapshot := other.snapshot()
	for round := range 2 { // the second time, the snapshot is older than a recovery too
		source.ok("PUT", fmt.Sprint("new/", round), "", "new")
		source.awaitIdle()
		other.rollBack(snapshot)
		source.wantIdleAndExact("after the replica was restored", d)
	}

	source.ok("PUT", "fragile", "", "bytes that only this object has")
	source.awaitIdle()
	if n := other.damage("bytes that only this object has"); n != 1 {
		t.Fatalf("%d objects were damaged", n)
	}
	if _, err := d.try("GET", "fragile", "", ""); err == nil {
		t.Fatal("the damaged object is readable")
	}
	source.awaitSameHistory("after an object was damaged", d)

	rebuilt := startSite(t, 1)
	rebuilt.ok("PUT", "/photos", "")
	rebuilt.Must(rebuilt.Admin(1).MakeReplica(t.Context(), "photos"))
	elsewhere := source.site.addDestination("unused", rebuilt.s3URL(1), "photos", false)
	inject(func(w http.ResponseWriter, r *http.Request, _ http.Handler) { elsewhere.store.ServeHTTP(w, r) }, d)
	source.wantIdleAndExact("after the replica was replaced at the same address", elsewhere)
}

func TestAnotherServersResponseIsAnOutage(t *testing.T) {
	testtier.Gate(t)
	source, replica := replicated(t, true, markersOn, deletesOn)
	copies := source.site.newSource("copies")
	ordinary := source.site.addPartstore("copies", startSite(t, 1))
	copies.replicate(ruleTo("copies", deletesOn))
	for i, f := range []fault{hidden, maintenance} {
		for _, b := range []bucketClient{source, copies} {
			b.ok("PUT", "deleted", "", "x")
			b.awaitIdle()
		}
		inject(f, replica, ordinary)
		for _, b := range []bucketClient{source, copies} {
			if c, err := b.consumer(); err != nil || c.State != admin.FeedFailing {
				t.Errorf("the status is %+v: %v", c, err)
			}
			b.ok("DELETE", "deleted", "", "")
			b.ok("PUT", fmt.Sprint("new", i), "", "x")
			b.awaitStatus(fmt.Sprint("new", i), "FAILED")
			b.awaitState(admin.FeedFailing, "not from an S3 store")
		}
		inject(nil, replica, ordinary)
		source.wantIdleAndExact("after the outage", replica)
		copies.wantIdleAndEqual("after the outage", ordinary)
	}
}

func TestAReplicaFollowsVersioningAndIsNotListedWhole(t *testing.T) {
	testtier.Gate(t)
	source, d := replicated(t, false, markersOn, deletesOn)
	for _, state := range []string{"Enabled", "Suspended", "Enabled"} {
		source.ok("PUT", "", "versioning", strings.Replace(versioningOn, "Enabled", state, 1))
		source.awaitIdle()
		if got := d.ok("GET", "", "versioning", "").Body; !strings.Contains(got, state) {
			t.Errorf("the replica's versioning is %s, want %s", got, state)
		}
	}
	for range 100 {
		source.ok("PUT", "busy", "", "")
	}
	source.awaitIdle()
	var listed atomic.Int64
	inject(func(w http.ResponseWriter, r *http.Request, store http.Handler) {
		if r.URL.Query().Get("partstore-replica") == "versions" {
			seen := httptest.NewRecorder()
			store.ServeHTTP(seen, r)
			listed.Add(int64(strings.Count(seen.Body.String(), "\n")))
		}
		store.ServeHTTP(w, r)
	}, d)
	source.ok("PUT", "busy", "", "last")
	source.wantIdleAndExact("after one more write", d)
	if n := listed.Load(); n == 0 || n > 5 {
		t.Errorf("one write made the replica list %d lines", n)
	}
}

func reuseAsReplica(ctx context.Context, c *admin.Client, bucket string) error {
	_, err := admin.MakeReplica.Call(ctx, c, admin.ReplicaModeRequest{Bucket: bucket, Reuse: true})
	return err
}
