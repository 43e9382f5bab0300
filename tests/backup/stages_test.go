package backup

import (
	"encoding/xml"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// expect sends a request to node 1. The response must have the status, and contain the text.
func (s *site) expect(status int, text, request, body string, header ...string) testnodes.Response {
	s.T.Helper()
	method, target, _ := strings.Cut(request, " ")
	r, err := s.S3(1).Do(s.T.Context(), method, target, body, header...)
	if err != nil || r.Status != status || !strings.Contains(r.Body, text) {
		s.T.Fatalf("%s = %d %.300s, %v; want %d %.50s", request, r.Status, r.Body, err, status, text)
	}
	return r
}

// refuses runs a partctl command that must fail with the text.
func (s *site) refuses(text string, args ...string) {
	s.T.Helper()
	if out, err := s.command(args...).CombinedOutput(); err == nil || !strings.Contains(string(out), text) {
		s.T.Fatalf("partctl %v: %v, want a refusal with %q\n%s", args, err, text, out)
	}
}

// lastDriveOf returns the ID of a node's last drive.
func (s *site) lastDriveOf(node int) string {
	s.T.Helper()
	nodes, err := s.Admin(1).Nodes(s.T.Context())
	s.Must(err)
	dirs := s.Config().DriveDirs(node)
	for _, n := range nodes.Nodes {
		for _, drive := range n.Stores {
			if strings.HasPrefix(drive.Dir, dirs[len(dirs)-1]) {
				return drive.ID.String()
			}
		}
	}
	s.T.Fatalf("the drives %v are not listed", dirs)
	return ""
}

// awaitNoWorkLeft waits until the garbage is freed, all slots have settled, and the cluster is healthy.
func (s *site) awaitNoWorkLeft() {
	s.T.Helper()
	s.Await("the garbage is freed", func() error {
		_ = s.command("gc", "run", "--override", "skip-grace").Run() // the queue shows whether it worked
		garbage, err := s.Admin(1).Garbage(s.T.Context())
		if err == nil && garbage.Entries > 0 {
			err = fmt.Errorf("the queue is %+v", garbage)
		}
		return err
	})
	s.AwaitStatus(1, "the cluster is healthy", func(got admin.Status) bool { return got.Health == admin.HealthOK && got.Groups.Moving == 0 })
}

// uploadWithBackups uploads the object /data/large, and makes a backup in a new directory after each of its parts.
func (s *site) uploadWithBackups(parts ...string) (dirs []string) {
	var upload struct {
		ID string `xml:"UploadId"`
	}
	s.Must(xml.Unmarshal([]byte(s.expect(http.StatusOK, "", "POST /data/large?uploads", "").Body), &upload))
	target, list := "/data/large?uploadId="+upload.ID, ""
	for i, part := range parts {
		r := s.expect(http.StatusOK, "", fmt.Sprintf("PUT %s&partNumber=%d", target, i+1), part)
		list += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, r.Header.Get("ETag"))
		if i == len(parts)-1 {
			s.expect(http.StatusOK, "", "POST "+target, "<CompleteMultipartUpload>"+list+"</CompleteMultipartUpload>")
		}
		dirs = append(dirs, filepath.Join(s.T.TempDir(), "backup"))
		s.partctl(0, nil, "backup", "create", dirs[i])
	}
	return dirs
}

// readProbe returns the status of MinIO's check that the cluster can be read.
func (s *site) readProbe() int {
	r, err := testnodes.S3{URL: s.S3(1).URL}.Do(s.T.Context(), http.MethodGet, "/minio/health/cluster/read", "")
	s.Must(err)
	return r.Status
}

// checkNotRestored checks that every way to read all of /data/large is refused, with the reason.
func (s *site) checkNotRestored() {
	s.T.Helper()
	if status := s.readProbe(); status != http.StatusServiceUnavailable {
		s.T.Errorf("the read probe answers %d", status)
	}
	const why = "partctl backup repair"
	s.expect(http.StatusOK, "", "HEAD /data/large", "")
	s.expect(http.StatusServiceUnavailable, why, "GET /data/large", "")
	s.expect(http.StatusServiceUnavailable, why, "PUT /data/copy", "", "X-Amz-Copy-Source", "/data/large")
	s.expect(http.StatusServiceUnavailable, why, "PUT /data/copy", "", "X-Amz-Copy-Source", "/data/large",
		"X-Amz-Server-Side-Encryption", "AES256")
	if _, err := s.Client(s.Nodes()).GetObject(s.T.Context(), "data", "large", ""); err == nil || !strings.Contains(err.Error(), why) {
		s.T.Errorf("the QingStor API answers %v", err)
	}
}

func TestEachStageOfARestore(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	old := startSite(t, shape{3, 1})
	old.expect(http.StatusOK, "", "PUT /data", "")
	old.expect(http.StatusOK, "", "PUT /data/empty", "")
	old.expect(http.StatusOK, "", "PUT /data/unwanted", "text")
	first, second := strings.Repeat("first", 1<<20), "second"
	dirs := old.uploadWithBackups(first, second)
	half, whole := dirs[0], dirs[1]
	old.destroy()

	s := old.restoreMetadata(whole, shape{3, 1})
	s.checkNotRestored()
	s.expect(http.StatusOK, "", "GET /data/empty", "")
	s.expect(http.StatusNoContent, "", "DELETE /data/unwanted", "")
	s.refuses("backup repair", "scheme", "set", "2+1", "--yes")
	s.refuses("needs 6 drives", "backup", "repair", whole, "--scheme", "4+2")
	s.partctl(anyVerdict, nil, "backup", "repair", whole, "--dry-run")
	s.AwaitStatus(1, "all nodes vote", func(got admin.Status) bool { return len(got.Voters) == 3 })
	s.refuses("only for a single node", "backup", "repair", whole, "--scheme", "1+0")
	third := s.lastDriveOf(3)
	s.Must(s.Kill(3))
	s.refuses("of node node3 is offline", "backup", "repair", whole)
	s.partctl(0, nil, "drive", "out", third, "--yes")
	s.Must(s.Start(3))
	s.AwaitReady()
	s.expect(http.StatusServiceUnavailable, "being restored", "PUT /data/new", "text")

	s.partctl(exitIncomplete, nil, "backup", "repair", half)
	s.checkNotRestored()
	s.expect(http.StatusPartialContent, first, "GET /data/large?partNumber=1", "")
	s.expect(http.StatusOK, "", "PUT /data/new", "text")
	s.refuses("already has scheme 1+1", "backup", "repair", whole, "--scheme", "2+1")
	s.partctl(0, nil, "drive", "in", third)
	s.AwaitStatus(1, "all drives are up", func(got admin.Status) bool { return got.Stores.Up == 3 })
	s.partctl(0, nil, "scheme", "set", "2+1", "--yes")

	s.partctl(0, nil, "backup", "repair", whole)
	s.expect(http.StatusOK, "", "PUT /data/copy", "", "X-Amz-Copy-Source", "/data/large")
	s.expect(http.StatusOK, first+second, "GET /data/copy", "")
	s.Eventually("the read probe passes", func() bool { return s.readProbe() == http.StatusOK })
	s.partctl(0, nil, "registry", "release")
	s.awaitNoWorkLeft()
}

func TestARepairedClusterBecomesHealthy(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	t.Run("with new drives", func(t *testing.T) {
		repairAfter(t, func(s *site) {
			x := trial{client: &client{site: s}, faults: rand.New(rand.NewPCG(1, 1))}
			x.loseDrives(3)
			s.AwaitStatus(1, "the object is lost", func(got admin.Status) bool { return reports(got, admin.ReasonObjectsLost) })
		})
	})
	t.Run("with the remaining drives", func(t *testing.T) {
		repairAfter(t, func(s *site) {
			drives := []string{s.lastDriveOf(1), s.lastDriveOf(2), s.lastDriveOf(3)}
			for i := 1; i <= s.Nodes(); i++ {
				s.Must(s.Kill(i))
				s.Must(os.RemoveAll(s.Config().DriveDirs(i)[1]))
				s.Must(s.Start(i))
			}
			s.AwaitReady()
			s.AwaitStatus(1, "the drives are missed", func(got admin.Status) bool { return got.Stores.Missing == 3 && got.Stores.Up == 3 })
			_, err := admin.BeginBackupRepair.Call(s.T.Context(), s.Admin(1), admin.BackupRepairRequest{Bytes: 1})
			if advice := fmt.Sprint(err); !strings.Contains(advice, "partctl health") || strings.Contains(advice, "allow-data-loss") {
				t.Errorf("the advice for drives that have just gone offline: %s", advice)
			}
			s.partctl(0, nil, "scheme", "set", "2+1", "--yes")
			for _, drive := range drives {
				s.partctl(0, nil, "drive", "remove", drive, "--override", "allow-data-loss", "--yes")
			}
		})
	})
}

// repairAfter backs up a cluster, lets it lose three of its six drives, and repairs it.
func repairAfter(t *testing.T, lose func(*site)) {
	t.Parallel()
	s := startSite(t, shape{3, 2}, "PARTSTORE_SCHEME=4+2", "PARTSTORE_GC_INTERVAL=1s") // every large part is on all drives
	body, dir := strings.Repeat("text", 1<<18), filepath.Join(t.TempDir(), "backup")
	s.expect(http.StatusOK, "", "PUT /data", "")
	s.expect(http.StatusOK, "", "PUT /data/large", body)
	s.partctl(0, nil, "backup", "create", dir)

	lose(s)
	s.partctl(0, nil, "backup", "repair", dir)
	s.expect(http.StatusOK, body, "GET /data/large", "")
	s.awaitNoWorkLeft()
}
