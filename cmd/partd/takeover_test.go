package main

import (
	"bufio"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
	"github.com/partstore/partstore/internal/ports"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/minio/miniocompat"
)

const (
	volumeRoot = "minio123" // both the ID and the secret
	volumeUser = "alice1234"
	childEnv   = "TEST_SERVER_VOLUME"
)

var volumeEnv = []string{"MINIO_ROOT_USER=" + volumeRoot, "MINIO_ROOT_PASSWORD=" + volumeRoot, "MINIO_BROWSER=off"}

// TestServerChild is the process that startOnVolume starts, so that tests can kill a server.
func TestServerChild(t *testing.T) {
	dir := os.Getenv(childEnv)
	if dir == "" {
		t.Skip("helper: only runs as a child process")
	}
	run(t.Context(), []string{"server", dir, "--address", miniocompat.FreePort}, stdio{out: os.Stdout, err: os.Stderr}, os.Environ())
}

type volumeServer struct {
	*testing.T
	url   string
	admin *admin.Client
	kill  func()
}

func startOnVolume(t *testing.T, dir string) volumeServer {
	t.Helper()
	var pool ports.Pool // its ports are not among those that the system hands out for port 0
	t.Cleanup(func() { _ = pool.Close() })
	port, err := pool.Take()
	if err != nil {
		t.Fatal(err)
	}
	address := ports.Addr(port)
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestServerChild$", "-test.timeout=3m")
	cmd.Env = slices.Concat(volumeEnv, []string{childEnv + "=" + dir, "PARTSTORE_ADMIN_LISTEN=" + address, "MINIO_DEFAULT_BUCKETS=store:download"})
	var log sharedBuffer
	cmd.Stderr = &log
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	s := volumeServer{T: t, kill: func() { _ = cmd.Process.Kill(); _ = cmd.Wait() }}
	t.Cleanup(func() {
		if s.kill(); t.Failed() {
			t.Log(log.String())
		}
	})
	if s.admin, err = admin.NewClient("http://"+address, ""); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		if url, ok := strings.CutPrefix(lines.Text(), "API: "); ok {
			s.url = url
			return s
		}
	}
	t.Fatal("the server did not start")
	return s
}

// await waits until the takeover has nothing left to do, and checks its state.
func (s volumeServer) await(want string) (got admin.Takeover) {
	s.Helper()
	testwait.For(s, "the takeover to come to rest", func() (err error) {
		got, err = admin.ShowTakeover.Call(s.Context(), s.admin, admin.None{})
		if err == nil && strings.HasSuffix(got.State, "ing") {
			err = fmt.Errorf("%+v", got)
		}
		return err
	})
	if got.State != want {
		s.Fatalf("want the state %s, got %+v", want, got)
	}
	return got
}

func (s volumeServer) free(discard bool) error {
	_, err := admin.FreeVolume.Call(s.Context(), s.admin, admin.FreeRequest{DiscardUncopied: discard})
	return err
}

func (s volumeServer) want(path, body string) {
	s.Helper()
	if _, got := expectS3(s.T, volumeRoot, "GET", s.url+path, 200); got != body {
		s.Errorf("GET %s: %.40q, want %.40q", path, got, body)
	}
}

func (s volumeServer) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// minioFiles returns the content of each file in a volume that is not Partstore's.
func minioFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case name == ".partstore":
			return fs.SkipDir
		case err != nil, e.IsDir(), strings.HasPrefix(name, ".partstore"):
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func putUser(w *volumetest.Writer, name string) {
	w.PutConfig("config/iam/users/"+name+"/identity.json", fmt.Appendf(nil, `{"version":1,"credentials":{"accessKey":%q,"secretKey":%[1]q,"status":"on"}}`, name))
	w.PutConfig("config/iam/policydb/users/"+name+".json", []byte(`{"version":1,"policy":"readwrite"}`))
}

func TestTakeOverAVolumeWithKills(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	w, large := volumetest.New(t, volumetest.Options{}), strings.Repeat("large", 300_000)
	w.Bucket("store", volumetest.Settings{})
	w.Bucket("registry", volumetest.Settings{})
	w.Put("store", "a", volumetest.Object{Data: []byte(large)})
	for _, key := range []string{"deleted", "overwritten", "by-minio"} {
		w.Put("store", key, volumetest.Object{Data: []byte("old"), Inline: true})
	}
	w.WriteFile("store/notes.txt", []byte("not MinIO's"))
	putUser(w, volumeUser)
	before := minioFiles(t, w.Dir)

	s := startOnVolume(t, w.Dir)
	expectS3(t, volumeUser, "GET", s.url+"/store/a", 200)
	expectS3(t, volumeRoot, "DELETE", s.url+"/store/deleted", 204)
	expectS3(t, volumeRoot, "PUT", s.url+"/store/overwritten", 200)
	s.kill()

	s = startOnVolume(t, w.Dir)
	s.await(admin.TakeoverCopied)
	expectS3(t, volumeRoot, "DELETE", s.url+"/registry", 204)
	s.kill()
	if !maps.Equal(before, minioFiles(t, w.Dir)) {
		t.Fatal("MinIO's files have changed")
	}
	if status, _, stderr := partd(t, volumeEnv, "config", "keys", "--data-dir", w.Dir); status != 0 {
		t.Errorf("config keys: %d, %q", status, stderr)
	}

	// MinIO runs again.
	w.WriteFile(".minio.sys/tmp/upload", nil)
	w.Put("store", "by-minio", volumetest.Object{Data: []byte("new"), ModTime: time.Now()})
	w.Put("store", "added", volumetest.Object{Data: []byte("added"), ModTime: time.Now()})
	putUser(w, "bob123456")
	s = startOnVolume(t, w.Dir)
	s.want("/store/by-minio", "new")
	s.await(admin.TakeoverCopied)

	// MinIO runs beside the server, as it can in another container.
	w.Put("store", "beside", volumetest.Object{Data: []byte("beside")})
	w.WriteFile(".minio.sys/tmp/beside", nil)
	if got := s.await(admin.TakeoverChanged); len(got.Changes) != 1 || s.free(false) == nil {
		t.Fatalf("want one change, and free to be refused: %+v", got)
	}
	_, err := admin.ResyncVolume.Call(t.Context(), s.admin, admin.None{})
	s.must(err)
	s.await(admin.TakeoverCopied)
	s.want("/store/beside", "beside")
	s.must(s.free(false))
	s.kill()

	s = startOnVolume(t, w.Dir)
	if got := s.await(admin.TakeoverFreed); !slices.Equal(got.Kept, []string{"store/notes.txt"}) {
		t.Errorf("kept %q", got.Kept)
	}
	left := minioFiles(t, w.Dir)
	if left[".minio.sys/config/iam/users/bob123456/identity.json/xl.meta"] == "" {
		t.Error("MinIO's identity files are deleted")
	}
	maps.DeleteFunc(left, func(name, _ string) bool { return strings.HasPrefix(name, ".minio.sys/config/") })
	if len(left) != 2 || !strings.Contains(left[".minio.sys/format.json"], "moved-to-partstore") {
		t.Errorf("left in the volume: %q", slices.Sorted(maps.Keys(left)))
	}
	for path, body := range map[string]string{"/store/a": large, "/store/overwritten": "", "/store/by-minio": "new", "/store/added": "added"} {
		s.want(path, body)
	}
	expectS3(t, "bob123456", "GET", s.url+"/store/deleted", 404)
	expectS3(t, volumeRoot, "HEAD", s.url+"/registry", 404)
}

func TestFreeKeepsWhatHasNoVerifiedCopy(t *testing.T) {
	t.Parallel()
	w := volumetest.New(t, volumetest.Options{})
	w.Bucket("photos", volumetest.Settings{})
	w.Put("photos", "rots", volumetest.Object{Data: []byte("data")})
	w.Put("photos", "secret", volumetest.Object{Data: []byte("data"), SSEC: true})
	s := startOnVolume(t, w.Dir)
	if got := s.await(admin.TakeoverIncomplete); got.Failed != 1 || s.free(true) == nil {
		t.Fatalf("want one failure, and free to be refused: %+v", got)
	}
	_, err := s.admin.DropFailed(t.Context(), "photos")
	s.must(err)
	_, err = s.admin.FinishMigration(t.Context(), "photos")
	s.must(err)
	w.DamageData("photos", "rots")
	before := minioFiles(t, w.Dir)

	s.must(s.free(false))
	got := s.await(admin.TakeoverIncomplete)
	if names := strings.Join(got.Uncopied, "\n"); !strings.Contains(names, "photos/secret") || !strings.Contains(names, "photos/rots") || !maps.Equal(before, minioFiles(t, w.Dir)) {
		t.Fatalf("want both objects named, and no file deleted: %+v", got)
	}
	s.must(s.free(true))
	s.await(admin.TakeoverFreed)
	s.want("/photos/rots", "data")
}

func TestAVolumeIsRefusedBeforeAnythingIsWritten(t *testing.T) {
	w := volumetest.New(t, volumetest.Options{KMSKey: volumetest.KMSKey})
	putUser(w, volumeUser)
	status, _, stderr := partd(t, append([]string{"MINIO_KMS_SECRET_KEY=" + volumetest.OtherKMSKey}, volumeEnv...), "server", w.Dir, "--address", miniocompat.FreePort)
	if entries, _ := os.ReadDir(w.Dir); status != exitError || !strings.Contains(stderr, "cannot start on the MinIO volume") || len(entries) != 1 {
		t.Errorf("%d, %q, with %d entries in the volume", status, stderr, len(entries))
	}
}
