package main

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/transit/transittest"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

// putKMS uploads an object with a KMS key.
func (n realNode) putKMS(k admin.NewKey, target, key string) {
	n.t.Helper()
	header := []string{"x-amz-server-side-encryption", "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id", key}
	if _, err := n.cluster.S3(1).As(k.ID, k.Secret).OK(n.t.Context(), http.MethodPut, target, "data", header...); err != nil {
		n.t.Fatal(err)
	}
}

// await runs a command until its output does, or does not, have a text.
func (n realNode) await(has bool, text, line string) {
	n.t.Helper()
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		_, stdout, stderr := n.run(line)
		if stdout != "" && strings.Contains(stdout, text) == has {
			return
		}
		if time.Now().After(deadline) {
			n.t.Fatalf("partctl %s: want %q to be present: %v\n%s%s", line, text, has, stdout, stderr)
		}
	}
}

func (n realNode) restart() {
	n.t.Helper()
	if err := n.cluster.Stop(1); err != nil {
		n.t.Fatal(err)
	}
	if err := n.cluster.Start(1); err != nil {
		n.t.Fatal(err)
	}
	n.cluster.WaitReady()
}

func testKMSKeys(n realNode) {
	n.must("user create kms-user")
	n.must("bucket create kms --owner kms-user")
	user := n.newKey("key create kms-user")
	n.want(0, "users root only encryption current versions 1", "kms create team/a")
	n.want(1, `"code":"kms_key_exists"`, "kms create team/a -o json")
	n.must("kms grant team/a --user kms-user")
	n.putKMS(user, "/kms/a", "team/a")

	for _, step := range []struct {
		line, shows string
		status      int
	}{
		{"grant team/a --user kms-user --user kms-user", "users usr-", 200},
		{"revoke team/a --user kms-user", "root only", 403},
		{"grant team/a --all-users", "users all-users", 200},
		{"revoke team/a --user kms-user", "all users may still use", 200},
		{"revoke team/a --public", "users all-users", 200},
		{"grant team/a --public", "users public", 200},
		{"grant team/a --all-users", "users public", 200},
		{"rotate team/a", "versions 2", 200},
		{"disable team/a", "state disabled", 400},
		{"enable team/a", "state enabled", 200},
		{"revoke team/a --all-users", "root only", 403},
	} {
		n.want(0, step.shows, "kms "+step.line)
		if got := n.s3(user, "GET /kms/a", ""); got != step.status {
			n.t.Errorf("after %s: status %d, want %d", step.line, got, step.status)
		}
	}
	n.want(0, "team/a enabled current 2", "kms list")
	n.want(1, "vault_address is not set", "kms create b --transit k")
	n.want(1, "a KMS key name must", "kms create alias/b")
	n.want(1, "user not found", "kms create b --user usr-nobody")
	n.want(1, `"code":"kms_key_not_found"`, "kms rotate b -o json")
	n.want(2, "--transit is empty", "kms create b --transit", "")
	n.want(2, "either --all-users or --public", "kms create b --all-users --public")
	n.want(2, "either --transit or --local", "kms rotate team/a --local --transit k")
	n.want(2, "add --user", "kms grant team/a")

	const lose = " --yes --override allow-data-loss"
	n.want(1, `a version of "a" in bucket "kms"`, "kms delete team/a --yes")
	n.want(0, "Nothing was done", "kms delete team/a --override allow-data-loss")
	n.must("bucket create kms-locked --object-lock")
	n.putKMS(rootKey, "/kms-locked/a", "team/a")
	hold := func(status string) {
		n.wantS3(200, rootKey, "PUT /kms-locked/a?legal-hold", "<LegalHold><Status>"+status+"</Status></LegalHold>")
	}
	hold("ON")
	n.want(1, `"code":"kms_key_locked"`, "kms delete team/a -o json"+lose)
	hold("OFF")
	n.want(0, "Deleted KMS key team/a.", "kms delete team/a"+lose)

	n.must("apply", "-f", n.file("kms_keys: [aws/s3, unused]\nbuckets: {kms-default: {encryption: sse-kms}}"))
	n.want(0, "default of buckets kms-default", "kms show aws/s3")
	n.want(1, "default encryption of these buckets: kms-default", "kms delete aws/s3 --yes")
	n.want(0, "Deleted", "kms delete unused --yes")
	n.want(0, "Deleted", "kms delete aws/s3"+lose)
	n.want(0, `"keys": []`, "kms list -o json")
	for _, event := range []string{`create KMS key name="team/a"`, `disabled="true"`, "rotate KMS key", `delete KMS key name="team/a" allow_data_loss=true`} {
		n.want(0, event, "events")
	}
}

func TestKMSKeysAcrossRestarts(t *testing.T) {
	t.Parallel()
	vault := transittest.New(t)
	vault.CreateKey("one")
	vault.CreateKey("other/two")
	document, err := manifest.Parse("kms_keys: {aws/s3: {transit: one}}\nbuckets: {secret: {encryption: sse-kms}}", manifest.Attachments{})
	if err != nil {
		t.Fatal(err)
	}
	oldKey, newKey := datadir.NewSecrets().SealingKeys, datadir.NewSecrets().SealingKeys
	ring := oldKey

	// At the first start the default key cannot be created. Nothing may take its place.
	vault.SetDown(true)
	n := realNode{t, testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		cfg.Vault, cfg.Provision, cfg.SealingKeys = vault.Config(), document, ring
	})}
	n.wantS3(400, rootKey, "PUT /secret/a", "data")
	n.want(0, `"keys": []`, "kms list -o json")
	n.await(true, admin.ReasonProvisioning, "status -o json")
	n.want(4, "sealed", "kms create moved --transit one")
	vault.SetDown(false)

	n.want(4, "permission denied", "kms create moved --transit missing")
	n.want(0, "encryption transit transit/one", "kms create moved --transit one")
	n.must("bucket create plain")
	n.putKMS(rootKey, "/plain/moved", "moved")
	n.want(0, "encryption transit transit/one versions 2", "kms rotate moved")
	n.want(0, "encryption transit other/two versions 3", "kms rotate moved --transit other/two")
	n.want(0, "encryption current versions 4", "kms rotate moved --local")
	n.await(true, "transit/one", "kms list")
	n.wantS3(200, rootKey, "PUT /secret/a", "data")

	// The node starts without the key service, and without the key-encryption key of "moved".
	vault.SetDown(true)
	ring = newKey
	n.restart()
	n.wantS3(503, rootKey, "GET /secret/a", "")
	n.wantS3(200, rootKey, "PUT /plain/b", "data")
	n.await(true, admin.ReasonKMSUnavailable, "status -o json")
	n.want(3, `key "aws/s3": Vault is sealed`, "health")
	n.want(0, "state unavailable cause Vault is sealed", "kms show aws/s3")
	n.want(3, "1 KMS keys need a key-encryption key", "key re-encrypt")
	n.must("kms disable aws/s3")
	n.await(false, admin.ReasonKMSUnavailable, "status -o json")

	ring = newKey + "," + oldKey
	n.restart()
	n.want(0, "encryption stale", "kms show moved")
	n.want(0, "Re-encrypted 1 KMS keys", "key re-encrypt")
	n.want(0, "encryption current", "kms show moved")
	n.wantS3(200, rootKey, "GET /plain/moved", "")
	n.want(0, "state disabled", "kms show aws/s3")
}
