package provision

import (
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/auth/transit"
	"github.com/partstore/partstore/node/auth/transit/transittest"
)

const withKMS = `
users: [bob]
kms_keys:
  vault: {transit: one, users: [bob]}
buckets:
  files: {owner: bob, encryption: {kms_key: vault}}
`

func newKMSFixture(t *testing.T, v metadata.Version) (fixture, *transittest.Server) {
	f, vault := newFixture(t, v), transittest.New(t)
	vault.CreateKey("one")
	client, err := transit.New(vault.Config())
	f.must(err)
	t.Cleanup(client.Close)
	f.KMS = kms.New(kms.Config{Ring: f.iam.Ring, Transit: client, Now: time.Now, Logger: slog.New(slog.DiscardHandler)})
	return f, vault
}

func (f fixture) kmsKey(name string) metadata.KMSKey {
	f.Helper()
	key, err := f.registry.KMSKey(f.Context(), name, metadata.ReadCurrent)
	f.must(err)
	return *key
}

func (f fixture) wantEncryption(want sse.Mode) {
	f.Helper()
	document, err := f.registry.Setting(f.Context(), "files", metadata.SettingEncryption)
	if got := metadata.ReadEncryption(document); err != nil || got != want {
		f.Errorf("default encryption: %+v, %v; want %+v", got, err, want)
	}
}

func TestKMSKeys(t *testing.T) {
	f, vault := newKMSFixture(t, metadata.Known)
	const created = "user bob created; kms_key vault created; bucket files created; encryption files created"
	if result, err := f.Preview(t.Context(), f.plan(withKMS)); err != nil || describe(result.Items) != created || vault.Calls() != 0 {
		t.Fatalf("preview: %+v, %v, after %d calls", result, err, vault.Calls())
	}
	f.apply(withKMS, created)
	f.wantEncryption(sse.Mode{Algorithm: sse.KMS, KeyID: "vault"})
	versions := f.kmsKey("vault").Versions

	vault.SetDown(true) // an existing key needs no service
	f.apply(withKMS, "")
	f.start("revision: 2" + withKMS)
	f.apply("kms_keys: {vault: {transit: transit/one, users: [], access: public, disabled: true}}", "kms_key vault changed users,access,disabled")
	f.apply("kms_keys: {vault: {disabled: false}}", "")
	const moved = `kms_key vault conflict the key is encrypted with the transit key "transit/one", and provisioning does not move keys; to move it, run partctl kms rotate "vault" `
	f.apply("kms_keys: {vault: {transit: two}}", moved+`--transit "transit/two"`)
	f.apply(`kms_keys: {vault: {transit: ""}}`, moved+"--local")
	if k := f.kmsKey("vault"); !reflect.DeepEqual(k.Versions, versions) || k.Transit != "transit/one" || !k.Disabled || k.Access != metadata.KMSPublic {
		t.Errorf("the key is now %+v", k)
	}

	encrypt := func(how string) string { return "buckets: {files: {owner: bob, encryption: " + how + "}}" }
	f.apply(encrypt("{kms_key: alias/vault}"), "")
	f.apply(encrypt("{kms_key: typo}"), `encryption files conflict KMS key "typo" does not exist, and the bucket refuses uploads without it; see kms_keys and partctl kms list`)
	f.apply(encrypt("true"), "encryption files changed rules")
	f.wantEncryption(sse.Mode{Algorithm: sse.S3})
	f.apply(encrypt("sse-kms"), "encryption files changed rules")
	f.wantEncryption(sse.Mode{Algorithm: sse.KMS})

	if w := f.plan(strings.Replace(withKMS, ", users: [bob]", "", 1)).Warnings; len(w) != 1 || !strings.Contains(w[0], `may not use KMS key "vault"`) {
		t.Errorf("warnings: %q", w)
	}
}

func TestAKMSKeyThatCannotBeCreated(t *testing.T) {
	f, vault := newKMSFixture(t, metadata.Known)
	vault.SetDown(true)
	if _, err := f.Apply(t.Context(), f.plan(withKMS)); !errors.Is(err, admin.ErrUnavailable) {
		t.Fatalf("apply: %v", err)
	}
	written, problems, err := f.Converge(t.Context(), f.plan(withKMS))
	if !errors.Is(err, ErrKeyService) || describe(written) != "bucket files created; encryption files created" || len(problems) != 2 {
		t.Fatalf("start: %s, %q, %v", describe(written), problems, err)
	}
	f.wantEncryption(sse.Mode{Algorithm: sse.KMS, KeyID: "vault"})
	vault.SetDown(false)
	if got := f.start(withKMS); got != "kms_key vault created" || f.kmsKey("vault").Transit != "transit/one" {
		t.Errorf("retry: %s", got)
	}
}

func TestKMSKeysNeedAFinishedUpgrade(t *testing.T) {
	f, _ := newKMSFixture(t, metadata.Version8)
	written, problems, err := f.Converge(t.Context(), f.plan(withKMS))
	if err != nil || describe(written) != "user bob created" || strings.Count(strings.Join(problems, ""), "finished upgrade") != 3 {
		t.Errorf("%s, %q, %v", describe(written), problems, err)
	}
}
