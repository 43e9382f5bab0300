package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestQuotaCommands(t *testing.T) {
	cluster := testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.OutGrace = 4 * time.Second })
	for name, test := range map[string]func(realNode){
		"bucket": testBucketQuota, "user": testUserQuota, "mistakes": testQuotaMistakes, "monitoring": testQuotaMonitoring,
	} {
		t.Run(name, func(t *testing.T) { test(realNode{t, cluster}) })
	}
}

// wantRefusedUnread announces a body, sends none, and expects the refusal instead of 100 Continue.
func (n realNode) wantRefusedUnread(k admin.NewKey, target string, size int, message string) {
	n.t.Helper()
	addr := n.cluster.Addrs(1).S3
	r, err := http.NewRequest(http.MethodPut, "http://"+addr+target, nil)
	n.cluster.Must(err)
	signature.Signer{AccessKeyID: k.ID, Secret: k.Secret, Region: "us-east-1"}.Sign(r, "UNSIGNED-PAYLOAD", time.Now())
	conn, err := net.Dial("tcp", addr)
	n.cluster.Must(err)
	defer conn.Close()
	fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\nExpect: 100-continue\r\n", target, addr, size)
	n.cluster.Must(r.Header.Write(conn))
	fmt.Fprint(conn, "\r\n")
	resp, err := http.ReadResponse(bufio.NewReader(conn), r)
	n.cluster.Must(err)
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != 403 || !strings.Contains(string(body), "<Code>QuotaExceeded</Code>") || !strings.Contains(string(body), message) {
		n.t.Errorf("PUT %s: status %d, want 403 with %q: %s", target, resp.StatusCode, message, body)
	}
}

func testBucketQuota(n realNode) {
	n.must("bucket create small")
	n.wantS3(200, rootKey, "PUT /small/a", "12345")
	n.want(0, "bucket small 5 B 10 B 1 - 50%", "quota set --bucket small --bytes 10")
	n.want(0, "bucket small 5 B 10 B 1 2 50%", "quota set --bucket small --objects 2")
	n.wantRefusedUnread(rootKey, "/small/b", 6, "bucket quota of 10 bytes")
	n.wantS3(200, rootKey, "PUT /small/b", "1234")
	n.wantRefusedUnread(rootKey, "/small/c", 1, "bucket quota of 2 objects")
	n.wantS3(403, rootKey, "POST /small/c?uploads", "")
	n.want(0, "10 B, 2 objects (100% used)", "bucket list")
	n.want(0, "warning: usage is already above", "quota set --bucket small --bytes 1 --objects none")
	n.wantS3(200, rootKey, "PUT /small/a", "54321")
	n.wantS3(204, rootKey, "DELETE /small/b", "")
	n.want(0, "objects 1 (5 B)", "bucket show small")

	var l admin.QuotaList
	err := json.Unmarshal([]byte(n.must("-o json quota list --bucket small")), &l)
	want := admin.QuotaStatus{QuotaSubject: admin.QuotaSubject{Bucket: "small"}, Limit: admin.Quota{Bytes: 1}, UsedBytes: 5, UsedObjects: 1}
	if err != nil || !slices.Equal(l.Quotas, []admin.QuotaStatus{want}) {
		n.t.Errorf("%+v, %v; want %+v", l, err, want)
	}
	n.want(0, "Removed.", "quota remove --bucket small")
	n.wantS3(200, rootKey, "PUT /small/c", "more")
	n.want(0, `set quota bucket="small" bytes=1 objects=0`, "events")
	n.want(0, `remove quota bucket="small"`, "events")
}

func testUserQuota(n realNode) {
	n.must("user create alice")
	alice := n.newKey("key create alice")
	n.wantS3(200, alice, "PUT /first", "")
	n.wantS3(200, alice, "PUT /first/a", "12345")
	n.want(0, "5 B 8 B 1 - 62%", "quota set --user alice --bytes 8")
	n.wantS3(200, alice, "PUT /second", "")
	n.wantRefusedUnread(alice, "/second/a", 4, "user quota of 8 bytes")
	n.wantS3(200, alice, "PUT /second/a", "123")
	n.want(0, "user alice(", "quota list")
	n.want(0, "no limit is left", "quota set --user alice --bytes none")
	n.wantS3(200, alice, "PUT /second/b", "123")
}

func testQuotaMistakes(n realNode) {
	n.must("user create app --restricted")
	n.want(1, "is restricted", "quota set --user app --bytes 1")
	n.want(1, "bucket not found", "quota set --bucket absent --bytes 1")
	n.want(1, "bucket not found", "bucket show absent")
	n.want(1, "user not found", "quota remove --user usr-absent")
	n.want(1, "from 0 (no limit) to", "quota set --user usr-root --bytes 2000PiB")
	for _, flags := range []string{
		"--bytes 1", "--bucket b", "--bucket b --user u --bytes 1", "--bucket= --bytes 1", "--bucket b --bucket c --bytes 1",
		"--bucket b --bytes 0", "--bucket b --bytes 1GB", "--bucket b --objects -1",
	} {
		n.want(2, "", "quota set "+flags)
	}
}

func testQuotaMonitoring(n realNode) {
	n.must("bucket create watched")
	n.must("quota set --bucket watched --bytes 10")
	n.wantS3(200, rootKey, "PUT /watched/a", "12345678")
	n.cluster.Eventually("a warning", func() bool {
		return strings.Contains(n.must("events"), `bucket "watched" uses 80% of its quota: 8 of 10 bytes`)
	})
	resp, err := http.Get("http://" + n.cluster.Addrs(1).Admin + "/metrics")
	n.cluster.Must(err)
	defer resp.Body.Close()
	metrics, _ := io.ReadAll(resp.Body)
	for _, want := range []string{`_used_bytes{kind="bucket",name="watched"} 8`, `_limit_bytes{kind="bucket",name="watched"} 10`} {
		if !strings.Contains(string(metrics), "partstore_quota"+want+"\n") {
			n.t.Errorf("no metric has %s", want)
		}
	}
}
