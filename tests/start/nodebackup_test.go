package start

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
	"github.com/partstore/partstore/node/datadir"
)

// s3User sends S3 requests to a machine, and does not retry.
type s3User struct {
	m           machine
	key, secret string
}

func (m machine) root() s3User {
	s := m.secrets()
	return s3User{m, s.AccessKeyID, s.SecretAccessKey}
}

// on returns the same user on another machine.
func (u s3User) on(m machine) s3User { return s3User{m, u.key, u.secret} }

// send takes headers as names and values. A failed connection has the status 0.
func (u s3User) send(method, path, body string, headers ...string) (status int, response string, _ http.Header) {
	s3 := testnodes.S3{URL: "http://" + u.m.addr() + ":9000", HTTP: client}
	r, err := s3.As(u.key, u.secret).Do(u.m.t.Context(), method, path, body, headers...)
	if err != nil {
		return 0, err.Error(), nil
	}
	return r.Status, r.Body, r.Header
}

func (u s3User) ok(method, path, body string, headers ...string) (string, http.Header) {
	u.m.t.Helper()
	status, response, header := u.send(method, path, body, headers...)
	if status/100 != 2 {
		u.m.t.Fatalf("%s %s: %d %.300s", method, path, status, response)
	}
	return response, header
}

func (u s3User) want(path, want string) {
	u.m.t.Helper()
	if got, _ := u.ok(http.MethodGet, path, ""); got != want {
		u.m.t.Fatalf("%s has %d bytes that are not the %d expected ones", path, len(got), len(want))
	}
}

// ctl runs partctl, which must exit with a status and print each text.
func (m machine) ctl(status int, args []string, texts ...string) string {
	m.t.Helper()
	out, got := m.ask(args...)
	if got != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		m.t.Fatalf("partctl %q exits with %d; want %d and the texts %q:\n%s", args, got, status, texts, out)
	}
	return out
}

func words(args ...string) []string { return args }

// noise is data that depends only on seed.
func noise(seed, size int) string {
	b := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)}).Read(b)
	return string(b)
}

const backupToken = "a-token-for-the-backup-tests"

// servesBackups starts a node with eager garbage collection, whose admin API the test can reach.
func (m machine) servesBackups(args ...string) (*process, *admin.Client) {
	m.t.Helper()
	tokens := filepath.Join(m.t.TempDir(), "token")
	must(m.t, os.WriteFile(tokens, []byte(backupToken), 0o600))
	p := m.partd(slices.Concat(eagerGC, words("--admin-listen", "0.0.0.0:7073", "--admin-token-file", tokens), args)...).ready()
	c, err := admin.NewClient("http://"+m.addr()+":7073", backupToken)
	must(m.t, err)
	return p, c
}

// change is step i of a writer: it deletes or overwrites one key of a plain or a versioned bucket.
func change(i int) (path, body string, deletes bool) {
	path = fmt.Sprintf("/%s/key%d", []string{"plain", "versioned"}[i%2], i*7%23)
	if i%5 == 4 {
		return path, "", true
	}
	return path, noise(i, 1+i*7919%(1<<(i%20))), false
}

func TestABackupUnderLoadRestoresOneInstant(t *testing.T) {
	testtier.Gate(t)
	all, dir := machines(t, 2), filepath.Join(t.TempDir(), "backup")
	drives := []string{t.TempDir(), t.TempDir()}
	p, node := all[0].servesBackups("--store-dirs", strings.Join(drives, ","))
	root := all[0].root()
	root.ok(http.MethodPut, "/plain", "")
	root.ok(http.MethodPut, "/versioned", "", "x-amz-bucket-object-lock-enabled", "true")
	until := time.Now().Add(48 * time.Hour).UTC().Format(time.RFC3339)
	_, locked := root.ok(http.MethodPut, "/versioned/locked", "kept", "x-amz-object-lock-mode", "COMPLIANCE", "x-amz-object-lock-retain-until-date", until,
		"x-amz-object-lock-legal-hold", "ON", "x-amz-server-side-encryption", "AES256")
	tokenFile := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(tokenFile, []byte(backupToken), 0o600))
	var key struct{ ID, Secret string }
	must(t, json.Unmarshal([]byte(all[0].ctl(0, words("key", "create", "--bucket", "versioned", "-o", "json", "--token-file", tokenFile))), &key))
	started, _ := root.ok(http.MethodPost, "/plain/upload?uploads", "")
	upload, _, _ := strings.Cut(line(started, "<UploadId>"), "<")
	_, part := root.ok(http.MethodPut, "/plain/upload?partNumber=1&uploadId="+upload, "a part")

	var done atomic.Int64
	var stopped atomic.Bool
	var writer sync.WaitGroup
	var versions []string // of each step
	writer.Go(func() {
		for i := 0; !stopped.Load(); i++ {
			path, body, deletes := change(i)
			status, response, header := root.send(map[bool]string{false: http.MethodPut, true: http.MethodDelete}[deletes], path, body)
			if status/100 != 2 {
				t.Errorf("step %d failed during the backup: %d %s", i, status, response)
				stopped.Store(true)
			}
			versions = append(versions, header.Get("x-amz-version-id"))
			done.Add(1)
		}
	})
	stop := func() { stopped.Store(true); writer.Wait() }
	t.Cleanup(stop)
	advance := func() int { // enough steps to overwrite every key twice
		want := done.Load() + 100
		p.Eventually("more writes", func() bool { return done.Load() >= want || stopped.Load() })
		return int(done.Load())
	}
	earliest, latest, stage := advance(), 0, ""
	created, err := nodebackup.Create(t.Context(), node, dir, nodebackup.CreateOptions{Progress: func(s nodebackup.Status) {
		if s.Stage == "Verifying metadata" {
			latest = int(done.Load()) + 1
		}
		if s.Stage != stage {
			stage = s.Stage
			advance()
		}
	}})
	stop()
	if err != nil || created.Damage.MissingChunks+created.LostParts > 0 {
		t.Fatalf("%+v, %v", created, err)
	}
	p.Eventually("garbage collection after the backup", func() bool {
		g, err := node.Garbage(t.Context())
		return err == nil && g.Entries == 0
	})
	p.Stop(syscall.SIGKILL)

	drives = []string{t.TempDir(), t.TempDir()}
	all[1].ctl(0, words("backup", "restore", dir, "--data-dir", all[1].dir, "--drive-dirs", strings.Join(drives, ",")),
		"partctl registry release", "bucket versioned", "--store-dirs "+drives[0])
	restored := all[1].partd("serve", "--store-dirs", strings.Join(drives, ",")).ready()
	root = root.on(all[1])
	found := map[string]string{}
	for i := range 46 { // every key
		path, _, _ := change(i)
		if status, body, _ := root.send(http.MethodGet, path, ""); status == http.StatusOK {
			found[path] = body
		} else if status != http.StatusNotFound {
			t.Fatalf("%s: %d %s", path, status, body)
		}
	}
	instant, model := -1, map[string]string{}
	for i := 0; i <= latest && instant < 0; i++ {
		if i >= earliest && maps.Equal(model, found) {
			instant = i
		}
		path, body, deletes := change(i)
		if model[path] = body; deletes {
			delete(model, path)
		}
	}
	if instant < 0 {
		t.Fatalf("the restored objects are not those after any of steps %d to %d", earliest, latest)
	}
	app := s3User{all[1], key.ID, key.Secret}
	for i, version := range versions {
		path, body, deletes := change(i)
		if version == "" || deletes {
			continue
		}
		if i < instant {
			app.want(path+"?versionId="+version, body)
		} else if status, _, _ := app.send(http.MethodGet, path+"?versionId="+version, ""); status != http.StatusNotFound {
			t.Errorf("the version of step %d returns %d, but the backup is of step %d", i, status, instant)
		}
	}
	if status, _, _ := app.send(http.MethodGet, "/plain?list-type=2", ""); status != http.StatusForbidden {
		t.Errorf("the limited key lists another bucket: %d", status)
	}
	root.ok(http.MethodPost, "/plain/upload?uploadId="+upload,
		"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+part.Get("ETag")+"</ETag></Part></CompleteMultipartUpload>")
	root.want("/plain/upload", "a part")

	all[1].ctl(0, words("registry", "release"))
	body, header := root.ok(http.MethodGet, "/versioned/locked", "")
	status, _, _ := root.send(http.MethodDelete, "/versioned/locked?versionId="+locked.Get("x-amz-version-id"), "")
	if body != "kept" || header.Get("x-amz-object-lock-mode") != "COMPLIANCE" || header.Get("x-amz-object-lock-legal-hold") != "ON" || status != http.StatusForbidden {
		t.Errorf("the locked, encrypted object: %q, %v; deleting it returns %d", body, header, status)
	}
	restored.health("restore_hold", false)
	all[1].ctl(0, words("wait", "--for", "healthy"))
	all[1].ctl(0, words("backup", "create", dir), "Backup 2 is complete and verified") // the restored cluster continues the directory
}

// usage returns the bytes that the files of a directory take on its drive.
func usage(t *testing.T, dir string) (bytes int64) {
	t.Helper()
	must(t, filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			bytes += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return err
	}))
	return bytes
}

// putAll stores noise under the keys 0 to n-1 of the bucket "objects".
func (u s3User) putAll(n, seed, size int) {
	var writers sync.WaitGroup
	for first := range 16 {
		writers.Go(func() {
			for i := first; i < n; i += 16 {
				if status, response, _ := u.send(http.MethodPut, fmt.Sprint("/objects/", i), noise(seed+i, size)); status != http.StatusOK {
					u.m.t.Errorf("PUT %d: %d %s", i, status, response)
				}
			}
		})
	}
	writers.Wait()
}

func (u s3User) wantAll(n, seed, size int) {
	u.m.t.Helper()
	for i := range n {
		u.want(fmt.Sprint("/objects/", i), noise(seed+i, size))
	}
}

func TestASecondBackupCopiesOnlyWhatChanged(t *testing.T) {
	testtier.Slow(t)
	for name, set := range map[string]struct{ objects, size int }{"large": {200, 300 << 10}, "small": {admin.MaxBackupChunks + 500, 1 << 10}} {
		t.Run(name, func(t *testing.T) {
			all, dir := machines(t, 2), filepath.Join(t.TempDir(), "backup")
			all[0].partd("serve").ready()
			root := all[0].root()
			root.ok(http.MethodPut, "/objects", "")
			root.putAll(set.objects, 0, set.size)
			all[0].ctl(0, words("backup", "create", dir), "100%", "Backup 1 is complete and verified", "same file system")
			first := usage(t, dir)
			root.putAll(set.objects/100, 1<<20, set.size)
			var second nodebackup.Created
			must(t, json.Unmarshal([]byte(all[0].ctl(0, words("backup", "create", dir, "-o", "json"))), &second))
			added, data := usage(t, dir)-first, int64(set.objects*set.size)
			t.Logf("the second backup copied %.1f%% of the data", 100*float64(second.Copied)/float64(data))
			if added > first/20 || second.Copied > data/20 {
				t.Errorf("after 1%% of %d bytes changed, the backup copied %d, and its directory of %d grew by %d", data, second.Copied, first, added)
			}

			all[1].ctl(0, words("backup", "restore", dir, "--data-dir", all[1].dir))
			all[1].partd("serve").ready()
			root.on(all[1]).wantAll(set.objects/100, 1<<20, set.size)
			for i := set.objects / 100; i < set.objects; i += 1 + set.objects/500 {
				root.on(all[1]).want(fmt.Sprint("/objects/", i), noise(i, set.size))
			}
		})
	}
}

func TestOldBackupsAreDeletedWithTheirData(t *testing.T) {
	testtier.Slow(t)
	m, dir := machines(t, 1)[0], filepath.Join(t.TempDir(), "backup")
	p := m.partd("serve").ready()
	root := m.root()
	root.ok(http.MethodPut, "/objects", "")
	const objects, size = 8, 1 << 20
	for round := 1; round <= 4; round++ {
		root.putAll(objects, round*100, size)
		args := words("backup", "create", dir)
		if round == 1 {
			args = append(args, "--keep", "2")
		}
		m.ctl(0, args)
	}
	var listed []struct{ Number int }
	must(t, json.Unmarshal([]byte(m.ctl(0, words("backup", "list", dir, "-o", "json"))), &listed))
	if used := usage(t, dir); fmt.Sprint(listed) != "[{3} {4}]" || used > 5*objects*size/2 {
		t.Errorf("the directory has the backups %v in %d bytes", listed, used)
	}

	m.ctl(1, words("backup", "restore", dir), "add --replace")
	m.ctl(1, words("backup", "restore", dir, "--replace"), "stop the node first")
	m.ctl(1, words("backup", "restore", dir, "--backup", "2"), "has no backup 2")
	root.wantAll(objects, 400, size)
	p.Stop(syscall.SIGTERM)
	m.ctl(0, words("backup", "restore", dir, "--backup", "3", "--replace"), datadir.ReplacedPrefix)
	m.partd("serve").ready()
	root.wantAll(objects, 300, size)
	if old, _ := filepath.Glob(filepath.Join(m.dir, datadir.ReplacedPrefix+"*", datadir.IdentityFile)); len(old) != 1 {
		t.Errorf("the replaced node is in %q", old)
	}
}

func TestABackupDirectoryIsNotGivenToAnotherCluster(t *testing.T) {
	testtier.Slow(t)
	all, dir, used := machines(t, 2), filepath.Join(t.TempDir(), "backup"), t.TempDir()
	for _, m := range all {
		m.partd("serve").ready()
	}
	all[0].ctl(0, words("backup", "create", dir))
	all[1].ctl(1, words("backup", "create", dir, "--keep", "1"), "another cluster")
	all[0].ctl(0, words("backup", "verify", dir), "Backup 1 is intact")
	must(t, os.WriteFile(filepath.Join(used, "notes"), nil, 0o600))
	all[0].ctl(1, words("backup", "create", used), `contains "notes"`)
	all[0].ctl(1, words("backup", "restore", dir, "--data-dir", used, "--replace"), `contains "notes"`)
	all[0].ctl(1, words("backup", "create", filepath.Join(used, "unmounted", "node1")), "mounted")
}

// flip damages the place in the files under dir that holds text.
func flip(t *testing.T, dir, text string) {
	t.Helper()
	flipped := false
	must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		at := strings.Index(string(b), text)
		if err != nil || at < 0 {
			return err
		}
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = f.WriteAt([]byte{b[at] ^ 1}, int64(at))
		flipped = true
		return errors.Join(err, f.Close())
	}))
	if !flipped {
		t.Fatalf("%s does not hold the text", dir)
	}
}

func TestDamageInABackupIsReportedAndRepaired(t *testing.T) {
	testtier.Slow(t)
	all, dir := machines(t, 2), filepath.Join(t.TempDir(), "backup")
	m := all[0]
	p := m.partd("serve").ready()
	root := m.root()
	root.ok(http.MethodPut, "/objects", "")
	const size = 600 << 10
	root.putAll(3, 0, size)
	m.ctl(0, words("backup", "create", dir))

	flip(t, dir, noise(1, 64))
	flip(t, filepath.Join(dir, "chunks", "store"), "PSST")
	m.ctl(3, words("backup", "verify", dir), "objects/1 ")
	all[1].ctl(3, words("backup", "restore", dir, "--data-dir", all[1].dir), "objects/1 ")
	all[1].ctl(1, words("backup", "restore", dir, "--data-dir", all[1].dir, "--replace"), "nothing was restored", "--allow-data-loss")
	all[1].partd("serve").ready()
	root.on(all[1]).want("/objects/2", noise(2, size))
	m.ctl(0, words("backup", "create", dir), "replaced 1 damaged chunk in", "Backup 2 is complete and verified")
	m.ctl(0, words("backup", "verify", dir, "--backup", "1"), "Backup 1 is intact")

	flip(t, filepath.Join(dir, "1.registry"), "objects")
	flip(t, filepath.Join(dir, "1.registry.copy"), "objects")
	m.ctl(1, words("backup", "verify", dir), "damaged")
	if out := m.ctl(1, words("backup", "list", dir), "DAMAGED"); strings.Contains(out, "complete") {
		t.Errorf("backups without a registry are listed as complete:\n%s", out)
	}
	m.ctl(0, words("backup", "create", dir), "cannot be restored", "Backup 3 is complete and verified")
	m.ctl(0, words("backup", "create", dir))
	flip(t, filepath.Join(dir, "4.json"), "sealing_keys")
	m.ctl(3, words("backup", "verify", dir), "4.json is damaged, but its copy is intact")
	flip(t, filepath.Join(dir, "4.json.copy"), "sealing_keys")
	m.ctl(1, words("backup", "verify", dir), "4.json", "--backup")
	if out := m.ctl(1, words("backup", "list", dir), "4.json"); strings.Count(out, "DAMAGED") != 3 {
		t.Errorf("backups 1, 2 and 4 are not all listed as damaged:\n%s", out)
	}

	root.ok(http.MethodPut, "/objects/rotten", noise(9, size))
	flip(t, filepath.Join(m.dir, datadir.StoreDir), noise(9, 64))
	m.ctl(3, words("backup", "create", dir, "--keep", "1"), "objects/rotten ", "Backup 5 is INCOMPLETE")
	var listed []struct{ Number int }
	must(t, json.Unmarshal([]byte(m.ctl(0, words("backup", "list", dir, "-o", "json"))), &listed))
	if fmt.Sprint(listed) != "[{3} {5}]" { // 3 is the last one that can be restored without a lost part
		t.Errorf("the directory has the backups %v", listed)
	}
	p.Stop(syscall.SIGTERM)
}

func TestABackupKeepsTheDataOfDrivesThatHaveFailed(t *testing.T) {
	testtier.Slow(t)
	m, dir := machines(t, 1)[0], filepath.Join(t.TempDir(), "backup")
	drives := []string{t.TempDir(), t.TempDir()}
	serve := words("serve", "--store-dirs", strings.Join(drives, ","), "--scheme", "2+1")
	p := m.partd(serve...).ready()
	root := m.root()
	root.ok(http.MethodPut, "/objects", "")
	root.putAll(5, 0, 300<<10)
	m.ctl(0, words("backup", "create", dir))
	p.Stop(syscall.SIGTERM)
	for _, drive := range drives {
		must(t, errors.Join(os.RemoveAll(drive), os.Mkdir(drive, 0o700)))
	}
	p = m.partd(serve...)
	p.Eventually("the admin API", func() bool { _, status := m.ask("bucket", "list"); return status == 0 })
	m.ctl(0, words("backup", "create", dir, "--keep", "1"), "Deleted the old backup 1")
	p.Stop(syscall.SIGTERM)
	m.ctl(0, words("backup", "restore", dir, "--replace"))
	m.partd(serve...).ready()
	root.wantAll(5, 0, 300<<10)
}

func TestARestoreRebuildsTheChunksThatItsBackupLacks(t *testing.T) {
	testtier.Slow(t)
	m, dir := machines(t, 1)[0], filepath.Join(t.TempDir(), "backup")
	drives := []string{t.TempDir(), t.TempDir()}
	serve := words("serve", "--store-dirs", strings.Join(drives, ","), "--scheme", "2+1")
	startWithout := func(drive string) *process {
		must(t, errors.Join(os.RemoveAll(drive), os.Mkdir(drive, 0o700)))
		p := m.partd(serve...)
		p.Eventually("the admin API", func() bool { _, status := m.ask("bucket", "list"); return status == 0 })
		return p
	}
	p := m.partd(serve...).ready()
	root := m.root()
	root.ok(http.MethodPut, "/objects", "")
	root.putAll(20, 0, 300<<10+1)
	p.Stop(syscall.SIGTERM)
	p = startWithout(drives[0])
	m.ctl(3, words("backup", "create", dir), "has every object, but not all")
	p.Stop(syscall.SIGTERM)

	m.ctl(0, words("backup", "restore", dir, "--replace"), "were rebuilt")
	p = startWithout(drives[1]) // before the node could heal anything
	p.Eventually("a read", func() bool {
		status, _, _ := root.send(http.MethodGet, "/objects/0", "")
		return status == http.StatusOK
	})
	root.wantAll(20, 0, 300<<10+1)
}

func TestInterruptedBackupsAndRestoresLoseNothing(t *testing.T) {
	testtier.Slow(t)
	all, dir := machines(t, 2), filepath.Join(t.TempDir(), "backup")
	m := all[0]
	p := m.partd("serve").ready()
	root := m.root()
	root.ok(http.MethodPut, "/objects", "")
	const objects, size = 24, 1 << 20
	root.putAll(objects, 100, size)
	m.ctl(0, words("backup", "create", dir))
	root.putAll(objects, 200, size)

	// killed runs partctl until it prints a text.
	killed := func(on machine, text string, args ...string) {
		run := on.start(on.partctl(args...))
		run.Eventually(text, func() bool { return strings.Contains(run.Stderr.String(), text) })
		run.Stop(syscall.SIGKILL)
	}
	for _, stage := range []string{"Copying metadata", "Copying and verifying data"} {
		killed(m, stage, "backup", "create", dir)
		m.ctl(0, words("backup", "verify", dir, "--backup", "1"), "Backup 1 is intact")
	}
	m.ctl(0, words("backup", "create", dir), "is complete and verified")
	p.Stop(syscall.SIGKILL)

	restore := words("backup", "restore", dir, "--data-dir", all[1].dir, "--replace")
	for _, stage := range []string{"Restoring data", "Restoring metadata"} {
		killed(all[1], stage, restore...)
		if _, err := os.Stat(filepath.Join(all[1].dir, datadir.RestoringDir)); err == nil && datadir.LacksIdentity(all[1].dir) {
			if p := all[1].partd("serve"); p.Wait() == 0 || !strings.Contains(p.Stderr.String(), "has not finished") {
				t.Fatalf("a node starts from an unfinished restore: %s", p.Stderr.String())
			}
		}
	}
	all[1].ctl(0, restore)
	p = all[1].partd("serve").ready()
	root.on(all[1]).wantAll(objects, 200, size)
	p.Stop(syscall.SIGTERM)

	// A crash between the renames.
	must(t, os.Mkdir(filepath.Join(all[1].dir, datadir.RestoringDir), 0o700))
	must(t, os.WriteFile(filepath.Join(all[1].dir, datadir.RestoringDir, datadir.SwapMarker), nil, 0o600))
	must(t, os.RemoveAll(filepath.Join(all[1].dir, datadir.RegistryDir)))
	if p := all[1].partd("serve"); p.Wait() == 0 || !strings.Contains(p.Stderr.String(), "has not finished") {
		t.Fatalf("a node starts from mixed files: %s", p.Stderr.String())
	}
	earlier := filepath.Join(all[1].dir, datadir.ReplacedPrefix+"interrupted")
	must(t, os.Mkdir(earlier, 0o700))
	all[1].ctl(0, words("backup", "restore", dir, "--data-dir", all[1].dir, "--backup", "1"), earlier)
	all[1].partd("serve").ready()
	root.on(all[1]).wantAll(objects, 100, size)
}

func TestABackupFailsIfItsNodeRestarts(t *testing.T) {
	testtier.Slow(t)
	m, dir := machines(t, 1)[0], filepath.Join(t.TempDir(), "backup")
	p, node := m.servesBackups()
	_, err := nodebackup.Create(t.Context(), node, dir, nodebackup.CreateOptions{Progress: func(s nodebackup.Status) {
		if s.Total > 0 && s.Done == 0 {
			p.Stop(syscall.SIGKILL)
			p, _ = m.servesBackups()
		}
	}})
	if err == nil || !strings.Contains(err.Error(), "the node restarted") {
		t.Errorf("the backup ends with: %v", err)
	}
	m.ctl(1, words("backup", "verify", dir), "no complete backup")
}

func TestANodeWithoutChunksInItsDataDirectoryIsRestoredWithItsSettings(t *testing.T) {
	testtier.Slow(t)
	m, dir, etc, drive := machines(t, 1)[0], filepath.Join(t.TempDir(), "backup"), t.TempDir(), t.TempDir()
	settings, keys := filepath.Join(etc, "partstore.yaml"), filepath.Join(etc, "keys")
	text := fmt.Sprintf("# mine\nchunks_in_data_dir: false\nstore_dirs: [%s]\nsealing_keys_file: %s\n", drive, keys)
	must(t, errors.Join(os.WriteFile(settings, []byte(text), 0o600), os.WriteFile(keys, []byte(datadir.NewSecrets().SealingKeys), 0o600)))
	p := m.partd("serve", "--config", settings, "--zone", "it's here").ready()
	root := m.root()
	root.ok(http.MethodPut, "/probes/secret", "text", "x-amz-server-side-encryption", "AES256")
	root.ok(http.MethodPut, "/probes/kms", "text", "x-amz-server-side-encryption", "aws:kms")
	m.ctl(0, words("repair", "pause"))
	running, err := os.ReadFile(keys)
	must(t, errors.Join(err, os.WriteFile(keys, []byte(datadir.NewSecrets().SealingKeys), 0o600)))
	m.ctl(3, words("backup", "create", dir), "has been removed from sealing_keys", "INCOMPLETE")
	m.ctl(3, words("backup", "verify", dir), "has been removed from sealing_keys", "INCOMPLETE")
	must(t, os.WriteFile(keys, running, 0o600))
	m.ctl(0, words("backup", "create", dir))
	p.Stop(syscall.SIGKILL)
	must(t, errors.Join(os.RemoveAll(m.dir), os.RemoveAll(drive), os.Remove(keys), os.WriteFile(settings, []byte("newer"), 0o600)))

	m.ctl(1, words("backup", "restore", dir), "had a drive at "+drive)
	must(t, os.Mkdir(drive, 0o700))
	out := m.ctl(0, words("backup", "restore", dir), "partctl repair resume", settings+"."+datadir.ReplacedPrefix)
	if restored, _ := os.ReadFile(settings); string(restored) != text || !strings.Contains(m.file("restored-settings/environment"), "PARTSTORE_ZONE=") {
		t.Errorf("the settings are %q and %q", restored, m.file("restored-settings/environment"))
	}
	m.start(exec.Command("sh", "-c", `exec "$0/partd" serve `+line(out, "partd serve"), m.bin)).ready()
	root.want("/probes/secret", "text")
	root.want("/probes/kms", "text")
}

func TestEveryCommandSaysThatABackupLacksUnmigratedObjects(t *testing.T) {
	testtier.Slow(t)
	m, dir, secret := machines(t, 1)[0], filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "secret")
	m.partd("serve").ready()
	root := m.root()
	root.ok(http.MethodPut, "/probes/large", noise(1, 100_000))
	must(t, os.WriteFile(secret, []byte(root.secret), 0o600))
	m.ctl(0, words("wait", "--for", "upgraded"))
	m.ctl(0, append(strings.Fields("target add old --type s3 --url http://127.0.0.1:9000 --bucket probes --bandwidth 1B/s"), "--access-key-id", root.key, "--secret-file", secret))
	m.ctl(0, strings.Fields("migrate start --from old --bucket moved --wait 2m --for indexed"))

	const omission = "bucket moved is being migrated"
	m.ctl(3, words("backup", "create", dir), omission, "INCOMPLETE")
	m.ctl(3, words("backup", "verify", dir), omission, "INCOMPLETE")
	m.ctl(0, words("backup", "list", dir), "INCOMPLETE")
	m.ctl(3, words("backup", "restore", dir, "--data-dir", filepath.Join(t.TempDir(), "trial")), omission)
}

func TestTheLastBackupWithALostKeyIsKept(t *testing.T) {
	testtier.Slow(t)
	m, dir, keys := machines(t, 1)[0], filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "keys")
	serve := func(ring string) *process {
		must(t, os.WriteFile(keys, []byte(ring), 0o600))
		return m.partd("serve", "--sealing-keys-file", keys).ready()
	}
	p := serve(datadir.NewSecrets().SealingKeys)
	root := m.root()
	m.ctl(0, words("wait", "--for", "upgraded"))
	root.ok(http.MethodPut, "/probes/secret", "text", "x-amz-server-side-encryption", "AES256")
	root.ok(http.MethodPost, "/probes/open?uploads", "", "x-amz-server-side-encryption", "AES256")
	m.ctl(0, words("key", "create", "--bucket", "probes"))
	m.ctl(0, append(strings.Fields("target add other --type s3 --url http://127.0.0.1:9000 --bucket probes --access-key-id unused --secret-file"), keys))
	m.ctl(0, words("backup", "create", dir, "--keep", "1"), "complete and verified")
	p.Stop(syscall.SIGTERM)

	p = serve(datadir.NewSecrets().SealingKeys)
	m.ctl(3, words("backup", "create", dir), "4 objects, uploads, access keys, KMS key versions or targets cannot be decrypted", "INCOMPLETE")
	m.ctl(3, words("backup", "create", dir), "Deleted the old backup 2")
	m.ctl(3, words("backup", "verify", dir), "cannot be decrypted")
	m.ctl(3, words("backup", "restore", dir, "--data-dir", filepath.Join(t.TempDir(), "keyless")), "cannot be decrypted")
	p.Stop(syscall.SIGTERM)

	trial := filepath.Join(t.TempDir(), "trial")
	m.ctl(0, words("backup", "restore", dir, "--backup", "1", "--data-dir", trial))
	secrets, err := datadir.LoadSecrets(trial)
	must(t, err)
	serve(secrets.SealingKeys)
	root.want("/probes/secret", "text")
	m.ctl(0, words("backup", "create", dir), "Deleted the old backup 1", "complete and verified")
}
