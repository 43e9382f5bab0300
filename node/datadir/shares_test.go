package datadir

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testtier"
)

func secretFilesOf(t *testing.T, s Secrets) SecretFiles {
	t.Helper()
	dir := t.TempDir()
	_, errToken := Token(dir)
	errSave := SaveSecrets(dir, s)
	files, err := ReadSecretFiles(dir)
	if err := errors.Join(errToken, errSave, err); err != nil {
		t.Fatal(err)
	}
	return files
}

// splitAmong makes a split with one disk for each drive, and writes the shares of the first `written` drives.
func splitAmong(t *testing.T, files SecretFiles, node layout.NodeID, drives []string, written int) map[int]Share {
	t.Helper()
	holders := map[layout.DriveID]int{}
	for i := range drives {
		holders[layout.NewDriveID()] = i
	}
	shares, err := files.Split(node, holders)
	for i, drive := range drives[:written] {
		err = errors.Join(err, shares[i].Write(drive))
	}
	if err != nil {
		t.Fatal(err)
	}
	return shares
}

func TestOneDiskRevealsNothing(t *testing.T) {
	files, node, drives := secretFilesOf(t, NewSecrets()), layout.NewNodeID(), []string{t.TempDir(), t.TempDir(), t.TempDir()}
	first, second := splitAmong(t, files, node, drives, 3), splitAmong(t, files, node, drives, 3)
	for i, drive := range drives {
		if got, _, err := combineNewest(node, []string{drive, drive}); got != nil || !errors.Is(err, errTooFewShares) {
			t.Errorf("drive %d alone: %v", i, err)
		}
		if first[i].Combine([]Share{second[0], second[1], second[2]}) != nil {
			t.Errorf("the share of drive %d fits a later split", i)
		}
	}
	if got, _, err := combineNewest(layout.NewNodeID(), drives); got != nil || err != nil {
		t.Errorf("another node gets the secrets, or is blocked by them: %v", err)
	}
}

func TestTheMirrorOfALostDirectoryHasTheSplitSecrets(t *testing.T) {
	secrets, id, drives := NewSecrets(), Identity{Version: 1, Node: layout.NewNodeID(), Name: "n"}, []string{t.TempDir(), t.TempDir()}
	splitAmong(t, secretFilesOf(t, secrets), id.Node, drives, 2)
	mirror := filepath.Join(drives[0], MirrorDir)
	if err := errors.Join(os.Mkdir(mirror, 0o700), Save(mirror, id)); err != nil {
		t.Fatal(err)
	}
	copies := FindRegistryCopies(t.TempDir(), drives)
	if len(copies) != 1 || copies[0].Secrets().SecretAccessKey != secrets.SecretAccessKey {
		t.Errorf("the copies %+v lack the root secret", copies)
	}
}

func TestAnyTwoDrivesSurviveAnInterruptedSplit(t *testing.T) {
	node, old, next := layout.NewNodeID(), secretFilesOf(t, NewSecrets()), secretFilesOf(t, NewSecrets())
	for steps := range 7 { // three writes, and then three erasures
		drives := []string{t.TempDir(), t.TempDir(), t.TempDir()}
		splitAmong(t, old, node, drives, 3)
		shares := splitAmong(t, next, node, drives, min(steps, 3))
		for _, drive := range drives[:max(steps-3, 0)] {
			if err := shares[0].EraseOthers(drive); err != nil {
				t.Fatal(err)
			}
		}
		for _, pair := range [][2]int{{0, 1}, {0, 2}, {1, 2}} {
			want := old
			if pair[1] < steps {
				want = next
			}
			if got, err := recoverSecrets(node, nil, []string{drives[pair[0]], drives[pair[1]]}); err != nil || !got.Equal(want) {
				t.Errorf("drives %v after %d steps have other secrets: %v", pair, steps, err)
			}
		}
	}
}

func TestRecoverCombinesShares(t *testing.T) {
	testtier.Gate(t)
	lost, store, old := mirroredNode(t)
	files, err := ReadSecretFiles(lost)
	if err := errors.Join(err, EraseDriveSecrets(store)); err != nil {
		t.Fatal(err)
	}
	drives, dir := []string{store, t.TempDir(), t.TempDir()}, t.TempDir()
	damaged := splitAmong(t, files, old.Node, drives, 3)[1]
	if err := os.Truncate(filepath.Join(drives[1], sharesDir, damaged.fileName()), 10); err != nil {
		t.Fatal(err)
	}
	recoverFrom := func(drives []string) error {
		m, err := FindMirror(drives)
		if err == nil {
			_, err = m.Recover(t.Context(), dir)
		}
		return err
	}
	if err := recoverFrom(drives[:2]); !errors.Is(err, errTooFewShares) || HasCluster(dir) {
		t.Errorf("with one intact share: %v", err)
	} else if !strings.Contains(err.Error(), "write {} to that file, and set new values") {
		t.Errorf("an operator without a copy gets no way out: %v", err)
	}
	if err := recoverFrom(drives); err != nil {
		t.Fatal(err)
	}
	checkRecovered(t, dir, old)
}

func TestARestoreCombinesShares(t *testing.T) {
	_, was, backup := oneNode(t)
	for _, ownCopy := range []bool{false, true} {
		m := newLostMachine(t, was, backup)
		m.must(EraseDriveSecrets(m.drives[1]))
		shares := splitAmong(t, secretFilesOf(t, Secrets{SealingKeys: "generated"}), was.Node, m.drives, 1)
		if err := m.restore("", m.drives, -1); !errors.Is(err, errTooFewShares) {
			t.Errorf("with one share: %v", err)
		}
		if ownCopy {
			m.must(SaveSecrets(m.dir, Secrets{SealingKeys: "generated"}))
		} else {
			m.must(shares[1].Write(m.drives[1]))
		}
		m.must(m.restore("", m.drives, -1))
		m.checkRestored()
	}
}

func TestAnErasedFileIsOverwrittenUnlessItHasAnotherName(t *testing.T) {
	if runtime.GOOS == "windows" {
		return
	}
	dir, link := t.TempDir(), filepath.Join(t.TempDir(), "link")
	files := secretFilesOf(t, NewSecrets())
	err := errors.Join(files.CopyTo(dir), os.Link(filepath.Join(dir, TokenName), link))
	blocks, errOpen := os.Open(filepath.Join(dir, SecretsFile))
	if err := errors.Join(err, errOpen, EraseSecretFiles(dir)); err != nil {
		t.Fatal(err)
	}
	defer blocks.Close()
	if b, err := io.ReadAll(blocks); err != nil || len(bytes.Trim(b, "\x00")) > 0 {
		t.Errorf("the deleted file holds %q: %v", b, err)
	}
	if b, err := os.ReadFile(link); err != nil || !bytes.Equal(b, files[TokenName]) {
		t.Errorf("the link holds %q: %v", b, err)
	}
}

func TestSecretsThatARestoreSetAside(t *testing.T) {
	own, other, drive, dir := NewSecrets(), NewSecrets(), t.TempDir(), t.TempDir()
	same, unique := filepath.Join(drive, ReplacedPrefix+"1", MirrorDir), filepath.Join(drive, ReplacedPrefix+"2", BackupCopyDir)
	err := errors.Join(os.MkdirAll(same, 0o700), os.MkdirAll(unique, 0o700), SaveSecrets(same, own), SaveSecrets(unique, other))
	obstacle := filepath.Join(dir, ReplacedPrefix+"2")
	if err := errors.Join(err, os.WriteFile(obstacle, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := EraseSetAsideCopies(drive, dir, secretFilesOf(t, own)); err == nil || !isPresent(filepath.Join(unique, SecretsFile)) {
		t.Fatalf("the only copy of a key was erased, although it could not be moved: %v", err)
	}
	if err := errors.Join(os.Remove(obstacle), EraseSetAsideCopies(drive, dir, secretFilesOf(t, own))); err != nil {
		t.Fatal(err)
	}
	if isPresent(filepath.Join(same, SecretsFile)) || isPresent(filepath.Join(unique, SecretsFile)) {
		t.Error("the drive keeps plaintext secrets")
	}
	moved, err := filesBelow(dir)
	if err != nil || len(moved) != 1 {
		t.Fatalf("the data directory has %q: %v", moved, err)
	}
	if b, err := os.ReadFile(moved[0]); !bytes.Contains(b, []byte(other.SealingKeys)) {
		t.Errorf("the only copy of a key is lost: %v", err)
	}
	err = errors.Join(SaveSecrets(unique, other), EraseKeysFromCopies(drive, []string{other.SealingKeys}))
	if s, errLoad := LoadSecrets(unique); err != nil || errLoad != nil || s.SealingKeys != "" || s.ClusterSecret != other.ClusterSecret {
		t.Errorf("after erasing its key: %+v, %v, %v", s, err, errLoad)
	}
	err = EraseKeysFromCopies(dir, []string{other.SealingKeys})
	if b, _ := os.ReadFile(moved[0]); err != nil || bytes.Contains(b, []byte(other.SealingKeys)) {
		t.Errorf("the moved copy keeps an erased key: %v", err)
	}
	if err := EraseDriveSecrets(drive); err != nil || isPresent(filepath.Join(unique, SecretsFile)) {
		t.Errorf("a drive that leaves keeps secrets: %v", err)
	}
}

func FuzzShare(f *testing.F) {
	f.Add(`{"disk":0,"key":"` + strings.Repeat("A", 43) + `=","boxes":{"0":"AAAA"}}`)
	f.Fuzz(func(t *testing.T, text string) {
		var s Share
		if decodeChecked([]byte(text), &s) == nil && s.Combine([]Share{s}) != nil {
			t.Error("a share opened itself")
		}
	})
}

func isPresent(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
