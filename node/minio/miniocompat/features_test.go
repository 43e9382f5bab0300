package miniocompat

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/transfer/target"
)

const (
	rootKey  = "MINIO_ROOT_USER=user MINIO_ROOT_PASSWORD=hunter22 "
	oneKey   = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	otherKey = "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA="

	imageVariables = `MINIO_ACCESS_KEY_FILE=access_key MINIO_SECRET_KEY_FILE=secret_key MINIO_ROOT_USER_FILE=access_key
		MINIO_ROOT_PASSWORD_FILE=secret_key MINIO_KMS_SECRET_KEY_FILE=kms_master_key MINIO_CONFIG_ENV_FILE=config.env `
)

// start prepares the directory d, and leaves a node in it.
func start(t *testing.T, env, native string) *Server {
	t.Helper()
	s, err := translate("d", env, native)
	must(t, err)
	must(t, s.Prepare())
	leaveNode(t)
	return s
}

func leaveNode(t *testing.T) {
	t.Helper()
	must(t, datadir.Save("d", datadir.Identity{Version: metadata.Version8, Node: layout.NewNodeID(), Formed: true}))
}

// expect checks settings, given as NAME=VALUE, and that there is this warning or, for "", none.
func expect(t *testing.T, s *Server, settings, warning string) {
	t.Helper()
	for pair := range strings.FieldsSeq(settings) {
		if name, want, _ := strings.Cut(pair, "="); s.Settings[name] != want {
			t.Errorf("%s is %q, want %q", name, s.Settings[name], want)
		}
	}
	if log := strings.Join(s.Warnings, "\n"); !strings.Contains(log, warning) || warning == "" && log != "" || strings.Contains(log, "hunter22") {
		t.Errorf("warnings %q, want %q", log, warning)
	}
}

func expectRefusal(t *testing.T, env, want string) {
	t.Helper()
	if _, err := translate("d", env, ""); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter22") {
		t.Errorf("%s: %v, want %q", env, err, want)
	}
}

func TestVariablesOfFeatures(t *testing.T) {
	for _, tc := range []struct{ files, env, native, want, warning string }{
		{env: rootKey, want: "s3_acl_headers=ignore s3_max_put_size=5TiB max_upload_idle=24h default_encryption= primary_sealing_key="},
		{env: rootKey, native: "s3_acl_headers=refuse max_upload_idle=1h", want: "s3_acl_headers=refuse max_upload_idle=1h"},
		{env: rootKey + "MINIO_API_STALE_UPLOADS_EXPIRY=90m", want: "max_upload_idle=90m"},
		{env: rootKey + "MINIO_API_STALE_UPLOADS_EXPIRY=0s", want: "max_upload_idle=24h"},
		{env: rootKey + "MINIO_KMS_AUTO_ENCRYPTION=ON MINIO_KMS_SECRET_KEY=k:" + oneKey, want: "default_encryption=true primary_sealing_key=" + oneKey},
		{env: rootKey + "MINIO_KMS_AUTO_ENCRYPTION=off", want: "default_encryption="},
		{env: rootKey + imageVariables, want: "access_key_id=user primary_sealing_key="},
		{env: imageVariables, want: "access_key_id=minioadmin", warning: "only from loopback"},
		{files: "run/secrets/access_key run/secrets/secret_key", env: imageVariables, want: "secret_access_key=secret_key"},
		{env: rootKey + "MINIO_CONFIG_ENV_FILE=/missing.env", warning: "/missing.env does not exist"},
		{env: rootKey + "MINIO_UID=7", warning: "MINIO_UID"},
		{env: rootKey + "MINIO_NOTIFY_WEBHOOK_ENDPOINT_a=http://a", warning: "MINIO_NOTIFY_WEBHOOK_ENABLE_a"},
		{env: rootKey + "MINIO_NOTIFY_WEBHOOK_ENABLE_a=on", warning: "MINIO_NOTIFY_WEBHOOK_ENDPOINT_a"},
		{env: rootKey + "MINIO_NOTIFY_WEBHOOK_CLIENT_CERT_a=c", warning: "no client certificate"},
		{env: rootKey + "MINIO_NOTIFY_WEBHOOK_ENABLE=off MINIO_NOTIFY_WEBHOOK_ENDPOINT=http://a"},
	} {
		t.Run(tc.env, func(t *testing.T) {
			inTempDir(t, tc.files)
			s := start(t, tc.env, tc.native)
			if expect(t, s, tc.want, tc.warning); len(s.Webhooks) > 0 || s.Account != nil {
				t.Errorf("webhooks %v, account %v", s.Webhooks, s.Account)
			}
		})
	}
	inTempDir(t, "")
	for pair := range strings.FieldsSeq(`MINIO_KMS_SECRET_KEY_FILE=missing MINIO_KMS_SECRET_KEY=k:hunter22 MINIO_KMS_AUTO_ENCRYPTION=maybe
		MINIO_KMS_KES_ENDPOINT=https://kes MINIO_API_STALE_UPLOADS_EXPIRY=24 MINIO_API_STALE_UPLOADS_EXPIRY=-1h MINIO_UID=-1 MINIO_GID=staff
		MINIO_NOTIFY_WEBHOOK_ENABLE_b=maybe MINIO_NOTIFY_WEBHOOK_ENDPOINT=a:hunter22 MINIO_CONFIG_ENV_FILE=. MINIO_KMS_SECRET_KEY=` + oneKey) {
		name, _, _ := strings.Cut(pair, "=")
		expectRefusal(t, rootKey+"MINIO_USERNAME=a MINIO_GROUPNAME=a MINIO_NOTIFY_WEBHOOK_ENABLE=on "+pair, name)
	}
}

func TestConfigFile(t *testing.T) {
	inTempDir(t, "password")
	write := func(text string) { must(t, os.WriteFile("config.env", []byte(text), 0o600)) }
	for _, tc := range []struct{ text, secret, warning string }{
		{"", "password", ""},
		{"\ufeff# a comment\r\n\r\n  export MINIO_ROOT_PASSWORD=\"a #b=c\"\r\n", "a #b=c", ""},
		{"MINIO_ROOT_PASSWORD=first\rMINIO_ROOT_PASSWORD = 'second'", "second", ""},
		{"MINIO_ROOT_PASSWORD=hunter22 # why", "hunter22 # why", "line 1"},
		{"\nTZ=hunter22", "password", "line 2"},
	} {
		write(tc.text)
		s, err := translate("d", "MINIO_ROOT_USER=user MINIO_ROOT_PASSWORD_FILE=password", "")
		must(t, err)
		if expect(t, s, "access_key_id=user", tc.warning); s.Settings["secret_access_key"] != tc.secret {
			t.Errorf("%q: the secret is %q", tc.text, s.Settings["secret_access_key"])
		}
	}
	for text, want := range map[string]string{"\nhunter22": "line 2", "PARTSTORE_ZONE=a": "PARTSTORE_ZONE", "MINIO_WORM=on": "MINIO_WORM", "\xff": "UTF-8"} {
		write(text)
		expectRefusal(t, rootKey, want)
	}
	write("MINIO_VOLUMES=elsewhere")
	s, err := translate("", rootKey, "")
	must(t, err)
	expect(t, s, "data_dir=elsewhere", "")
}

func TestTheKMSKeyCannotChangeUnnoticed(t *testing.T) {
	const variable = rootKey + "MINIO_KMS_SECRET_KEY=name:"
	inTempDir(t, "run/secrets/")
	start(t, variable+oneKey, "")
	for range 2 {
		expectRefusal(t, variable+otherKey, "is not the key")
		expect(t, start(t, rootKey+imageVariables, ""), "primary_sealing_key=", "MINIO_KMS_SECRET_KEY is not set")
	}
	expect(t, start(t, variable+otherKey, "sealing_keys="+oneKey), "primary_sealing_key="+otherKey, "")
	expectRefusal(t, variable+oneKey, "is not the key")
	must(t, os.WriteFile("run/secrets/kms_master_key", []byte("renamed:"+otherKey+"\r\n"), 0o600))
	expect(t, start(t, rootKey, ""), "primary_sealing_key="+otherKey, "")
}

func TestASavedKMSKeyIsNeverRefused(t *testing.T) {
	const variable = rootKey + "MINIO_KMS_SECRET_KEY=name:"
	inTempDir(t, "")
	start(t, variable+oneKey, "")
	must(t, datadir.SaveSecrets("d", datadir.Secrets{SealingKeys: oneKey}))
	expect(t, start(t, variable+oneKey, ""), "", "")
	expect(t, start(t, variable+otherKey, ""), "primary_sealing_key="+otherKey, "If the variable is mistyped")
	for range 2 {
		expect(t, start(t, variable+oneKey, ""), "primary_sealing_key="+oneKey, "last ran with another")
	}
	expect(t, start(t, variable+oneKey, "sealing_keys="+otherKey), "", "")
}

func TestOnlyNewDirectoriesExpireUploadsByDefault(t *testing.T) {
	inTempDir(t, "d/")
	leaveNode(t)
	expect(t, start(t, rootKey+"MINIO_API_STALE_UPLOADS_EXPIRY=1h", ""), "max_upload_idle=1h", "")
	expect(t, start(t, rootKey, ""), "max_upload_idle=", "")
	inTempDir(t, "")
	start(t, rootKey+"MINIO_API_STALE_UPLOADS_EXPIRY=1h", "")
	expect(t, start(t, rootKey, ""), "max_upload_idle=24h", "")
}

func TestWebhooksFollowTheirVariables(t *testing.T) {
	inTempDir(t, "")
	const plain = rootKey + "MINIO_NOTIFY_WEBHOOK_ENABLE=on MINIO_NOTIFY_WEBHOOK_ENDPOINT=http://app:80/a "
	s := start(t, plain+"MINIO_NOTIFY_WEBHOOK_ENABLE_My_2=true MINIO_NOTIFY_WEBHOOK_ENDPOINT_My_2=http://b?c MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_My_2=t", "")
	want := []target.Webhook{{Name: "My_2", URL: "http://b?c", Token: "t"}, {Name: "_", URL: "http://app:80/a"}}
	if expect(t, s, "", ""); !slices.Equal(s.Webhooks, want) {
		t.Errorf("webhooks %v, want %v", s.Webhooks, want)
	}
	if removed := start(t, plain, "").RemovedWebhooks; len(removed) > 0 {
		t.Errorf("removed %q, which the node did not create", removed)
	}
	must(t, s.WebhookCreated("My_2"))
	must(t, s.WebhookCreated("_"))
	for range 2 { // the first of these starts never becomes ready
		if s = start(t, plain, ""); !s.Webhooks[0].Created || !slices.Equal(s.RemovedWebhooks, []string{"My_2"}) {
			t.Errorf("removed %q", s.RemovedWebhooks)
		}
	}
	must(t, s.Started())
	if s = start(t, plain, ""); len(s.RemovedWebhooks) > 0 {
		t.Errorf("removed again: %q", s.RemovedWebhooks)
	}
}

func TestAccount(t *testing.T) {
	inTempDir(t, "")
	const unknown = "MINIO_USERNAME=no-such-name MINIO_GROUPNAME=no-such-name "
	for env, want := range map[string]Account{
		unknown: {"no-such-name", 1000, 1000}, unknown + "MINIO_UID=7 MINIO_GID=8": {"no-such-name", 7, 8},
		"MINIO_USERNAME=root MINIO_GROUPNAME=no-such-name": {"root", 0, 1000},
	} {
		if got := start(t, rootKey+env, "").Account; got == nil || *got != want {
			t.Errorf("%s: %v, want %v", env, got, want)
		}
	}
}

func TestFoldersWithPlaceholdersBecomeBuckets(t *testing.T) {
	const kept = "d/git/.gitkeep d/deep/a/.keep d/deep/.DS_Store d/store/.gitignore d/full/.gitkeep d/full/.env"
	inTempDir(t, kept)
	for range 2 { // the node has taken the folder store, but has not created its bucket
		s := start(t, rootKey, "")
		if got := slices.Sorted(slices.Values(splitList(s.Settings["buckets"]))); !slices.Equal(got, []string{"deep", "git", "store"}) {
			t.Errorf("buckets %q", got)
		}
		expect(t, s, "", "d/full")
	}
	for path := range strings.FieldsSeq(kept) {
		if !exists(path) {
			t.Errorf("%s is gone", path)
		}
	}
}
