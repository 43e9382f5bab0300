package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// savingNode is a single node with a key-encryption key in its secrets.json, and with drives on another file system.
type savingNode struct {
	*testcluster.Cluster
	drives []string
	saved  string // the key in secrets.json
	keys   string // the setting sealing_keys

	primary string // the setting primary_sealing_key
}

func startSavingNode(t *testing.T, drives int) *savingNode {
	disk, err := os.MkdirTemp("/dev/shm", "partstore-disk-") //nolint:usetesting // the copies need another file system
	if err != nil || !datadir.OnOtherDrive(disk, t.TempDir()) {
		t.Skip("SKIPPED: there is no second file system: ", err)
	}
	t.Cleanup(func() { os.RemoveAll(disk) })
	n := &savingNode{saved: datadir.NewSecrets().SealingKeys}
	for i := range drives {
		n.drives = append(n.drives, filepath.Join(disk, fmt.Sprint(i)))
		os.Mkdir(n.drives[i], 0o700)
	}
	n.Cluster = startNodes(t, 1, smallScheme, quickRepair, func(cfg *node.Config) {
		cfg.BackupDir, cfg.BackupInterval, cfg.StoreDirs, cfg.SealingKeys = "", time.Hour, n.drives, n.keys
		cfg.PrimarySealingKey = n.primary
	})
	n.restart("", func() error { return datadir.SaveSecrets(n.Dir(1), datadir.Secrets{SealingKeys: n.saved}) })
	n.Must(n.Client(1).CreateBucket(t.Context(), bucket))
	requestS3(t.Context(), n.Cluster, http.MethodPut, "/secret", "text", "X-Amz-Server-Side-Encryption", "AES256")
	return n
}

func (n *savingNode) restart(keys string, meanwhile func() error) {
	n.T.Helper()
	n.Must(n.Stop(1))
	if n.keys = keys; meanwhile != nil {
		n.Must(meanwhile())
	}
	n.Must(n.Start(1))
	n.WaitReady()
}

// filesWithKey returns the JSON files below the directories that have the saved key in plaintext.
func (n *savingNode) filesWithKey(dirs ...string) (files []string) {
	for _, dir := range dirs {
		filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err == nil && strings.Contains(e.Name(), ".json") {
				if b, _ := os.ReadFile(path); strings.Contains(string(b), n.saved) {
					files = append(files, path)
				}
			}
			return nil
		})
	}
	return files
}

// awaitSplit waits until each of the drives has one share of the present secrets, and no plaintext. It returns the split's ID.
func (n *savingNode) awaitSplit(drives []string, notSplit string) (id string) {
	n.T.Helper()
	n.Await("the secrets are split", func() error {
		want, err := datadir.ReadSecretFiles(n.Dir(1))
		var all []datadir.Share
		for _, drive := range drives {
			shares, _ := datadir.ReadShares(drive)
			all = append(all, shares...)
		}
		isWrong := func(s datadir.Share) bool { return s.Split == notSplit || !s.Combine(all).Equal(want) }
		if plain := n.filesWithKey(drives...); err != nil || len(all) != len(drives) || slices.ContainsFunc(all, isWrong) || len(plain) > 0 {
			return errors.Join(err, fmt.Errorf("%d shares, and plaintext in %q", len(all), plain))
		}
		id = all[0].Split
		return nil
	})
	return id
}

func (n *savingNode) remove(drive string) {
	n.T.Helper()
	id := driveIn(n.Cluster, 1, drive).ID
	n.Await("the removal begins", func() error {
		r, err := admin.RemoveDrive.Call(n.T.Context(), n.Admin(1), admin.DriveRemoval{Store: id})
		if err == nil && !r.Done {
			err = errors.New(r.Problem)
		}
		return err
	})
	awaitClosed(n.Cluster, drive)
	if shares, _ := datadir.ReadShares(drive); len(shares) > 0 || len(n.filesWithKey(drive)) > 0 {
		n.T.Errorf("the removed drive has %d shares, and plaintext in %q", len(shares), n.filesWithKey(drive))
	}
}

func TestTheSecretsAreSplitWhileThatCostsNoRedundancy(t *testing.T) {
	testtier.Gate(t)
	n := startSavingNode(t, 4)
	first := n.awaitSplit(n.drives, "")

	n.restart("", func() error { // as release 0.7 leaves a drive
		dir := filepath.Join(n.drives[0], datadir.BackupCopyDir)
		return errors.Join(os.MkdirAll(dir, 0o700), datadir.MirrorFiles(n.Dir(1), dir))
	})
	if n.awaitSplit(n.drives, "") != first {
		t.Error("a restart has split the secrets again")
	}

	n.remove(n.drives[3])
	n.awaitSplit(n.drives[:3], first)

	n.remove(n.drives[2])
	for _, drive := range n.drives[:2] { // each may be the last drive
		n.Eventually("a plaintext copy replaces the share", func() bool {
			shares, _ := datadir.ReadShares(drive)
			return len(shares) == 0 && len(n.filesWithKey(filepath.Join(drive, datadir.BackupCopyDir))) == 1
		})
	}
}

func (n *savingNode) reencrypt() {
	n.T.Helper()
	for step := (admin.ResealedData{}); ; {
		var err error
		step, err = n.Admin(1).ResealDataKeys(n.T.Context(), step.Next)
		if n.Must(err); len(step.Next) == 0 {
			return
		}
	}
}

func (n *savingNode) awaitErased() {
	n.T.Helper()
	n.Await("the old key is erased", func() error {
		if files := n.filesWithKey(append([]string{n.Dir(1)}, n.drives...)...); len(files) > 0 {
			return fmt.Errorf("it is in %q", files)
		}
		return nil
	})
	if got := requestS3(n.T.Context(), n.Cluster, http.MethodGet, "/secret", ""); string(got) != "text" {
		n.T.Errorf("the object holds %q", got)
	}
}

func TestARotationErasesTheSavedKey(t *testing.T) {
	testtier.Gate(t)
	n, next := startSavingNode(t, 2), datadir.NewSecrets().SealingKeys
	n.restart(next, nil) // too early
	awaitCodes(n.Cluster, n.Admin(1), "encryption", admin.ReasonKeyMissing)
	erased, err := admin.EraseOldKeys.Call(t.Context(), n.Admin(1), admin.None{})
	if err != nil || len(erased.Failed) != 1 || len(n.filesWithKey(n.Dir(1))) == 0 {
		t.Fatalf("a key that an object needs was not kept: %+v, %v", erased, err)
	}

	n.restart(next+","+n.saved, nil)
	n.reencrypt()
	rotated := time.Now()
	n.restart(next, nil)
	n.awaitErased()
	backups, _ := filepath.Glob(filepath.Join(n.Dir(1), datadir.BackupsDir, "*.backup"))
	if info, err := os.Stat(slices.Max(backups)); err != nil || info.ModTime().Before(rotated) {
		t.Errorf("no backup among %q works without the old key: %v", backups, err)
	}
}

func TestAKeyThatWasRotatedEarlierTakesACommand(t *testing.T) {
	testtier.Gate(t)
	n, next := startSavingNode(t, 3), datadir.NewSecrets().SealingKeys
	n.restart(next+","+n.saved, nil)
	n.reencrypt()
	n.restart(next, func() error { // release 0.7 does not record the keys that it uses
		id := awaitIdentity(n.Cluster, 1)
		id.UsedKeys = nil
		return datadir.Save(n.Dir(1), id)
	})
	awaitCodes(n.Cluster, n.Admin(1), "old_encryption", admin.ReasonOldKeySaved)
	if len(n.filesWithKey(n.Dir(1))) == 0 {
		t.Fatal("the key was erased, although kept backups may need it")
	}
	before := n.awaitSplit(n.drives, "")
	if erased, err := admin.EraseOldKeys.Call(t.Context(), n.Admin(1), admin.None{}); err != nil || len(erased.IDs) != 1 {
		t.Fatalf("erased %+v: %v", erased, err)
	}
	n.awaitErased()
	n.awaitSplit(n.drives, before)
	awaitCodes(n.Cluster, n.Admin(1), "old_encryption")
}

func TestAKeyThatAPrimaryKeyReplacedEarlierIsReported(t *testing.T) {
	testtier.Gate(t)
	n := startSavingNode(t, 2)
	n.primary = datadir.NewSecrets().SealingKeys
	n.restart("", nil)
	n.reencrypt()
	n.restart("", func() error { // release 0.7 does not record the keys that it uses
		id := awaitIdentity(n.Cluster, 1)
		id.UsedKeys = nil
		return datadir.Save(n.Dir(1), id)
	})
	awaitCodes(n.Cluster, n.Admin(1), "old_encryption", admin.ReasonOldKeySaved)
}

func TestTheSavedKeyStaysWhileNothingIsEncrypted(t *testing.T) {
	testtier.Gate(t)
	n := startSavingNode(t, 2)
	requestS3(t.Context(), n.Cluster, http.MethodPut, "/secret", "not encrypted")
	n.restart(datadir.NewSecrets().SealingKeys, nil)
	awaitCodes(n.Cluster, n.Admin(1), "old_encryption", admin.ReasonOldKeySaved)
	n.restart("", nil)
	requestS3(t.Context(), n.Cluster, http.MethodPut, "/secret", "again", "X-Amz-Server-Side-Encryption", "AES256")
	if got := requestS3(t.Context(), n.Cluster, http.MethodGet, "/secret", ""); string(got) != "again" {
		t.Errorf("the object holds %q", got)
	}
}

func TestARestoredKeyDecryptsUntilItIsErased(t *testing.T) {
	testtier.Gate(t)
	n, next := startSavingNode(t, 2), datadir.NewSecrets().SealingKeys
	for _, hold := range []bool{true, false} { // after the restore of a backup from before a rotation, and after the release
		n.restart(next, func() error {
			id := awaitIdentity(n.Cluster, 1)
			id.RestoreHold = hold
			return datadir.Save(n.Dir(1), id)
		})
		awaitCodes(n.Cluster, n.Admin(1), "old_encryption", admin.ReasonOldKeySaved)
		if got := requestS3(t.Context(), n.Cluster, http.MethodGet, "/secret", ""); string(got) != "text" {
			t.Fatalf("the object holds %q", got)
		}
		erased, err := admin.EraseOldKeys.Call(t.Context(), n.Admin(1), admin.None{})
		if err != nil || len(erased.Failed) != 1 || len(n.filesWithKey(n.Dir(1))) == 0 {
			t.Fatalf("a key that an object needs was not kept: %+v, %v", erased, err)
		}
	}
	n.reencrypt()
	n.restart(next, nil)
	n.awaitErased()
}
