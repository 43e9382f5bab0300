package miniocompat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/datadir"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// inTempDir changes to a new directory with the given folders (a/) and files, which contain their names.
func inTempDir(t *testing.T, paths string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for path := range strings.FieldsSeq(paths) {
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		if !strings.HasSuffix(path, "/") {
			must(t, os.WriteFile(path, []byte(filepath.Base(path)+"\n"), 0o600))
		}
	}
}

func translate(args, env, native string) (*Server, error) {
	a, err := ParseArguments(strings.Fields("server " + args))
	if err != nil {
		return nil, err
	}
	return NewServer(a, strings.Fields(env), Settings(readVariables(strings.Fields(native))), Container(".").SecretsDir())
}

func TestTranslation(t *testing.T) {
	const key = "MINIO_ROOT_USER=user MINIO_ROOT_PASSWORD=hunter22 "
	for _, tc := range []struct{ files, args, env, native, want, warning string }{
		{args: "d", want: "data_dir=d s3_listen=:9000 cors_origins=* secret_access_key=minioadmin " +
			"qingstor_listen=127.0.0.1:0 peer_listen=127.0.0.1:0 gossip_listen=127.0.0.1:0", warning: "only from loopback"},
		{args: "--console-address :2 d -address=:1 --json", env: key, native: "data_dir=/data", want: "data_dir=d s3_listen=:1 console_listen=:2 log_format=json access_key_id=user"},
		{env: key + "MINIO_VOLUMES=d MINIO_ADDRESS=:1 MINIO_CONSOLE_ADDRESS=:2", want: "data_dir=d s3_listen=:1 console_listen=:2"},
		{args: "--address=:1 d", env: key + "MINIO_OPTS=--address=':1'", want: "s3_listen=:1"},
		{args: "d", env: key + "MINIO_OPTS=--address=:1", want: "s3_listen=:9000", warning: "add $MINIO_OPTS"},
		{args: "d --address :1", env: key + "MINIO_ADDRESS=:3", want: "s3_listen=:1", warning: "MINIO_ADDRESS"},
		{args: "d --console-address :2", env: key + "MINIO_BROWSER=off", want: "console_listen=off"},
		{args: "d", env: key + "MINIO_DOMAIN=a,b MINIO_SERVER_URL=http://a MINIO_BROWSER_REDIRECT_URL=http://c/ MINIO_API_CORS_ALLOW_ORIGIN=http://d", want: "base_domains=a,b s3_url=http://a console_url=http://c cors_origins=http://d"},
		{args: "d", env: key + "MINIO_BROWSER_REDIRECT_URL=http://c/ui/", want: "console_url=http://c/ui", warning: "has a path"},
		{args: "d", env: key + "MINIO_SERVER_URL=http://C:80 MINIO_BROWSER_REDIRECT_URL=http://c/ui", want: "console_url=", warning: "MINIO_BROWSER_REDIRECT_URL"},
		{args: "d", env: key + "MINIO_DOMAIN=a", native: "base_domains=b peer_listen=:7", want: "base_domains=b peer_listen=:7", warning: "MINIO_DOMAIN"},
		{args: "d", env: "MINIO_ACCESS_KEY=a MINIO_SECRET_KEY=b", want: "access_key_id=a secret_access_key=b"},
		{args: "d", env: key + "MINIO_ACCESS_KEY=a MINIO_SECRET_KEY=b", want: "access_key_id=user", warning: "MINIO_SECRET_KEY"},
		{files: "u run/secrets/p", args: "d", env: "MINIO_ROOT_USER_FILE=u MINIO_ROOT_PASSWORD_FILE=p", want: "access_key_id=u secret_access_key=p"},
		{files: "run/secrets/access_key run/secrets/secret_key", args: "d", want: "secret_access_key=secret_key"},
		{files: "d/one/", args: "d", env: key + "MINIO_DEFAULT_BUCKETS=one:public;two,own", native: "buckets=own", want: "buckets=own,one:download,two", warning: "anonymous uploads"},
		{files: "d/Bad/ d/drive/ d/lost+found/", args: "d", env: key, native: "store_dirs=d/drive", want: "buckets=", warning: "d/Bad"},
		{files: "c/public.crt c/private.key c/CAs/", args: "d --certs-dir c", env: key, want: "client_tls_cert=c/public.crt client_tls_key=c/private.key"},
		{files: "h/.minio/certs/private.key h/.minio/certs/CAs/a", args: "d", env: key + "HOME=h", want: "client_tls_cert=h/.minio/certs/public.crt", warning: "SSL_CERT_DIR"},
		{args: "d -S c", env: key, want: "client_tls_cert=", warning: "plain HTTP"},
		{args: "--ftp address=:21 d", env: key, want: "data_dir=d", warning: "--ftp"},
		{args: "d", env: key + "MINIO_WORM=off MINIO_STORAGE_CLASS_STANDARD=EC:0 MINIO_NEW=hunter22", warning: "MINIO_NEW"},
		{args: "d", env: key + "MINIO_PORT=tcp://10.0.0.1:9000 MINIO_KMS_SERVICE_HOST=10.0.0.1"},
	} {
		inTempDir(t, tc.files)
		s, err := translate(tc.args, tc.env, tc.native)
		must(t, err)
		for pair := range strings.FieldsSeq(tc.want) {
			if name, want, _ := strings.Cut(pair, "="); s.Settings[name] != want {
				t.Errorf("%+v: %s is %q", tc, name, s.Settings[name])
			}
		}
		if log := strings.Join(s.Warnings, "\n"); !strings.Contains(log, tc.warning) || tc.warning == "" && log != "" || strings.Contains(log, "hunter22") {
			t.Errorf("%+v: warnings %q", tc, log)
		}
	}
}

func TestRefusals(t *testing.T) {
	inTempDir(t, "c/example.com/public.crt")
	for args, want := range map[string]string{
		"": "directory is missing", "a b": "several drives", "d{1...4}": "several drives", "http://a/d": "several drives",
		"d --interface lo": "unsupported flag --interface", "d --address": "needs an argument", "d -S c": "subdirectories",
	} {
		if _, err := translate(args, "", "data_dir=/data"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", args, err, want)
		}
	}
	for pair := range strings.FieldsSeq(`MINIO_ROOT_USER=a MINIO_SECRET_KEY=hunter22 MINIO_ROOT_PASSWORD_FILE=missing MINIO_ROOT_USER_FILE=/dev/null
		MINIO_KMS_SECRET_KEY=hunter22 MINIO_AUDIT_WEBHOOK_ENABLE_x=on MINIO_WORM=on MINIO_STORAGE_CLASS_STANDARD=EC:2 MINIO_API_ROOT_ACCESS=off
		MINIO_POLICY_PLUGIN_URL=x MINIO_CONFIG_ENV_FILE=x MINIO_BROWSER=maybe MINIO_DEFAULT_BUCKETS=one:open`) {
		name, _, _ := strings.Cut(pair, "=")
		if _, err := translate("d", pair, ""); err == nil || !strings.Contains(err.Error(), name) || strings.Contains(err.Error(), "hunter22") {
			t.Errorf("%s: %v", pair, err)
		}
	}
}

func TestTheDefaultKeyDoesNotReplaceAStoredKey(t *testing.T) {
	inTempDir(t, "d/")
	must(t, datadir.SaveSecrets("d", datadir.NewSecrets()))
	s, err := translate("d", "", "")
	must(t, err)
	if s.hasRootKey() {
		t.Errorf("settings: %v", s.Settings)
	}
}

func TestFoldersSurviveAFailedStart(t *testing.T) {
	inTempDir(t, "d/registry/ d/photos/2024/ d/full/a/file")
	for range 2 {
		s, err := translate("d", "", "")
		must(t, err)
		must(t, s.Prepare())
		if got := s.Settings["buckets"]; got != "photos,registry" || exists("d/registry") || !exists("d/full/a/file") {
			t.Fatalf("buckets %q, warnings %q", got, s.Warnings)
		}
	}
}

func TestTheProgramNameSelectsTheCommand(t *testing.T) {
	for argv, want := range map[string]string{"/bin/minio server d": "minio server d", "mc ready a": "mc ready a", "/minio/partd serve": "serve"} {
		if got := CommandLine(strings.Fields(argv)); !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: %q", argv, got)
		}
	}
}

func TestAContainerRemembersItsAdminAddress(t *testing.T) {
	inTempDir(t, "tmp/")
	for _, url := range []string{"http://127.0.0.1:1", "http://" + DefaultAdmin} {
		must(t, Container(".").RecordAdmin(url))
		if inside, outside := Container(".").AdminURL(), Container("").AdminURL(); inside != url || outside != "http://"+DefaultAdmin {
			t.Errorf("recorded %s; got %s inside and %s outside", url, inside, outside)
		}
	}
}

func TestClusterMemberKeepsItsPeerPorts(t *testing.T) {
	inTempDir(t, "first/ joined/")
	must(t, datadir.SavePeers("first", make([]datadir.Peer, 1)))
	must(t, datadir.SaveSecrets("joined", datadir.Secrets{Seeds: []string{"first:7072"}}))
	for dir, native := range map[string]string{"first": "", "joined": "", "new": "seeds=first:7072"} {
		s, err := translate(dir, "", native)
		must(t, err)
		if s.Alone || s.Settings["peer_listen"]+s.Settings["gossip_listen"] != "" {
			t.Errorf("%s: alone %t, %v", dir, s.Alone, s.Settings)
		}
	}
}
