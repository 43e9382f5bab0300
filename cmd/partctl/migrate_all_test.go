package main

import (
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// twoDrives returns a source, and a node that has it as the target "old".
func twoDrives(t *testing.T) (old, n realNode) {
	start := func() realNode {
		n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(c *node.Config) { c.FeedInterval = 20 * time.Millisecond })}
		return n
	}
	old, n = start(), start()
	n.want(0, "whole store", "target add old --type s3 --access-key-id test-key --url http://"+old.cluster.Addrs(1).S3, "--secret-file", n.file(rootKey.Secret))
	return old, n
}

func TestMigrateAllCopiesSettings(t *testing.T) {
	old, n := twoDrives(t)
	n.must("target test old")
	n.want(1, "cannot change", "target update old --bucket site")
	n.want(1, "lists no buckets", "migrate finish --all")
	for _, line := range []string{"start --all --bucket site", "start --all --dry-run --wait 1s", "finish --all --skip-check", "catch-up --all --delete", "status --from old", "status --all --from="} {
		n.want(2, "usage", "migrate "+line)
	}
	settings := map[string]string{
		"tagging":    `<Tagging><TagSet><Tag><Key>team</Key><Value>web</Value></Tag></TagSet></Tagging>`,
		"cors":       `<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>`,
		"lifecycle":  `<LifecycleConfiguration><Rule><Status>Enabled</Status><Prefix>tmp/</Prefix><Expiration><Days>7</Days></Expiration></Rule></LifecycleConfiguration>`,
		"encryption": `<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>`,
	}
	old.must("bucket create site --download")
	for name, document := range settings {
		old.wantS3(200, rootKey, "PUT /site?"+name, document)
	}
	old.wantS3(200, rootKey, "PUT /site/index", "hello")
	old.must("bucket create vault --object-lock")
	old.wantS3(200, rootKey, "PUT /vault/deed", "mine")
	old.wantS3(200, rootKey, "PUT /vault/deed?legal-hold", "<LegalHold><Status>ON</Status></LegalHold>")
	old.must("bucket create taken --download")
	n.must("bucket create taken")
	n.wantS3(200, rootKey, "PUT /taken/private", "secret")
	old.must("bucket create denying")
	old.wantS3(204, rootKey, "PUT /denying?policy", policyOf(`{"Effect":"Deny","Principal":{"AWS":"usr-1"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::denying/*"}`))

	n.want(3, "site: would copy all object versions, bucket policy, lifecycle rules, bucket tags, default encryption, CORS rules taken: cannot move", "migrate start --all --dry-run")
	n.want(0, "versioning, object lock", "migrate start --from old --bucket vault --dry-run")
	n.wantS3(404, rootKey, "HEAD /site", "")
	n.want(3, "2 copied, 2 not started", "migrate start --all --wait 2m")
	for name := range settings {
		n.wantS3(200, rootKey, "GET /site?"+name, "")
	}
	n.wantS3(200, admin.NewKey{}, "GET /site/index", "")
	n.wantS3(403, admin.NewKey{}, "GET /taken/private", "")
	n.wantS3(200, rootKey, "GET /vault/deed?legal-hold", "")
	n.want(3, "2 finished, 2 not started", "migrate finish --all")
	n.must("bucket verify site --target old --bytes")

	n.wantS3(204, rootKey, "DELETE /taken/private", "")
	n.wantS3(204, rootKey, "DELETE /site?policy", "")
	n.want(3, "the Deny in statement 1 cannot be copied", "migrate start --all")
	n.wantS3(404, rootKey, "GET /site?policy", "")
	n.want(0, "Settings not copied: bucket policy", "migrate start --from old --bucket denying --skip-settings")
	n.want(0, "2 copied, 2 finished", "migrate status --all --wait 2m")
	n.want(0, `"finished": true`, "migrate finish --all -o json")
}

func TestFinishAllOverlooksNoBucket(t *testing.T) {
	old, n := twoDrives(t)
	old.must("bucket create first")
	old.wantS3(200, rootKey, "PUT /first/a", strings.Repeat("a", 10))
	n.must("migrate start --all --wait 2m")
	n.must("migrate pause --all")
	old.wantS3(200, rootKey, "PUT /first/b", "b")
	n.want(3, "missing: b", "migrate finish --all")
	n.want(0, "1 paused", "migrate catch-up --all")
	n.must("migrate start --all --wait 2m")

	old.must("bucket create later")
	n.want(3, "later: not started", "migrate status --all")
	n.want(3, "Keep the source", "migrate finish --all")
	n.wantS3(204, rootKey, "DELETE /first/b", "") // this does not make it a late write
	n.must("migrate start --all --wait 2m")
	n.want(0, "found no difference", "migrate finish --all")

	old.wantS3(200, rootKey, "PUT /first/c", "c")
	n.want(3, "c was written at the source after", "migrate finish --all")
	old.wantS3(204, rootKey, "DELETE /first/c", "")
	n.must("target update old --url http://" + n.cluster.Addrs(1).S3)
	n.want(3, "The source may have more buckets", "migrate status --all")
	n.must("target update old --url http://" + old.cluster.Addrs(1).S3)

	old.must("bucket create skipped")
	n.must("migrate start --all --wait 2m")
	n.must("migrate cancel --bucket skipped --yes")
	n.want(3, "1 canceled, 2 finished", "migrate finish --all")
}

func TestFinishNoticesChangedSettings(t *testing.T) {
	old, n := twoDrives(t)
	old.must("bucket create site --download")
	old.must("bucket create vault --object-lock")
	old.must("bucket create suspended")
	old.wantS3(200, rootKey, "PUT /suspended?versioning", "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>")
	if status, out, _ := n.run("migrate start --all --wait 2m"); status != 0 || strings.Contains(out, "not copied") {
		t.Fatalf("exit status %d: %s", status, out)
	}
	old.wantS3(204, rootKey, "DELETE /site?policy", "")
	old.wantS3(200, rootKey, "PUT /suspended?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	old.wantS3(200, rootKey, "PUT /vault?object-lock", `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>
		<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>`)
	for _, name := range []string{"bucket policy", "versioning", "default retention"} {
		n.want(3, "after the start: "+name+";", "migrate finish --all")
	}
	n.wantS3(204, rootKey, "DELETE /site?policy", "")
	n.want(3, "2 copied, 1 finished", "migrate finish --all")
	n.want(0, "checked only for later writes", "migrate finish --all --keep-settings")
}

func TestAWholeStoreIsNoReplicationTarget(t *testing.T) {
	old, n := twoDrives(t)
	old.must("bucket create site --object-lock")
	n.must("bucket create site --object-lock")
	n.must("target add one --type s3 --bucket site --access-key-id test-key --url http://"+old.cluster.Addrs(1).S3, "--secret-file", n.file(rootKey.Secret))
	n.want(1, "has no bucket", "apply -f", n.file("buckets: {site: {replication: old}}"))
	n.want(1, "needs a bucket", "apply -f", n.file("targets: {all: {type: s3, url: 'http://"+old.cluster.Addrs(1).S3+"', access_key_id: id, secret_file: "+n.file(rootKey.Secret)+"}}"))
	n.wantS3(404, rootKey, "GET /site?replication", "")
	for target, status := range map[string]int{"old": 400, "one": 200} {
		n.wantS3(status, rootKey, "PUT /site?replication", `<ReplicationConfiguration><Rule><Status>Enabled</Status><Prefix/>
			<Destination><Bucket>arn:aws:s3:::`+target+`</Bucket></Destination></Rule></ReplicationConfiguration>`)
	}
}
