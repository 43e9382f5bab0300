package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
)

func TestUndelete(t *testing.T) {
	cluster := testcluster.Start(t, 1, layout.Scheme{})
	for name, test := range map[string]func(realNode){"one key": testUndeleteKey, "several pages": testUndeletePages, "racing writes": testUndeleteRace} {
		t.Run(name, func(t *testing.T) { test(realNode{t, cluster}) })
	}
}

func testUndeleteKey(n realNode) {
	n.must("bucket create docs")
	n.wantS3(200, rootKey, "PUT /docs/plan", "first")
	n.want(1, "never enabled", "object undelete docs plan")
	n.must("bucket set docs --versioning enabled")
	n.wantS3(200, rootKey, "PUT /docs/plan", "second")
	n.wantS3(200, rootKey, "PUT /docs/plan2", "other")
	n.want(1, "is not deleted", "object undelete docs plan")
	for _, key := range []string{"plan", "plan", "plan2", "never"} {
		n.wantS3(204, rootKey, "DELETE /docs/"+key, "")
	}
	n.want(1, "has no versions", "object undelete docs pla")
	n.want(1, "only delete markers", "object undelete docs never")
	n.want(1, "bucket not found", "object undelete absent plan")
	n.want(2, "one of KEY", "object undelete docs")
	n.want(2, "--prefix is empty", "object undelete docs --prefix= --yes")
	if list := n.must("object versions docs plan"); strings.Count(list, "delete marker") != 2 || !strings.Contains(list, "null") || strings.Contains(list, "plan2") {
		n.t.Errorf("want two markers and two versions of plan:\n%s", list)
	}
	n.want(0, "Would undelete 1 object", "object undelete docs plan --dry-run")
	n.want(0, "Would undelete 2 objects in docs. Skipped 1 object with only delete markers", "object undelete docs --all")
	n.wantS3(404, rootKey, "GET /docs/plan", "")

	n.want(0, "Undeleted 1 object", "object undelete docs plan")
	n.wantGet("/docs/plan", "second")
	n.wantGet("/docs/plan?versionId=null", "first")
	n.wantS3(404, rootKey, "GET /docs/plan2", "")
	n.want(0, `undelete objects bucket="docs" key="plan" undeleted="1"`, "events")

	n.mark() // --since includes its own millisecond, so leave that of the earlier deletes
	since := n.mark()
	n.wantS3(204, rootKey, "DELETE /docs/plan", "")
	n.wantS3(204, rootKey, "DELETE /docs/plan2", "") // it was already deleted
	n.want(0, "Undeleted 1 object in docs. Skipped 1 object deleted before", "object undelete docs --prefix pl --yes --since "+since)
	n.wantS3(200, rootKey, "GET /docs/plan", "")
	n.wantS3(404, rootKey, "GET /docs/plan2", "")
}

func testUndeletePages(n realNode) {
	n.must("bucket create many --versioning")
	for _, key := range []string{"a/1", "a/2", "a/3", "b"} {
		n.wantS3(200, rootKey, "PUT /many/"+key, "data")
		n.wantS3(204, rootKey, "DELETE /many/"+key, "")
	}
	var wg sync.WaitGroup
	for range 21 { // more markers than two pages hold
		wg.Go(func() {
			for range 100 {
				n.wantS3(204, rootKey, "DELETE /many/a/2", "")
			}
		})
	}
	wg.Wait()
	var list versions
	n.cluster.Must(json.Unmarshal([]byte(n.must("object versions many a/2 --limit 9999 -o json")), &list))
	if len(list.Versions) != 2102 || list.Truncated {
		n.t.Errorf("a/2 has %d versions, want 2102", len(list.Versions))
	}
	n.want(0, "more versions", "object versions many")
	n.want(0, "Undeleted 3 objects", "object undelete many --prefix a/ --yes")
	n.wantGet("/many?versions&prefix=a/", "!<DeleteMarker>", "a/1", "a/2", "a/3")
	n.wantS3(404, rootKey, "GET /many/b", "")
}

// With versioning suspended, a write takes the ID of the delete marker, so a delete by ID would destroy it.
func testUndeleteRace(n realNode) {
	const keys = 60
	n.must("bucket create race --versioning")
	for i := range keys {
		n.wantS3(200, rootKey, fmt.Sprint("PUT /race/", i), "old")
	}
	n.must("bucket set race --versioning suspended")
	for i := range keys {
		n.wantS3(204, rootKey, fmt.Sprint("DELETE /race/", i), "")
		var wg sync.WaitGroup
		wg.Go(func() { n.run(fmt.Sprint("object undelete race ", i)) })
		time.Sleep(time.Duration(i) * 50 * time.Microsecond) // to hit different steps of the undelete
		n.wantS3(200, rootKey, fmt.Sprint("PUT /race/", i), "written")
		wg.Wait()
		n.wantGet(fmt.Sprint("/race/", i), "written")
	}
}
