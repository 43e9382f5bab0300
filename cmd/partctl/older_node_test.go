package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/node/admin"
)

// A node that cannot inspect versions must not report the current one in place of another.
func TestOlderNodeInspectsNoOtherVersion(t *testing.T) {
	ignoring := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"bucket":"photos","key":"k","state":"whole"}`)
	}))
	defer ignoring.Close()
	for _, address := range [][]string{nil, {"--admin", ignoring.URL}} {
		args := append(strings.Fields("object inspect photos k --version-id null"), address...)
		if status, stdout, stderr := partctl(t, newFakeCluster(), args...); status == 0 || !strings.Contains(stderr, "upgrade it first") {
			t.Errorf("partctl %v = %d: %s%s", args, status, stdout, stderr)
		}
	}
}

// A node without the newer routes must not create a key or user with fewer limits than requested.
func TestOlderNodeCreatesNothingUnrestricted(t *testing.T) {
	f := &fakeAccess{userList: []admin.User{{ID: "usr-ann", Name: "ann"}}}
	for _, line := range []string{
		"key create ann --bucket photos", "key create ann --expires 1d", "key create ann --description text",
		"user create bob --restricted", "user create bob --policy readonly", "user create bob --group staff",
	} {
		if status, _, stderr := partctl(t, f, strings.Fields(line)...); status != 1 || !strings.Contains(stderr, "upgrade the cluster") {
			t.Errorf("partctl %s = %d: %s", line, status, stderr)
		}
	}
	if len(f.keyList) != 0 || len(f.userList) != 1 {
		t.Errorf("keys %v, users %v", f.keyList, f.userList)
	}
}

func TestOlderNodeHasNoRoutesForRulesAndVersions(t *testing.T) {
	for _, line := range []string{
		"lifecycle set photos --expire-days 1", "lifecycle show photos", "bucket notification remove photos --all", "bucket replication set photos --target a",
		"bucket public set photos", "object undelete photos a", "object versions photos a", "key create --bucket photos --bucket videos",
		"upload abort --idle-for 1h --yes",
		"drive add /mnt/b", "drive remove node1:/mnt/b", "drive replace " + layout.StoreID{0xfe}.String() + " --with /mnt/b",
	} {
		if status, _, stderr := partctl(t, newFakeCluster(), strings.Fields(line)...); status != 1 || !strings.Contains(stderr, "upgrade the cluster") {
			t.Errorf("partctl %s = %d: %s", line, status, stderr)
		}
	}
}
