package cluster

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/chunkstore"
	"github.com/partstore/partstore/internal/backup/backupinventory"
	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/object"
)

func forBackups(cfg *node.Config) {
	eagerly(cfg)
	cfg.AdminToken = "the-token-of-the-backup-tests"
	cfg.HealInterval = time.Second
	cfg.OrphanInterval = time.Second
}

// heldSnapshot is a backup that has its snapshot, and has yet to copy the parts. Each object has one part.
type heldSnapshot struct {
	admin.BackupStart
	c     *testcluster.Cluster
	parts []backupinventory.Part
	keys  map[layout.UploadID]string

	unlabeled string // the key whose labels are all damaged
}

func takeSnapshot(c *testcluster.Cluster, through int) *heldSnapshot {
	c.T.Helper()
	s := &heldSnapshot{c: c, keys: map[layout.UploadID]string{}}
	c.Await("the start of a backup", func() (err error) {
		s.BackupStart, err = admin.StartBackup.Call(c.T.Context(), c.Admin(through), admin.None{})
		return err
	})
	var registry bytes.Buffer
	c.Await("a snapshot", func() error {
		return c.Admin(through).BackupSnapshot(c.T.Context(), admin.BackupSnapshotRequest{Hold: s.Hold}, &registry)
	})
	c.Must(metadata.ScanInventory(&registry, backupinventory.Visitor{
		Part:    func(p backupinventory.Part) error { s.parts = append(s.parts, p); return nil },
		Version: func(v backupinventory.Version) error { s.keys[v.Upload] = v.Key; return nil },
	}))
	return s
}

// download checks the parts that a node sends, and returns the failures by key.
func (s *heldSnapshot) download(through int, want map[string][]byte) map[string]backuppart.Failure {
	t := s.c.T
	t.Helper()
	body, err := admin.ReadBackupParts.Download(t.Context(), s.c.Admin(through), admin.BackupPartsRequest{Hold: s.Hold, Parts: s.parts})
	s.c.Must(err)
	defer body.Close()
	stream, failures := backuppart.NewReader(body), map[string]backuppart.Failure{}
	for range want {
		h, err := stream.Next()
		s.c.Must(err)
		key := s.keys[h.Upload]
		if upload, _, err := object.Owner(h.Label); len(h.Label) > 0 && upload != h.Upload {
			t.Errorf("%s: the label is of upload %s: %v", key, upload, err)
		}
		var failure *backuppart.Failure
		if got, err := io.ReadAll(stream); errors.As(err, &failure) {
			failures[key] = *failure
		} else if err != nil || !bytes.Equal(got, want[key]) || bytes.HasSuffix(h.Label, []byte(bucket+key)) == (key == s.unlabeled) {
			t.Fatalf("%s: %d bytes with label %q, want %d: %v", key, len(got), h.Label, len(want[key]), err)
		}
	}
	return failures
}

func (s *heldSnapshot) awaitAll(through int, want map[string][]byte) {
	s.c.T.Helper()
	s.c.Await("all parts", func() (err error) {
		for key, failure := range s.download(through, want) {
			if err = fmt.Errorf("%s: %w", key, &failure); failure.Lost {
				s.c.T.Fatal(err)
			}
		}
		return err
	})
}

func fillForBackup(t *testing.T, c *testcluster.Cluster, count int) map[string][]byte {
	objects := map[string][]byte{}
	for i := range count {
		key := fmt.Sprint("object-", i)
		objects[key] = uploadWhole(t, c, []int{1}, key, uint64(i), []int{1_200_000, 300_000, 100}[i%3])
	}
	return objects
}

func TestANodeThatWasOfflineKeepsAndServesWhatABackupNeeds(t *testing.T) {
	testtier.Gate(t)
	keyOf := func(i int) string { return base64.StdEncoding.EncodeToString(payload(uint64(i), 32)) }
	c := startWithBucket(t, 3, layout.Scheme{Data: 1, Parity: 1}, forBackups, func(cfg *node.Config) {
		cfg.SealingKeys += "," + keyOf(testcluster.Number(cfg))
	})
	ctx, objects := t.Context(), fillForBackup(t, c, 9)
	c.Must(c.Stop(3))
	s := takeSnapshot(c, 1)
	if !s.Cluster || len(s.Others) != 1 || s.Others[0].Node.DataDir != c.Dir(2) || !strings.Contains(fmt.Sprint(s.Warnings), "node3") {
		t.Errorf("%d other nodes, and the warnings %q", len(s.Others), s.Warnings)
	}
	if !bytes.Contains(s.Node.AllSecrets, []byte(keyOf(1)+","+keyOf(2))) {
		t.Error("the secrets lack a key that only one node has")
	}
	s.awaitAll(2, objects)

	c.Must(errors.Join(c.Kill(1), c.Kill(2), c.Start(3), c.Start(2), c.Start(1)))
	c.WaitReady()
	for i := range 6 {
		uploadWhole(t, c, []int{3}, fmt.Sprint("object-", i), 99, 300_000)
	}
	_, err := c.Admin(1).ChangeScheme(ctx, admin.SchemeChange{To: twoPlusOne, Force: true})
	c.Must(err)
	c.Eventually("an object is re-encoded", func() bool { return len(chunksOf(c, 3, "object-6")) == 3 })
	for i := 1; i <= 3; i++ {
		c.Await("the hold is reported", func() error {
			status, err := c.Admin(i).Garbage(ctx)
			if !strings.Contains(status.Freeing.Hold, "backup create") {
				return errors.Join(fmt.Errorf("node %d: %+v", i, status.Freeing), err)
			}
			return nil
		})
		if _, err := admin.SkipGrace.Call(ctx, c.Admin(i), admin.None{}); !errors.Is(err, admin.ErrRefused) {
			t.Errorf("skipping the grace period through node %d: %v", i, err)
		}
	}
	s.awaitAll(3, objects)
	_, err = admin.EndBackup.Call(ctx, c.Admin(3), s.Hold)
	c.Must(err)
	waitUntilFreed(c, 1)
}

// Nothing moves the chunks of a deleted part, and no record says on which drive they have stayed.
func TestABackupFindsDeletedPartsWhoseSlotsHaveMoved(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 4, layout.Scheme{Data: 1, Parity: 1}, forBackups)
	objects := fillForBackup(t, c, 3)
	s := takeSnapshot(c, 1)
	report, err := c.Admin(1).InspectVersion(t.Context(), bucket, "object-0", "")
	c.Must(err)
	_, err = c.S3(1).OK(t.Context(), "DELETE", "/"+bucket+"/object-0", "")
	c.Must(err)
	for i := 1; i <= 4; i++ {
		drive := func() admin.Store { return nodeNamed(c, 1, i).Stores[0] }
		if chunks := report.Parts[0].Chunks; drive().ID == chunks[0].Store || drive().ID == chunks[1].Store {
			startDrain(c, 1, drive().ID)
			c.Eventually("the drive is drained", func() bool { d := drive(); return d.Slots+d.Leaving == 0 })
		}
	}
	s.awaitAll(1, objects)
}

func TestABackupTellsLostPartsFromUnreachableOnes(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 3, twoPlusOne, forBackups)
	objects := fillForBackup(t, c, 3)
	s := takeSnapshot(c, 1)
	chunks := chunksOf(c, 1, "object-0")
	_, err := c.S3(1).OK(t.Context(), "DELETE", "/"+bucket+"/object-0", "") // so that nothing heals it
	c.Must(err)
	loseChunk := func(i int) {
		onDisk(c, i, func(d *chunkstore.Disk) { d.DeleteAll(t.Context(), chunks) })
		c.Must(c.Start(i))
		c.WaitReady()
	}
	c.Must(c.Stop(2))
	loseChunk(2)
	c.Must(c.Stop(3))
	if failure, failed := s.download(1, objects)["object-0"]; !failed || failure.Lost {
		t.Errorf("while a node with a chunk is offline: %+v", failure)
	}
	loseChunk(3)
	c.Eventually("one part is lost", func() bool {
		failures := s.download(1, objects)
		return len(failures) == 1 && failures["object-0"].Lost
	})

	swapped := slices.Clone(s.parts)
	swapped[1].Locator = swapped[2].Locator
	for _, parts := range [][]backupinventory.Part{swapped, slices.Repeat(s.parts, admin.MaxBackupParts/2)} {
		_, err := admin.ReadBackupParts.Download(t.Context(), c.Admin(1), admin.BackupPartsRequest{Hold: s.Hold, Parts: parts})
		if !errors.Is(err, admin.ErrInvalid) {
			t.Errorf("a bad request for %d parts: %v", len(parts), err)
		}
	}
}

func TestBackupRoutesNeedTheTokenWhereOthersDoNot(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 1, layout.Scheme{})
	ctx, local := t.Context(), c.Admin(1)
	c.Must(local.RegistryBackup(ctx, io.Discard))
	hold := "cluster-" + strings.Repeat("A", 26)
	errorOf := func(_ any, err error) error { return err }
	for route, err := range map[string]error{
		"start":    errorOf(admin.StartBackup.Call(ctx, local, admin.None{})),
		"renew":    errorOf(admin.RenewBackup.Call(ctx, local, hold)),
		"end":      errorOf(admin.EndBackup.Call(ctx, local, hold)),
		"snapshot": errorOf(admin.ReadBackupSnapshot.Download(ctx, local, admin.BackupSnapshotRequest{Hold: hold})),
		"parts":    errorOf(admin.ReadBackupParts.Download(ctx, local, admin.BackupPartsRequest{Hold: hold})),
		"chunks":   errorOf(local.BackupChunks(ctx, admin.BackupChunksRequest{Hold: hold})),
		"report":   errorOf(admin.ReportBackup.Call(ctx, local, admin.BackupReport{})),
	} {
		if !errors.Is(err, admin.ErrUnauthorized) {
			t.Errorf("%s: %v", route, err)
		}
	}
}

func TestABackupContinuesAPartFromItsNewChunks(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 3, layout.Scheme{Data: 1, Parity: 1}, forBackups)
	ctx, want := t.Context(), uploadWhole(t, c, []int{1}, "large", 1, 32<<20) // more than the sockets buffer
	s := takeSnapshot(c, 1)
	body, err := admin.ReadBackupParts.Download(ctx, c.Admin(1), admin.BackupPartsRequest{Hold: s.Hold, Parts: s.parts})
	c.Must(err)
	defer body.Close()
	_, err = admin.EndBackup.Call(ctx, c.Admin(1), s.Hold)
	c.Must(err)
	_, err = c.Admin(1).ChangeScheme(ctx, admin.SchemeChange{To: twoPlusOne, Force: true})
	c.Must(err)
	c.Eventually("the object is re-encoded", func() bool { return len(chunksOf(c, 1, "large")) == 3 })
	waitUntilFreed(c, 1)
	stream := backuppart.NewReader(body)
	_, err = stream.Next()
	c.Must(err)
	if got, err := io.ReadAll(stream); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d of %d bytes: %v", len(got), len(want), err)
	}
}

func TestABackupLosesAPartToDamagedDataButNotToDamagedLabels(t *testing.T) {
	testtier.Gate(t)
	c := startWithBucket(t, 2, layout.Scheme{Data: 1, Parity: 1}, forBackups)
	objects := fillForBackup(t, c, 2)
	s := takeSnapshot(c, 1)
	for key := range objects { // so that nothing heals them
		_, err := c.S3(1).OK(t.Context(), "DELETE", "/"+bucket+"/"+key, "")
		c.Must(err)
	}
	for i := 1; i <= 2; i++ {
		c.Damage(i, objects["object-0"][1<<20:][:32])
		c.Damage(i, []byte(bucket+"object-1"))
	}
	s.unlabeled = "object-1"
	if failures := s.download(1, objects); len(failures) != 1 || !failures["object-0"].Lost {
		t.Errorf("got the failures %+v, want only the loss of object-0", failures)
	}
}
