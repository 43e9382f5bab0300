package changes

import (
	"crypto/md5"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/transfer/remote"
)

// addReplica is addPartstore for a bucket in replica mode.
func (s site) addReplica(name string, other site, header ...string) *destination {
	d := s.addPartstore(name, other, header...)
	s.Must(other.Admin(1).MakeReplica(s.T.Context(), name))
	return d
}

// everyVersion describes every version and delete marker as a client sees it, in listing order.
func (b bucketClient) everyVersion() (all []string, err error) {
	for page := (remote.Page{Truncated: true}); page.Truncated; {
		if page, err = b.ListVersions(b.site.T.Context(), page.NextKey, page.NextVersion); err != nil {
			return nil, err
		}
		for _, e := range page.Entries {
			line := fmt.Sprintf("%+v", e)
			if !e.DeleteMarker && e.Size > 0 {
				version := "versionId=" + url.QueryEscape(e.VersionID)
				for _, query := range []string{version, version + "&partNumber=1", version + "&tagging"} {
					r, err := b.try("GET", e.Key, query, "", "X-Amz-Checksum-Mode", "ENABLED")
					if err != nil {
						return nil, err
					}
					for _, name := range []string{"Date", "X-Amz-Request-Id", "X-Amz-Id-2", "X-Amz-Replication-Status"} {
						r.Header.Del(name)
					}
					line += fmt.Sprintf(" %x %v", md5.Sum([]byte(r.Body)), r.Header)
				}
			}
			all = append(all, line)
		}
	}
	return all, nil
}

// awaitSameHistory waits until the replica cannot be told from b, and returns the number of versions.
func (b bucketClient) awaitSameHistory(when string, replica *destination) (versions int) {
	b.site.T.Helper()
	b.site.Await("the replica is exact "+when, func() error {
		want, err := b.everyVersion()
		if err != nil {
			return err
		}
		got, err := replica.everyVersion()
		for i := 0; err == nil && i < min(len(got), len(want)); i++ {
			if got[i] != want[i] {
				return fmt.Errorf("it has %s\nnot    %s", got[i], want[i])
			}
		}
		if versions = len(want); err == nil && len(got) != len(want) {
			return fmt.Errorf("it has %d versions, not %d", len(got), len(want))
		}
		return err
	})
	return versions
}

func versionOf(r testnodes.Response) string { return "versionId=" + r.Header.Get("X-Amz-Version-Id") }

func TestReplicaIsExact(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	for from, to := range map[int]int{1: 6, 6: 1} {
		t.Run(fmt.Sprintf("from %d nodes to %d", from, to), func(t *testing.T) {
			t.Parallel()
			s, other := startSite(t, from, func(c *node.Config) { c.FeedBucketLimit = 8 << 10 }), startSite(t, to)
			t.Run("history", func(t *testing.T) { replicaKeepsHistoryAndTakesOver(t, s.in(t), other.in(t)) })
			t.Run("locks", func(t *testing.T) { replicaKeepsLocks(t, s.in(t), other.in(t)) })
			t.Run("unversioned", func(t *testing.T) { replicaOfUnversionedBucket(t, s.in(t), other.in(t)) })
		})
	}
}

func replicaKeepsHistoryAndTakesOver(t *testing.T, s, other site) {
	source, d := s.newSource("history"), s.addReplica("history", other)
	keys := []string{"plain", "sp ace+plus%41&é?#", "a//b/../c/", "plain/longer"}
	for _, key := range keys {
		source.ok("PUT", key, "", "before versioning", "Content-Type", "text/plain", "X-Amz-Meta-Note", "caf\xe9")
	}
	source.ok("PUT", "", "versioning", versioningOn)
	source.ok("PUT", "empty", "", "")
	source.putParts("parts", []int{5 << 20, 10}, "X-Amz-Checksum-Algorithm", "CRC64NVME", "X-Amz-Server-Side-Encryption", "AES256")
	source.putParts("one part", []int{10}, "X-Amz-Tagging", "a=b")
	var middle testnodes.Response
	for i := range 12 { // more than the first page of a key
		if r := source.ok("PUT", "plain", "", fmt.Sprint(i)); i == 5 {
			middle = r
		}
	}
	source.replicate(ruleTo("history", markersOn, deletesOn))
	if n := source.awaitSameHistory("after the first scan", d); n != 19 {
		t.Fatalf("%d versions were compared", n)
	}
	d.awaitStatus("parts", "REPLICA")

	inject(outage, d)
	source.ok("PUT", "plain", "tagging&"+versionOf(middle), "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>")
	source.ok("DELETE", "plain", "versionId=null", "")
	source.ok("DELETE", keys[1], "", "")
	source.ok("PUT", "", "versioning", strings.Replace(versioningOn, "Enabled", "Suspended", 1))
	source.ok("PUT", keys[2], "", "replaces the null version")
	source.ok("DELETE", keys[3], "", "")
	source.ok("PUT", "", "versioning", versioningOn)
	for i := range 100 { // overflows the feed
		source.ok("PUT", fmt.Sprint("filler/", i), "", "")
	}
	inject(refusing(http.StatusForbidden, "AccessDenied", func(r *http.Request) bool { return r.URL.Query().Get("key") == "plain" }), d)
	d.site.Await("other keys pass a rejected one", func() error { _, err := d.try("HEAD", "filler/99", "", ""); return err })
	inject(nil, d)
	source.awaitSameHistory("after an outage, an overflow and a rejected key", d)

	for _, method := range []string{"PUT", "DELETE"} {
		if r, err := d.try(method, "plain", "", ""); r.Status != http.StatusForbidden || !strings.Contains(err.Error(), "replica") {
			t.Errorf("a client's %s on the replica: %v", method, err)
		}
	}
	s.Must(other.Admin(1).PromoteReplica(t.Context(), "history"))
	d.ok("PUT", "plain", "", "after the failover")
	source.ok("PUT", "plain", "", "from the old site")
	source.awaitStatus("plain", "FAILED")
	if got := d.ok("GET", "plain", "", "").Body; got != "after the failover" {
		t.Errorf("the promoted bucket has %q", got)
	}
	source.ok("DELETE", "", "replication", "")
}

func replicaKeepsLocks(t *testing.T, s, other site) {
	locked := []string{"X-Amz-Bucket-Object-Lock-Enabled", "true"}
	source, d := s.newSource("locks", locked...), s.addReplica("locks", other, locked...)
	source.replicate(ruleTo("locks", deletesOn))
	until := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(time.RFC3339) }
	retained := func(mode string) []string {
		return []string{"X-Amz-Object-Lock-Mode", mode, "X-Amz-Object-Lock-Retain-Until-Date", until(time.Hour), "X-Amz-Object-Lock-Legal-Hold", "ON"}
	}
	source.ok("PUT", "kept", "", "kept", retained("COMPLIANCE")...)
	bypassed := versionOf(source.ok("PUT", "bypassed", "", "bypassed", retained("GOVERNANCE")...))
	source.awaitSameHistory("with locks", d)

	inject(outage, d)
	source.ok("PUT", "kept", "retention", "<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>"+until(2*time.Hour)+"</RetainUntilDate></Retention>")
	source.ok("DELETE", "kept", "", "")
	source.ok("PUT", "bypassed", "legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>")
	source.ok("DELETE", "bypassed", bypassed, "", "X-Amz-Bypass-Governance-Retention", "true")
	inject(nil, d)
	if n := source.awaitSameHistory("after the locks changed", d); n != 2 {
		t.Errorf("%d versions were compared", n)
	}

	// The replica is bound to its source, even after the rule was removed for a while.
	source.ok("DELETE", "", "replication", "")
	source.ok("PUT", "later", "", "later")
	intruder := s.newSource("intruder")
	intruder.replicate(ruleTo("locks", deletesOn))
	intruder.ok("PUT", "foreign", "", "")
	intruder.awaitStatus("foreign", "FAILED")
	intruder.ok("DELETE", "", "replication", "")
	source.replicate(ruleTo("locks", deletesOn))
	source.awaitSameHistory("after the rule was put again", d)
}

func replicaOfUnversionedBucket(t *testing.T, s, other site) {
	source, d := s.newSource("unversioned"), s.addReplica("unversioned", other)
	appendTo := func(at site, position int) {
		resp, err := at.Client(1).Do(t.Context(), qsclient.Request{
			Method: "POST", Bucket: "unversioned", Key: "log", Query: url.Values{"append": {""}, "position": {fmt.Sprint(position)}}, Body: strings.NewReader("x"), Size: 1,
		})
		s.Must(err)
		resp.Body.Close()
	}
	source.replicate(ruleTo("unversioned"))
	for i := range 3 {
		source.ok("PUT", "overwritten", "", fmt.Sprint(i))
		source.ok("PUT", fmt.Sprint("deleted/", i), "", "x")
		source.ok("PUT", "extended", "", "x", "X-Amz-Write-Offset-Bytes", fmt.Sprint(i))
		appendTo(s, i)
		source.awaitSameHistory("after an overwrite and an append", d)
	}
	source.ok("PUT", "renamed", "renameObject", "", "X-Amz-Rename-Source", "extended", "X-Amz-Client-Token", "t")
	source.ok("DELETE", "deleted/0", "", "")
	source.settle()
	if !d.has("deleted/0") {
		t.Error("a delete was replicated, but the rule does not ask for it")
	}
	source.replicate(ruleTo("unversioned", markersOn, deletesOn))
	source.awaitSameHistory("after deletes were enabled", d)
	list, err := other.Admin(1).Events(t.Context(), 1000)
	if s.Must(err); strings.Contains(fmt.Sprint(list.Events), "WriteReplica") {
		t.Errorf("replicated objects are recorded as changes of a setting: %v", list.Events)
	}

	s.Must(other.Admin(1).PromoteReplica(t.Context(), "unversioned"))
	d.ok("PUT", "renamed", "", "y", "X-Amz-Write-Offset-Bytes", "3")
	appendTo(other, 3)
	contents, err := d.contents()
	s.Must(err)
	if keys := slices.Sorted(maps.Keys(contents)); len(keys) != 6 || d.ok("GET", "renamed", "", "").Body != "xxxy" || d.ok("GET", "log", "", "").Body != "xxxx" {
		t.Errorf("the promoted bucket has %q", keys)
	}
}
