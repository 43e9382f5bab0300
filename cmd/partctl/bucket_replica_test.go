package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
)

// The source is another bucket of the same node.
func TestPromoteWarnsOfMissingDefaults(t *testing.T) {
	t.Parallel()
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.FeedInterval = 20 * time.Millisecond })}
	const (
		preview    = "bucket promote copy --dry-run"
		encryption = `<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>
			</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>`
	)
	awaitWarnings := func(want int) {
		t.Helper()
		n.cluster.Await(fmt.Sprint(want, " warnings"), func() error {
			n.run("feed status") // makes the source contact the replica
			if out := n.must(preview); strings.Count(out, "Warning") != want || strings.Contains(out, "not reported its") {
				return fmt.Errorf("%s", out)
			}
			return nil
		})
	}
	n.must("bucket create source --versioning")
	n.must("bucket create copy")
	n.must("bucket replica copy")
	n.want(0, "has not reported its default retention", preview)
	n.must("target add site2 --type s3 --bucket copy --url http://"+n.cluster.Addrs(1).S3+" --access-key-id "+rootKey.ID+" --secret-file", n.file(rootKey.Secret))
	n.must("bucket replication set source --target site2")
	awaitWarnings(0)
	n.must("bucket set source --object-lock --default-retention compliance:1y --yes")
	n.wantS3(200, rootKey, "PUT /source?encryption", encryption)
	awaitWarnings(2)

	n.must("target remove site2 --force") // the replica no longer hears from its source
	n.want(0, "partctl bucket set copy --object-lock --default-retention compliance:1y", preview)
	n.want(0, `aws --endpoint-url "$AWS_ENDPOINT_URL" s3api put-bucket-encryption --bucket copy`, preview)
	for retention, warnings := range map[string]int{"governance:2y": 2, "compliance:364d": 2, "compliance:365d": 1} {
		n.must("bucket set copy --object-lock --yes --default-retention " + retention)
		awaitWarnings(warnings)
	}
	n.must("bucket set copy --default-retention none")
	n.wantS3(200, rootKey, "PUT /copy?encryption", encryption)
	awaitWarnings(1)
	if status, out, problem := n.run("bucket promote copy -o json"); status != 0 || strings.Contains(out, "Warning") || !strings.Contains(problem, "default retention compliance:1y") {
		t.Errorf("status %d:\n%s%s", status, out, problem)
	}
}
