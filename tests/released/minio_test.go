package released

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/partstore/partstore/internal/ports"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

const (
	minioUser, minioPassword = "minio", "minio-password"

	kmsKey   = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="
	otherKMS = "ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA="
	sse      = "X-Amz-Server-Side-Encryption"
)

// volume is a data directory that "partd server" of a release wrote, and the server that runs in it.
type volume struct {
	t       *testing.T
	dir     string
	user    admin.NewKey
	uploads map[string]string // IDs by key; each has one part

	partctl, admin string
	process        *testprocess.Process
	root           testnodes.S3
}

func (v *volume) must(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

// launch starts a server. Words with = are variables, and the others arguments.
func (v *volume) launch(p programs, settings ...string) {
	v.t.Helper()
	var pool ports.Pool
	v.t.Cleanup(func() { pool.Close() })
	port, err := pool.Take()
	v.must(err)
	v.partctl, v.admin = p.partctl, "http://"+ports.Addr(port)
	cmd := exec.Command(p.partd, "server", v.dir, "--address", "127.0.0.1:0")
	cmd.Dir = filepath.Dir(v.dir)
	cmd.Env = []string{"MINIO_ROOT_USER=" + minioUser, "MINIO_ROOT_PASSWORD=" + minioPassword, "MINIO_BROWSER=off", "PARTSTORE_ADMIN_LISTEN=" + ports.Addr(port)}
	for _, word := range settings {
		if strings.Contains(word, "=") {
			cmd.Env = append(cmd.Env, word)
		} else {
			cmd.Args = append(cmd.Args, word)
		}
	}
	v.process = testprocess.Spawn(v.t, cmd, testprocess.Options{})
}

// start replaces the running server, and waits until the new one is ready.
func (v *volume) start(p programs, settings ...string) {
	v.t.Helper()
	v.stop()
	v.launch(p, settings...)
	v.process.Eventually("the server is ready", func() bool {
		m := regexp.MustCompile(`API: (\S+)\n`).FindStringSubmatch(v.process.Stdout.String())
		if m != nil {
			v.root = testnodes.S3{URL: m[1], HTTP: v.root.HTTP}.As(minioUser, minioPassword)
		}
		return m != nil
	})
}

func (v *volume) stop() {
	v.t.Helper()
	if v.process != nil && v.process.Running() && v.process.Stop(syscall.SIGTERM) != 0 {
		v.t.Fatal("the server did not stop with status 0")
	}
}

func (v *volume) ctl(args ...string) []byte {
	v.t.Helper()
	cmd := exec.CommandContext(v.t.Context(), v.partctl, append(args, "--admin", v.admin)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		v.t.Fatalf("%s: %v: %s%s", cmd, err, out, &stderr)
	}
	return out
}

func (v *volume) expect(status int, method, target, body string, header ...string) testnodes.Response {
	v.t.Helper()
	r, err := v.root.Do(v.t.Context(), method, target, body, header...)
	if err != nil || r.Status != status {
		v.t.Fatalf("%s %s: %d, want %d: %s, %v", method, target, r.Status, status, r.Body, err)
	}
	return r
}

func (v *volume) expectLog(text string) {
	v.t.Helper()
	if !strings.Contains(v.process.Stderr.String(), text) {
		v.t.Errorf("the log lacks %q", text)
	}
}

func (v *volume) write(name, text string) (path string) {
	v.t.Helper()
	path = filepath.Join(filepath.Dir(v.dir), name)
	v.must(os.MkdirAll(filepath.Dir(path), 0o700))
	v.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// fill has release 0.4 store SSE-S3 objects, a user and open uploads.
func (v *volume) fill(old programs) {
	v.start(old, "MINIO_DEFAULT_BUCKETS=old")
	v.expect(200, "PUT", "/old/encrypted", "encrypted", sse, "AES256")
	v.expect(200, "PUT", "/old/plain", "plain")
	v.ctl("user", "create", "ann", "--policy", "readonly")
	v.must(json.Unmarshal(v.ctl("key", "create", "ann", "-o", "json"), &v.user))
	v.uploads = map[string]string{}
	for key, header := range map[string][]string{"plain-upload": nil, "encrypted-upload": {sse, "AES256"}} {
		body := v.expect(200, "POST", "/old/"+key+"?uploads", "", header...).Body
		v.uploads[key] = regexp.MustCompile(`<UploadId>(.*)</UploadId>`).FindStringSubmatch(body)[1]
		v.expect(200, "PUT", "/old/"+key+"?partNumber=1&uploadId="+v.uploads[key], "first try")
	}
	v.stop()
}

// check reads all that fill stored, and completes the uploads.
func (v *volume) check() {
	v.t.Helper()
	for key, id := range v.uploads {
		v.expect(200, "GET", "/old/"+key+"?uploadId="+id, "")
		etag := v.expect(200, "PUT", "/old/"+key+"?partNumber=1&uploadId="+id, key).Header.Get("ETag")
		v.expect(200, "POST", "/old/"+key+"?uploadId="+id, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part></CompleteMultipartUpload>")
	}
	for key := range strings.FieldsSeq("encrypted plain " + strings.Join(slices.Collect(maps.Keys(v.uploads)), " ")) {
		r, err := v.root.As(v.user.ID, v.user.Secret).OK(v.t.Context(), "GET", "/old/"+key, "")
		if err != nil || r.Body != key {
			v.t.Errorf("the user reads %s as %q, %v", key, r.Body, err)
		}
	}
	v.uploads = nil
}

// minioRows are the conventions of MinIO that 0.4 lacked. Each leaves a server running.
var minioRows = map[string]func(*volume){
	"ACL headers": func(v *volume) {
		v.start(today)
		v.expect(200, "PUT", "/old/acl", "a", "X-Amz-Acl", "public-read")
		if r, err := (testnodes.S3{URL: v.root.URL}).Do(v.t.Context(), "GET", "/old/acl", ""); err != nil || r.Status != http.StatusForbidden {
			v.t.Errorf("anonymous GET: %d, %v", r.Status, err)
		}
	},
	"KMS key":               checkKMSKey,
	"KMS key rotation":      checkKMSRotation,
	"replication over HTTP": checkPlainReplication,
	"webhooks":              checkWebhooks,
	"variables of the image": func(v *volume) {
		v.write("config.env", "export MINIO_DEFAULT_BUCKETS=\"configured\"\r\n")
		v.start(today, words(`MINIO_ACCESS_KEY_FILE=access_key MINIO_SECRET_KEY_FILE=secret_key MINIO_ROOT_USER_FILE=access_key
			MINIO_ROOT_PASSWORD_FILE=secret_key MINIO_KMS_SECRET_KEY_FILE=kms_master_key MINIO_CONFIG_ENV_FILE=config.env`)...)
		v.expect(200, "HEAD", "/configured", "")
	},
	"another user":       checkOtherUser,
	"shared directories": checkSharedDirectories,
	"upload expiry": func(v *volume) {
		v.start(today, "MINIO_API_STALE_UPLOADS_EXPIRY=1s")
		testwait.Until(v.t, "the uploads are aborted", func() bool { return !strings.Contains(v.expect(200, "GET", "/old?uploads", "").Body, "<Upload>") })
		v.uploads = nil
	},
	"large PUT": checkLargePut,
	"placeholders": func(v *volume) {
		path := v.write("data/photos/.gitkeep", "")
		v.start(today)
		v.expect(200, "PUT", "/photos/a", "a")
		_, err := os.Stat(path)
		v.must(err)
	},
	"11 policies": checkManyPolicies,
}

func TestMinIOConventionsLockNobodyOut(t *testing.T) {
	testtier.Soak(t)
	release := releases(t)[metadata.Version8-1]
	t.Parallel()
	original := volume{t: t, dir: filepath.Join(t.TempDir(), "data")}
	original.fill(programsOf(t, release))
	for name, row := range minioRows {
		t.Run(name, func(t *testing.T) {
			v := &volume{t: t, dir: filepath.Join(t.TempDir(), "data"), user: original.user, uploads: original.uploads}
			v.must(exec.CommandContext(t.Context(), "cp", "-a", original.dir, v.dir).Run())
			row(v)
			v.check()
		})
	}
}

func checkKMSKey(v *volume) {
	v.start(today, "MINIO_KMS_SECRET_KEY=name:"+kmsKey, "MINIO_KMS_AUTO_ENCRYPTION=on")
	if got := v.expect(200, "PUT", "/old/new", "new").Header.Get(sse); got != "AES256" {
		v.t.Errorf("a new object has the encryption %q", got)
	}
	v.check()
	v.stop()
	if out, _ := exec.CommandContext(v.t.Context(), "grep", "-rlF", kmsKey, v.dir).Output(); len(out) > 0 {
		v.t.Errorf("the key is saved in %s", out)
	}
	if v.launch(today, "MINIO_KMS_SECRET_KEY=name:"+otherKMS); v.process.Wait() != 1 {
		v.t.Error("the server did not refuse a mistyped key")
	}
	v.expectLog("MINIO_KMS_SECRET_KEY is not the key")
	v.start(today)
	v.expectLog("MINIO_KMS_SECRET_KEY is not set")
	v.expect(503, "GET", "/old/new", "")
	v.check()
	v.start(today, "PARTSTORE_SEALING_KEYS="+kmsKey)
	v.expect(200, "GET", "/old/new", "")
	v.check()
	v.start(today, "MINIO_KMS_SECRET_KEY_FILE="+v.write("key", "name:"+kmsKey+"\n"))
	v.expect(200, "GET", "/old/new", "")
}

func checkKMSRotation(v *volume) {
	v.start(today, "MINIO_KMS_SECRET_KEY=name:"+kmsKey)
	v.expect(200, "PUT", "/old/new", "new", sse, "AES256")
	backup := v.t.TempDir()
	v.ctl("backup", "create", backup)
	v.start(today, "MINIO_KMS_SECRET_KEY=name:"+otherKMS, "PARTSTORE_SEALING_KEYS="+kmsKey)
	v.ctl("key", "re-encrypt")
	v.start(today, "PARTSTORE_PRIMARY_SEALING_KEY="+otherKMS)
	v.expect(200, "GET", "/old/new", "")
	open := v.uploads
	v.check()

	v.stop()
	v.dir, v.uploads = filepath.Join(v.t.TempDir(), "data"), open
	if out := v.ctl("backup", "restore", backup, "--data-dir", v.dir); !bytes.Contains(out, []byte("saved the key-encryption keys")) {
		v.t.Errorf("the restore does not say that it saved the key: %s", out)
	}
	v.start(today, "MINIO_KMS_SECRET_KEY=name:"+otherKMS)
	v.expectLog("If the variable is mistyped")
	v.start(today, "MINIO_KMS_SECRET_KEY=name:"+kmsKey)
	v.expect(200, "GET", "/old/new", "")
}

func checkPlainReplication(v *volume) {
	const versioning = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	replica := &volume{t: v.t, dir: filepath.Join(v.t.TempDir(), "data")}
	replica.start(today, "MINIO_DEFAULT_BUCKETS=copy")
	v.start(today, "MINIO_DEFAULT_BUCKETS=source")
	v.expect(200, "PUT", "/source?versioning", versioning)
	v.ctl("target", "add", "site", "--type", "s3", "--url", replica.root.URL, "--bucket", "copy", "--access-key-id", minioUser, "--secret-file", v.write("secret", minioPassword))
	v.ctl("bucket", "replication", "set", "source", "--target", "site")
	v.start(today, "MINIO_KMS_AUTO_ENCRYPTION=on")
	v.process.Eventually("the server warns", func() bool { return strings.Contains(v.process.Stderr.String(), "new objects will not be replicated") })
}

func checkWebhooks(v *volume) {
	received := make(chan string, 100)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received <- fmt.Sprint(r.URL.Path, " ", r.Header.Get("Authorization"), " ", string(body))
	}))
	v.t.Cleanup(receiver.Close)
	await := func(prefix, key string) {
		v.t.Helper()
		testwait.Until(v.t, "an event for "+prefix, func() bool {
			select {
			case got := <-received:
				return strings.HasPrefix(got, prefix) && strings.Contains(got, key)
			default:
				return false
			}
		})
	}
	const enable, endpoint = "MINIO_NOTIFY_WEBHOOK_ENABLE_Main=on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_Main="
	v.start(today, enable, endpoint+"http://127.0.0.1:1/down", "MINIO_NOTIFY_WEBHOOK_ENABLE=on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT="+receiver.URL+"/unnamed")
	rule := "<QueueConfiguration><Queue>arn:minio:sqs::%s:webhook</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration>"
	v.expect(200, "PUT", "/old?notification", fmt.Sprintf("<NotificationConfiguration>"+rule+rule+"</NotificationConfiguration>", "Main", "_"))
	v.expect(200, "PUT", "/old/announced", "a")
	await("/unnamed  ", "announced")

	v.start(today, enable, endpoint+receiver.URL+"/moved", "MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_Main=token")
	await("/moved Bearer token ", "announced")
	if list := string(v.ctl("target", "list", "-o", "json")); strings.Count(list, `"type": "webhook"`) != 1 {
		v.t.Errorf("a webhook outlives its variables: %s", list)
	}

	v.ctl("target", "add", "Own", "--type", "webhook", "--url", "http://127.0.0.1:2/manual")
	v.start(today, "MINIO_NOTIFY_WEBHOOK_ENABLE_Own=on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_Own="+receiver.URL+"/other")
	v.expectLog("made by hand")
	v.start(today)
	if list := string(v.ctl("target", "list", "-o", "json")); !strings.Contains(list, `"http://127.0.0.1:2"`) {
		v.t.Errorf("variables changed a target that was made by hand: %s", list)
	}
}

func checkOtherUser(v *volume) {
	if os.Geteuid() != 0 {
		v.t.Skip("SKIPPED: needs root")
	}
	v.must(os.Chmod(filepath.Dir(v.dir), 0o755))
	v.must(os.Chmod(filepath.Dir(filepath.Dir(v.dir)), 0o755))
	pair := testcert.New(v.t, testcert.Life/2)
	v.write("certs/public.crt", string(pair.Cert))
	v.write("certs/private.key", string(pair.Key))
	v.root.HTTP = &http.Client{Transport: &http.Transport{TLSClientConfig: testcert.Trusting(pair), DisableKeepAlives: true}}
	own := v.write("data/notes/mine.txt", "")
	for uid, variable := range map[int]string{1000: "MINIO_UID=", 1234: "MINIO_UID=1234"} {
		v.start(today, "--certs-dir", "certs", "MINIO_USERNAME=no-such-name", "MINIO_GROUPNAME=no-such-name", variable,
			"MINIO_ROOT_PASSWORD_FILE="+v.write("password", minioPassword), "PARTSTORE_SEALING_KEYS_FILE="+v.write("keys", kmsKey))
		v.ctl("backup", "create", v.t.TempDir()) // it fails if it lacks a file that only root can read
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", v.process.Cmd.Process.Pid))
		v.must(err)
		if want := fmt.Sprintf("Uid:\t%d\t%[1]d\t%[1]d\t%[1]d\nGid:\t1000\t1000\t1000\t1000\n", uid); !strings.Contains(string(status), want) {
			v.t.Errorf("the process has the status %s, want %q", status, want)
		}
		v.check()
		v.ctl("user", "create", fmt.Sprint("user", uid))
		v.stop()
		v.must(filepath.WalkDir(v.dir, func(path string, e fs.DirEntry, _ error) error {
			info, err := e.Info()
			if err == nil && (int(info.Sys().(*syscall.Stat_t).Uid) == uid) == strings.HasPrefix(path, filepath.Dir(own)) {
				v.t.Errorf("as user %d, %s has the wrong owner", uid, path)
			}
			return err
		}))
	}
	v.start(today, "PARTSTORE_SEALING_KEYS="+kmsKey)
}

func checkSharedDirectories(v *volume) {
	if os.Geteuid() != 0 {
		v.t.Skip("SKIPPED: needs root")
	}
	top := filepath.Dir(v.dir)
	v.must(errors.Join(os.Chmod(top, 0o755), os.Chmod(filepath.Dir(top), 0o755), os.MkdirAll(filepath.Join(top, "private/drive"), 0o700)))
	settings := []string{"PARTSTORE_BACKUP_DIR=shared", "PARTSTORE_STORE_DIRS=private/drive"}
	v.start(today, settings...)
	v.check()
	v.stop()
	others := []string{top, filepath.Join(top, "private"), filepath.Join(top, "shared")}
	for _, name := range words("shared/db.dump shared/sub/f private/drive/mine private/drive/sub/f data/config.json") {
		path := v.write(name, "")
		if others = append(others, path); strings.HasSuffix(name, "/sub/f") {
			others = append(others, filepath.Dir(path))
		}
	}
	v.write("shared/registry-old-1-20200101T000000Z.backup", "")
	v.start(today, append(settings, "MINIO_USERNAME=no-such-name", "MINIO_GROUPNAME=no-such-name")...)
	v.expectLog("changed the mode of a parent directory")
	v.expectLog("scheduled backups will fail")
	v.check()
	v.stop()
	v.must(filepath.WalkDir(top, func(path string, e fs.DirEntry, _ error) error {
		info, err := e.Info()
		if err == nil && filepath.Ext(path) != ".partstore" && (info.Sys().(*syscall.Stat_t).Uid == 0) != slices.Contains(others, path) {
			v.t.Errorf("%s has the wrong owner", path)
		}
		return err
	}))
	v.start(today, settings...)
}

// checkLargePut stops when the server asks for the body, which 0.4 refused at once.
func checkLargePut(v *volume) {
	v.start(today)
	testwait.For(v.t, "the server accepts 6 GiB", func() error {
		r, err := http.NewRequestWithContext(v.t.Context(), "PUT", v.root.URL+"/old/large", iotest.ErrReader(io.ErrNoProgress))
		v.must(err)
		r.ContentLength = 6 << 30
		r.Header.Set("Expect", "100-continue")
		signature.Signer{AccessKeyID: minioUser, Secret: minioPassword, Region: "us-east-1"}.Sign(r, signature.UnsignedPayload, time.Now())
		resp, err := (&http.Transport{ExpectContinueTimeout: testwait.Timeout}).RoundTrip(r)
		if err != nil {
			if errors.Is(err, io.ErrNoProgress) {
				return nil
			}
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode == http.StatusInsufficientStorage {
			return nil // the size is allowed, but this machine lacks the space
		}
		return fmt.Errorf("status %d", resp.StatusCode) // until the cluster version has risen
	})
}

func checkManyPolicies(v *volume) {
	v.start(today)
	var names, policies []string
	for i := range 11 {
		names = append(names, fmt.Sprint("p", i))
		policies = append(policies, fmt.Sprintf(`"p%d":{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:GetObject"],"Resource":["arn:aws:s3:::old/*"]}]}`, i))
	}
	var archive bytes.Buffer
	z := zip.NewWriter(&archive)
	for name, text := range map[string]string{
		"policies": "{" + strings.Join(policies, ",") + "}", "users": `{"bob":{"secretKey":"bobs-password","status":"enabled"}}`,
		"user_mappings": `{"bob":{"policy":"` + strings.Join(names, ",") + `"}}`,
	} {
		w, err := z.Create("iam-assets/" + name + ".json")
		v.must(err)
		_, err = io.WriteString(w, text)
		v.must(err)
	}
	v.must(z.Close())
	client, err := admin.NewClient(v.admin, "")
	v.must(err)
	testwait.Until(v.t, "the cluster version rises", func() bool {
		u, err := client.Upgrade(v.t.Context())
		return err == nil && u.Version >= metadata.Version9
	})
	v.ctl("user", "import", v.write("iam.zip", archive.String()))
	_, err = v.root.As("bob", "bobs-password").OK(v.t.Context(), "GET", "/old/encrypted", "")
	v.must(err)
}
