package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node/admin"
)

func TestMissingKMSGrants(t *testing.T) {
	t.Parallel()
	cluster := testcluster.Start(t, 1, layout.Scheme{})
	for name, test := range map[string]func(realNode){
		"provisioning": testProvisionedGrants, "access keys": testGrantsOfAccessKeys, "public": testPublicGrants,
	} {
		t.Run(name, func(t *testing.T) { test(realNode{t, cluster}) })
	}
}

func (n realNode) encryptBucket(bucket, key string) {
	n.t.Helper()
	n.wantS3(200, rootKey, "PUT /"+bucket+"?encryption", "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"+
		"<SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>"+key+"</KMSMasterKeyID></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>")
}

func (n realNode) wantNoMissingGrant(line string, more ...string) {
	n.t.Helper()
	if status, stdout, stderr := n.run(line, more...); status != 0 || strings.Contains(stdout+stderr, "may not use") {
		n.t.Errorf("partctl %s: status %d\n%s%s", line, status, stdout, stderr)
	}
}

func testProvisionedGrants(n realNode) {
	web := admin.NewKey{Key: admin.Key{ID: "web"}, Secret: "a-long-enough-secret"}
	keys := fmt.Sprintf("keys: {web: {bucket: invoices, secret_file: %q}}\n", n.file(web.Secret))
	document := keys + "buckets: {invoices: {encryption: {kms_key: billing}}}\n"
	for _, line := range []string{"apply --dry-run -f", "apply -f"} {
		n.want(0, `add users: ["usr-root"]`, line, n.file(document+"kms_keys: [billing]"))
	}
	n.wantS3(400, web, "PUT /invoices/a", "data")
	n.want(0, "partctl kms grant billing --user usr-root", "apply -f", n.file(keys))
	n.wantNoMissingGrant("apply -f", n.file("buckets: [unrelated]"))

	n.wantNoMissingGrant("apply -f", n.file(document+`kms_keys: {billing: {users: ["usr-root"]}}`))
	n.wantS3(200, web, "PUT /invoices/a", "data")
	n.want(0, `access key "web" may not use`, "apply --dry-run -f", n.file("kms_keys: {billing: {users: []}}"))
	n.want(0, "set access: public", "apply --dry-run -f", n.file("kms_keys: [billing]\nbuckets: {invoices: {public_read: true}}"))
	n.want(0, "partctl kms create aws/s3 --public", "apply --dry-run -f", n.file("buckets: {site: {public_read: true, encryption: sse-kms}}"))
}

func testGrantsOfAccessKeys(n realNode) {
	const fix = "kms grant later --user usr-root"
	n.must("kms create later")
	n.must("bucket create later")
	key := n.newKey("key create --bucket later")
	n.encryptBucket("later", "later")
	n.await(true, fix, "health")
	n.wantNoMissingGrant("key create usr-root --bucket elsewhere")
	n.must("key disable " + key.ID)
	n.wantNoMissingGrant("kms show later")

	n.want(0, fix, "key create --bucket later --read-only")
	n.want(0, fix, "key create usr-root --scope", n.file(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::lat*"}]}`))
	n.wantNoMissingGrant(fix)
	n.await(false, fix, "health")
	n.want(0, fix, "kms revoke later --user usr-root")
}

func testPublicGrants(n realNode) {
	const fix = "kms grant open --public"
	n.must("kms create open --all-users")
	n.must("bucket create open")
	n.encryptBucket("open", "open")
	allow := func(action, resource, condition string) {
		n.wantS3(204, rootKey, "PUT /open?policy", fmt.Sprintf(
			`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":%q,"Resource":"arn:aws:s3:::%s"%s}]}`, action, resource, condition))
	}
	allow("s3:GetObject", "open/*", `,"Condition":{"StringLike":{"aws:Referer":"https://example.com/*"}}`)
	n.await(true, fix, "health")
	allow("s3:GetObject", "open/*", `,"Condition":{"StringEquals":{"aws:userid":"usr-root"}}`)
	n.wantNoMissingGrant("kms show open")
	allow("s3:ListBucket", "open", "")
	n.wantNoMissingGrant("kms show open")

	n.want(0, fix, "bucket website open")
	n.must("bucket public remove open --block")
	n.wantNoMissingGrant("kms show open")
	n.want(0, fix, "bucket public set open --prefix a/ --unblock --yes")
	n.wantNoMissingGrant(fix)
}
