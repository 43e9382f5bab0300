package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup"
)

// repairSite is a cluster, a backup directory, and what clients expect to read.
type repairSite struct {
	realNode
	dir     string
	objects map[string]string // by path and query
	random  *rand.ChaCha8
}

func startRepairSite(t *testing.T, nodes, drives int, scheme layout.Scheme) *repairSite {
	s := &repairSite{dir: t.TempDir(), objects: map[string]string{}, random: rand.NewChaCha8([32]byte{})}
	s.realNode = realNode{t, testcluster.Start(t, nodes, scheme, func(cfg *node.Config) {
		cfg.HealInterval = 200 * time.Millisecond
		for i := 1; i < drives; i++ {
			cfg.StoreDirs = append(cfg.StoreDirs, fmt.Sprint(cfg.DataDir, "-drive", i))
			os.MkdirAll(cfg.StoreDirs[i-1], 0o700)
		}
	})}
	s.must("bucket create plain")
	s.must("bucket create kept --versioning")
	return s
}

func (s *repairSite) request(method, target, body string, header ...string) testnodes.Response {
	s.t.Helper()
	r, err := s.cluster.S3(1).OK(s.t.Context(), method, target, body, header...)
	s.cluster.Must(err)
	return r
}

func (s *repairSite) data(size int) string {
	b := make([]byte, size)
	s.random.Read(b)
	return string(b)
}

func (s *repairSite) put(path string, size int, header ...string) {
	body := s.data(size)
	if version := s.request(http.MethodPut, path, body, header...).Header.Get("X-Amz-Version-Id"); version != "" {
		path += "?versionId=" + version
	}
	s.objects[path] = body
}

func (s *repairSite) putEncrypted(path string, size int) {
	s.put(path, size, "X-Amz-Server-Side-Encryption", "AES256")
}

// openUpload uploads one part, and returns the target of further requests and the part's ETag.
func (s *repairSite) openUpload(path, body string) (target, etag string) {
	created := s.request(http.MethodPost, path+"?uploads", "")
	target = path + "?uploadId=" + regexp.MustCompile("<UploadId>([^<]+)").FindStringSubmatch(created.Body)[1]
	return target, s.request(http.MethodPut, target+"&partNumber=1", body).Header.Get("ETag")
}

// unreadable downloads every object, and returns those that fail.
func (s *repairSite) unreadable() (failed []string) {
	var mu sync.Mutex
	var reads errgroup.Group
	reads.SetLimit(32)
	for target, want := range s.objects {
		reads.Go(func() error {
			r, err := s.cluster.S3(1).OK(s.t.Context(), http.MethodGet, target, "")
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = append(failed, target)
			} else if r.Body != want {
				return fmt.Errorf("%s has the wrong data", target)
			}
			return nil
		})
	}
	s.cluster.Must(reads.Wait())
	slices.Sort(failed)
	return failed
}

func (s *repairSite) wantUnreadable(want ...string) {
	s.t.Helper()
	if got := s.unreadable(); !slices.Equal(got, want) {
		s.t.Fatalf("unreadable: %q, want %q", got, want)
	}
}

// erase empties drives of a node while it is stopped.
func (s *repairSite) erase(node int, drives ...int) {
	s.cluster.Must(s.cluster.Stop(node))
	for _, drive := range drives {
		s.cluster.Must(os.RemoveAll(fmt.Sprint(s.cluster.Dir(node), "-drive", drive)))
	}
	s.cluster.Must(s.cluster.Start(node))
	s.cluster.Eventually("the node has started", func() bool { _, err := s.cluster.Admin(node).Buckets(s.t.Context()); return err == nil })
}

// followAdvice replaces the erased drives of node 1 as in the guide, to which a repair refers when no group accepts writes.
func (s *repairSite) followAdvice(drives int) {
	s.t.Helper()
	status, _, stderr := s.run("backup repair", s.dir)
	if status != 1 || !strings.Contains(stderr, `"Repair lost objects"`) || strings.Contains(stderr, "allow-data-loss") {
		s.t.Fatalf("status %d: %s", status, stderr)
	}
	for drive := 1; drive <= drives; drive++ {
		dir := fmt.Sprintf("%s-drive%d", s.cluster.Dir(1), drive)
		s.replaceDrive(fmt.Sprintf("drive replace node1:%s --with %[1]s --override allow-data-loss", dir))
	}
}

// replaceDrive runs a command once the drive's node has finished starting.
func (s *repairSite) replaceDrive(command string) {
	s.cluster.Await(command, func() error {
		if status, _, stderr := s.run(command, "--yes", "--allow-unmounted"); status != 0 {
			return errors.New(stderr)
		}
		return nil
	})
}

func (s *repairSite) repair(wantStatus int, flags ...string) (r repairReport) {
	s.t.Helper()
	status, stdout, stderr := s.run("backup repair -o json", append(flags, s.dir)...)
	if err := json.Unmarshal([]byte(stdout), &r); err != nil || status != wantStatus || r.Complete && status != 0 {
		s.t.Fatalf("status %d, want %d:\n%s%s", status, wantStatus, stdout, stderr)
	}
	return r
}

func (s *repairSite) tokenClient() *admin.Client {
	c, err := clientOf(s.t.Context(), "http://"+s.cluster.Addrs(1).Admin, "", nil, nil)
	s.cluster.Must(err)
	return c
}

func (s *repairSite) awaitHealth() {
	s.cluster.AwaitStatus(1, "health is ok", func(status admin.Status) bool { return status.Health == admin.HealthOK })
}

func missingKeys(r repairReport) string {
	var keys []string
	for _, o := range r.Missing {
		keys = append(keys, o.Key+":"+string(o.Reason))
	}
	return strings.Join(keys, " ")
}

func TestBackupRepairOfOneNode(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	const large = 1<<20 + 1 // has a chunk on every drive
	s := startRepairSite(t, 1, 3, layout.Scheme{Data: 2, Parity: 1})
	for _, path := range []string{"/kept/a", "/kept/a", "/plain/deleted", "/plain/replaced"} {
		s.put(path, large)
	}
	s.put("/plain/empty", 0)
	s.putEncrypted("/plain/secret", 5*large)
	part := s.data(large)
	upload, etag := s.openUpload("/plain/open", part)
	s.must("backup create", s.dir)
	s.want(0, "Stored 0 parts", "backup repair", s.dir)

	s.request(http.MethodPut, "/plain/copy", "", "X-Amz-Copy-Source", "/plain/replaced")
	s.objects["/plain/copy"] = s.objects["/plain/replaced"]
	s.put("/plain/replaced", large)
	s.request(http.MethodDelete, "/plain/deleted", "")
	delete(s.objects, "/plain/deleted")
	late, _ := s.openUpload("/plain/late", part)
	s.erase(1, 1, 2)
	s.followAdvice(2)

	s.want(1, "already has scheme 2+1", "backup repair --scheme 1+1", s.dir)
	s.want(2, "--scheme", "backup repair --scheme=", s.dir)
	s.want(3, "plain late open upload", "backup repair --dry-run", s.dir)
	r := s.repair(3, "--scheme=2+1")
	if r.NeededParts != 7 || r.StoredParts != 5 || missingKeys(r) != "late:not_in_backup replaced:not_in_backup" {
		t.Fatalf("%+v", r)
	}
	s.request(http.MethodPost, upload,
		"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part></CompleteMultipartUpload>")
	s.objects["/plain/open"] = part
	s.wantUnreadable("/plain/replaced")
	s.wantS3(http.StatusNotFound, rootKey, "GET /plain/deleted", "")
	s.want(3, "INCOMPLETE: 2 parts", "backup repair", s.dir)

	s.put("/plain/replaced", 1)
	s.request(http.MethodDelete, late, "")
	s.want(0, "The repair is complete", "backup repair", s.dir)
	s.awaitHealth()
	if events := s.must("events"); strings.Count(events, "from a backup") != 1 {
		t.Errorf("want one event of the repair:\n%s", events)
	}
}

// attempts returns the attempt of each object.
func (s *repairSite) attempts() map[string]layout.AttemptID {
	attempts := map[string]layout.AttemptID{}
	for path := range s.objects {
		report, err := s.cluster.Admin(1).InspectVersion(s.t.Context(), "plain", filepath.Base(path), "")
		s.cluster.Must(err)
		attempts[path] = report.Parts[0].Attempt
	}
	return attempts
}

func TestBackupRepairOfThreeNodes(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startRepairSite(t, 3, 2, layout.Scheme{Data: 2, Parity: 1})
	for i := range 40 {
		s.putEncrypted(fmt.Sprint("/plain/", i), 1+i*i*500)
	}
	s.must("wait --for clean")
	s.must("backup create", s.dir)
	s.must("repair pause")
	before := s.attempts()
	s.erase(2, 1)
	s.cluster.Must(s.cluster.Stop(3))
	s.cluster.Eventually("a leader", func() bool { _, err := s.cluster.Admin(1).Buckets(t.Context()); return err == nil })
	lost := s.unreadable()

	r := s.repair(0)
	s.wantUnreadable()
	changed := s.attempts()
	maps.DeleteFunc(changed, func(path string, id layout.AttemptID) bool { return before[path] == id })
	if got := slices.Sorted(maps.Keys(changed)); len(lost) == 0 || !slices.Equal(got, lost) || r.NeededParts != int64(len(lost)) {
		t.Fatalf("needed %d parts and stored %q, but lost %q", r.NeededParts, got, lost)
	}

	s.cluster.Must(s.cluster.Start(3))
	s.erase(3, 1)
	s.cluster.AwaitEachOther()
	for _, node := range []int{2, 3} {
		dir := s.cluster.Dir(node) + "-drive1"
		s.replaceDrive(fmt.Sprintf("drive replace node%d:%s --with %[2]s --override allow-data-loss", node, dir))
	}
	s.must("repair resume")
	s.awaitHealth()
	s.wantUnreadable()
}

// damageBackup changes the first byte of some data in a folder of the backup directory.
func (s *repairSite) damageBackup(folder, data string) {
	segments, _ := filepath.Glob(filepath.Join(s.dir, folder, "segments", "*"))
	for _, name := range segments {
		b, err := os.ReadFile(name)
		s.cluster.Must(err)
		damaged := strings.ReplaceAll(string(b), data, string([]byte{^data[0]})+data[1:])
		s.cluster.Must(os.WriteFile(name, []byte(damaged), 0o600))
	}
}

func TestBackupRepairOfCorruption(t *testing.T) {
	t.Parallel()
	s := startRepairSite(t, 1, 1, layout.Scheme{})
	for _, path := range []string{"/plain/intact", "/plain/once", "/plain/twice"} {
		s.put(path, 1000)
	}
	s.must("backup create", s.dir)
	s.must("backup create", s.dir)
	s.cluster.Must(os.Truncate(filepath.Join(s.dir, "2.json"), 10))
	s.cluster.Must(os.Truncate(filepath.Join(s.dir, "2.json.copy"), 10))
	s.cluster.Damage(1, []byte(s.objects["/plain/once"]))
	s.cluster.Damage(1, []byte(s.objects["/plain/twice"]))
	s.damageBackup("chunks", s.objects["/plain/twice"])
	s.wantUnreadable("/plain/once", "/plain/twice")
	s.await(true, "once", "object lost")
	s.await(true, "twice", "object lost")
	s.must("repair pause")
	s.restart()

	if r := s.repair(3); r.StoredParts != 1 || missingKeys(r) != "twice:damaged_in_backup" || len(r.Warnings) != 1 {
		t.Errorf("%+v", r)
	}
	s.wantUnreadable("/plain/twice")
	startRepairSite(t, 1, 1, layout.Scheme{}).want(1, "backups of another cluster", "backup repair", s.dir)
}

func TestBackupRepairAfterGrowth(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startRepairSite(t, 1, 1, layout.Scheme{})
	s.put("/plain/old", 1000)
	s.must("backup create", s.dir)
	s.cluster.Add()
	s.cluster.AwaitStatus(1, "both drives are used", func(status admin.Status) bool {
		return status.Stores.Up == 2 && status.Groups.Empty == 0
	})
	s.must("wait --for clean") // a part can be written twice while its slots move, and Damage would hit the discarded copy
	s.put("/plain/new", 1000)
	s.must("wait --for clean")
	s.must("backup create", s.dir)
	for _, data := range s.objects {
		s.damageBackup("parts", data)
		s.cluster.Damage(1, []byte(data))
		s.cluster.Damage(2, []byte(data))
	}
	s.wantUnreadable("/plain/new", "/plain/old")
	s.cluster.Eventually("both parts are listed", func() bool { return len(s.neededParts()) == 2 })

	if r := s.repair(3); missingKeys(r) != "new:damaged_in_backup" {
		t.Errorf("%+v", r)
	}
	s.wantUnreadable("/plain/new") // the other is also in the chunks of the first backup
}

// fillAndLose backs up small objects, and replaces the drives that have all copies of about a third of them.
func (s *repairSite) fillAndLose(objects int) {
	var puts errgroup.Group
	puts.SetLimit(64)
	for i := range objects {
		path, body := fmt.Sprint("/plain/", i), s.data(100)
		s.objects[path] = body
		puts.Go(func() error { _, err := s.cluster.S3(1).OK(s.t.Context(), http.MethodPut, path, body); return err })
	}
	s.cluster.Must(puts.Wait())
	s.must("backup create", s.dir)
	s.erase(1, 1, 2)
	s.followAdvice(2)
}

func TestBackupRepairContinues(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startRepairSite(t, 1, 3, layout.Scheme{Data: 2, Parity: 1})
	s.fillAndLose(900)
	client := s.tokenClient()
	whenStoring := func(do func()) nodebackup.Progress {
		once := sync.OnceFunc(do)
		return func(status nodebackup.Status) {
			if status.Total > 0 {
				once()
			}
		}
	}

	// The client dies in the middle of its second part.
	parts := s.neededParts()
	needed := int64(len(parts))
	stream := s.streamOf(s.savedPart(parts[0]), s.savedPart(parts[1]))
	stream.Truncate(stream.Len() - 60)
	if _, err := admin.StoreParts.Upload(t.Context(), client, admin.None{}, stream); err == nil {
		t.Error("a stream without its end was accepted")
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if r, err := nodebackup.Repair(ctx, client, s.dir, nodebackup.RepairOptions{Progress: whenStoring(cancel)}); err == nil || r.Complete {
		t.Fatalf("interrupted: %+v, %v", r, err)
	}

	kill := func() { s.cluster.Must(s.cluster.Kill(1)) }
	const retryFor = 15 * time.Second // it also limits the probes before the kill, which a busy node must not miss
	r, err := nodebackup.Repair(t.Context(), client, s.dir, nodebackup.RepairOptions{Progress: whenStoring(kill), RetryFor: retryFor})
	if !errors.Is(err, admin.ErrUnavailable) || r.Complete {
		t.Fatalf("without the node: %+v, %v", r, err)
	}

	s.cluster.Must(s.cluster.Start(1))
	var restart errgroup.Group
	r, err = nodebackup.Repair(t.Context(), client, s.dir, nodebackup.RepairOptions{Progress: whenStoring(func() {
		kill()
		restart.Go(func() error { return s.cluster.Start(1) })
	})})
	if err := errors.Join(err, restart.Wait()); err != nil || !r.Complete || r.StoredParts != needed-1 {
		t.Fatalf("of %d parts: %+v, %v", needed, r, err)
	}
	s.wantUnreadable()
}
