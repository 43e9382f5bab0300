package console

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/partstore/partstore/internal/ports"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
)

var uploadMiB = flag.Int("upload-mib", 256, "size of the upload that survives a reload and killed nodes, in `MiB`; at least 256")

// startPartdProcesses starts six partd processes with 4+2, and returns them with the console URL of node 1.
func startPartdProcesses(b *browser) (*testprocess.Cluster, string) {
	var pool ports.Pool
	b.t.Cleanup(func() { pool.Close() })
	port, err := pool.Take()
	b.must(err)
	cluster := testprocess.Start(b.t, testprocess.Config{
		Env: []string{"PARTSTORE_SCHEME=4+2"},
		Own: func(i int) []string { return map[int][]string{1: {"PARTSTORE_CONSOLE_LISTEN=" + ports.Addr(port)}}[i] },
	})
	return cluster, fmt.Sprintf("http://%s:%d/", consoleHost, port)
}

func TestUploadSurvivesReloadAndKilledNodes(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b := startBrowser(t)
	cluster, console := startPartdProcesses(b)
	key := accessKey{cluster.AccessKeyID, cluster.SecretAccessKey}
	store := uploadTarget{b, cluster.S3(1), ""}
	store.do("PUT", "/files")
	size := int64(*uploadMiB) << 20
	file, quarter := b.randomFile("big.bin", size), int(size/uploadPartSize/4)
	stopAfter := func(n int) { b.blockParts(n+1, n+2, n+3) }

	stopAfter(quarter)
	b.signIn(console+"#/objects?bucket=files", key)
	b.pickFiles("Upload files", file)
	id, before := store.awaitParts("big.bin", quarter)
	b.reload()
	b.awaitText("1 file interrupted")
	reloaded := len(b.requests)

	// Each kill comes when the next part has been stored, while the parts after it are being sent.
	stopAfter(2 * quarter)
	b.pickFiles("Resume", file)
	store.awaitParts("big.bin", quarter+1)
	b.must(cluster.Kill(1))
	b.awaitText("Retrying")
	b.must(cluster.Start(1))
	cluster.AwaitReady()
	store.awaitParts("big.bin", 2*quarter)

	// The second node stays down. It is the leader, unless that serves the console.
	status, err := cluster.Status(1)
	b.must(err)
	victim := 2
	for i := 3; i <= cluster.Nodes(); i++ {
		if status.Leader != nil && status.Leader.Name == fmt.Sprintf("node%d", i) {
			victim = i
		}
	}
	stopAfter(3 * quarter)
	if sameID, _ := store.awaitParts("big.bin", 2*quarter+1); sameID != id {
		t.Errorf("upload %s was replaced by %s", id, sameID)
	}
	b.must(cluster.Kill(victim))
	b.blockParts()

	b.awaitText("1 file uploaded", fmt.Sprintf("%d MiB reused", len(before)*uploadPartSize>>20))
	if sent := b.partsRequested(reloaded); slices.ContainsFunc(before, func(n int) bool { return slices.Contains(sent, n) }) {
		t.Errorf("parts %v were stored before the reload, and parts %v were sent after it", before, sent)
	}
	store.expectFile("big.bin", file)
	store.awaitNoUploads()
}
