package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/backup/nodebackup/revoked"
	"github.com/partstore/partstore/node/datadir"
)

// revocationSite is a node whose keys are revoked after a backup.
type revocationSite struct {
	realNode
	backup string // a directory, or the file of a registry backup
}

func startRevocationSite(t *testing.T, configure ...func(*node.Config)) *revocationSite {
	return &revocationSite{realNode{t, testcluster.Start(t, 1, layout.Scheme{}, configure...)}, filepath.Join(t.TempDir(), "backup")}
}

// restore runs a command on the stopped node, and returns the report and the revoked items as text.
func (s *revocationSite) restore(command string, more ...string) (r revoked.Report, items []string) {
	s.t.Helper()
	out := s.must("-o json "+command, append(more, s.backup, "--data-dir", s.cluster.Dir(1))...)
	s.cluster.Must(json.Unmarshal([]byte(out), &r))
	for _, item := range r.Revoked {
		items = append(items, fmt.Sprint(item.Kind, " ", item.ID, " ", item.Reason))
	}
	return r, items
}

func (s *revocationSite) wantRestore(command string, want ...string) revoked.Report {
	s.t.Helper()
	r, got := s.restore(command)
	if slices.Sort(got); !r.Checked || len(r.Problems) > 0 || !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		s.t.Fatalf("partctl %s: %+v, want %q", command, r, want)
	}
	return r
}

func (s *revocationSite) stop() { s.cluster.Must(s.cluster.Stop(1)) }

func (s *revocationSite) start() {
	s.cluster.Must(s.cluster.Start(1))
	s.cluster.Eventually("the node has started", func() bool { _, err := s.cluster.Admin(1).Buckets(s.t.Context()); return err == nil })
}

func (s *revocationSite) wantKeys(status int, keys ...admin.NewKey) {
	s.t.Helper()
	for _, k := range keys {
		s.cluster.Eventually("the node serves clients", func() bool { return s.s3(k, "GET /", "") != http.StatusServiceUnavailable })
		s.wantS3(status, k, "GET /", "")
	}
}

func (s *revocationSite) provision(revision int, id, secret string) admin.NewKey {
	s.must("apply -f", s.file(fmt.Sprintf("revision: %d\nkeys: {%s: {bucket: photos, secret_file: %q}}\n", revision, id, s.file(secret))))
	return admin.NewKey{Key: admin.Key{ID: id}, Secret: secret}
}

func TestARestoreKeepsKeysAndUsersRevoked(t *testing.T) {
	t.Parallel()
	for name, commands := range map[string]struct{ backup, restore string }{
		"node":        {"backup create", "backup restore --replace"},
		"new cluster": {"backup create", "backup restore --replace --new-cluster --name node1"},
		"registry":    {"registry backup", "registry restore --confirm CLUSTER"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startRevocationSite(t)
			s.must("bucket create photos")
			s.must("user create ann --id usr-ann")
			s.must("user create bob --id usr-bob")
			kept, stolen, deleted := s.newKey("key create usr-root"), s.newKey("key create usr-root"), s.newKey("key create usr-root")
			ann, bob := s.newKey("key create usr-ann"), s.newKey("key create usr-bob")
			changed := s.provision(1, "web", "the first long secret")
			s.must(commands.backup, s.backup)

			s.must("key disable", stolen.ID)
			s.must("key disable", rootKey.ID)
			s.must("key delete --yes", deleted.ID)
			s.must("key delete --yes", bob.ID)
			s.must("user delete usr-bob --yes")
			s.provision(2, "web", "the other long secret")
			s.must("user disable usr-ann")
			s.cluster.Must(s.cluster.Kill(1))
			id, err := datadir.Load(s.cluster.Dir(1), "")
			s.cluster.Must(err)

			r := s.wantRestore(strings.Replace(commands.restore, "CLUSTER", id.Cluster.String(), 1),
				"user usr-ann disabled", "user usr-bob deleted", "key web new_secret", "key "+rootKey.ID+" disabled",
				"key "+stolen.ID+" disabled", "key "+deleted.ID+" deleted", "key "+bob.ID+" deleted")
			s.start()
			s.wantKeys(http.StatusOK, kept)
			s.wantKeys(http.StatusForbidden, stolen, deleted, ann, bob, changed, rootKey)
			for _, item := range r.Revoked {
				s.must("", item.Enable[1:]...)
			}
			s.wantKeys(http.StatusOK, stolen, deleted, ann, bob, changed, rootKey)
		})
	}
}

func TestRepeatedRestoresKeepKeysRevoked(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startRevocationSite(t)
	early := s.newKey("key create usr-root")
	s.must("backup create", s.backup)
	late, stolen := s.newKey("key create usr-root"), s.newKey("key create usr-root")
	s.must("backup create", s.backup)
	s.must("key disable", stolen.ID)
	s.stop()

	s.wantRestore("backup restore --replace --backup 1")
	s.start()
	s.must("key delete --yes", early.ID)
	s.stop()
	want := []string{"key " + early.ID + " deleted", "key " + stolen.ID + " disabled"} // the first restore never had the late keys
	s.wantRestore("backup restore --replace --backup 2", want...)

	// A restore is interrupted after it has moved the registry aside.
	dir := s.cluster.Dir(1)
	aside := filepath.Join(dir, datadir.ReplacedPrefix+"29990101T000000.000Z")
	s.cluster.Must(os.Mkdir(aside, 0o700))
	for _, name := range []string{datadir.RegistryDir, datadir.IdentityFile} {
		s.cluster.Must(os.Rename(filepath.Join(dir, name), filepath.Join(aside, name)))
	}
	s.wantRestore("backup restore --replace --backup 2", "key "+early.ID+" disabled", want[1])
	s.start()
	s.wantKeys(http.StatusOK, late)
	s.wantKeys(http.StatusForbidden, early, stolen)
}

func TestARestoreTellsReencryptionFromANewSecret(t *testing.T) {
	testtier.Gate(t)
	const newKey = "YW5vdGhlciBrZXkgb2YgdGhlIHRlc3QgY2x1c3RlciE="
	added := ""
	s := startRevocationSite(t, func(c *node.Config) { c.SealingKeys = added + c.SealingKeys })
	s.must("bucket create photos")
	generated := s.newKey("key create usr-root")
	s.provision(1, "same", "the first long secret")
	s.provision(1, "changed", "the first long secret")
	s.must("registry backup", s.backup)
	added = newKey + ","
	s.restart()
	s.provision(2, "changed", "the other long secret")
	s.must("key re-encrypt")
	s.stop()

	r, got := s.restore("registry restore")
	if want := []string{"key changed unknown_secret", "key same unknown_secret"}; !slices.Equal(got, want) ||
		!strings.Contains(fmt.Sprint(r.Problems), generated.ID) {
		t.Errorf("without the key-encryption keys: %+v", r)
	}
	t.Setenv("PARTSTORE_SEALING_KEYS_FILE", s.file(added+"c2VhbGluZyBrZXkgb2YgdGhlIHRlc3QgY2x1c3Rlci4="))
	s.wantRestore("registry restore", "key changed new_secret")
}

func TestARestoreDisablesARootKeyThatWasReplaced(t *testing.T) {
	t.Parallel()
	settings := filepath.Join(t.TempDir(), "partstore.yaml")
	write := func(text string) {
		if err := os.WriteFile(settings, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("admin_local_access: auto\nsecret_access_key: " + rootKey.Secret + "\n")
	s := startRevocationSite(t, func(c *node.Config) { c.SettingsFile, c.SettingFiles = settings, []string{settings} })
	s.run("backup create", s.backup) // it is incomplete, because the file lacks sealing_keys
	s.stop()
	write("# secret_access_key: " + rootKey.Secret + "\nsecret_access_key: a new one\n")
	_, out, _ := s.run("backup restore --replace", s.backup)
	if !strings.Contains(out, "got a new secret") || !strings.Contains(out, "partctl key enable "+rootKey.ID) {
		t.Fatalf("the restore printed:\n%s", out)
	}
	if text, _ := os.ReadFile(settings); !strings.HasPrefix(string(text), "admin_local_access: restricted\n") {
		t.Errorf("no node starts with the restored settings:\n%s", text)
	}
	s.start()
	s.wantKeys(http.StatusForbidden, rootKey)
}

func TestOnlyALaterRegistryOfTheClusterRevokes(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	memory, err := os.MkdirTemp("/dev/shm", "partstore-test") //nolint:usetesting // a mirror needs another file system
	if err != nil {
		t.Skip("SKIPPED: a mirror needs a second file system:", err)
	}
	t.Cleanup(func() { os.RemoveAll(memory) })
	drive := filepath.Join(memory, "drive")
	if err := os.Mkdir(drive, 0o700); err != nil {
		t.Fatal(err)
	}
	s := startRevocationSite(t, func(c *node.Config) { c.StoreDirs = []string{drive} })
	other, dir, older := startRevocationSite(t), s.cluster.Dir(1), t.TempDir()
	s.stop()
	s.cluster.Must(os.CopyFS(older, os.DirFS(dir)))
	s.start()
	key := s.newKey("key create usr-root")
	s.must("backup create", s.backup)
	s.cluster.Await("the drive has a mirror", func() error { _, err := datadir.FindMirror([]string{drive}); return err })
	s.must("key disable", key.ID)
	s.stop()
	other.stop()
	wantUnchecked := func(dataDir string, problems int) {
		t.Helper()
		var r revoked.Report
		out := s.must("-o json backup restore --replace --drive-dirs", t.TempDir(), "--data-dir", dataDir, s.backup)
		if err := json.Unmarshal([]byte(out), &r); err != nil || r.Checked || len(r.Revoked) > 0 || len(r.Problems) != problems {
			t.Errorf("%+v, %v", r, err)
		}
	}
	wantUnchecked(other.cluster.Dir(1), 0)

	away := drive + "-away" // the copy's node.json names the drive, which has the mirror
	s.cluster.Must(os.Rename(drive, away))
	wantUnchecked(older, 0)
	s.cluster.Must(os.RemoveAll(filepath.Join(dir, datadir.RegistryDir)))
	s.cluster.Must(os.RemoveAll(filepath.Join(dir, datadir.BackupsDir)))
	s.cluster.Must(os.WriteFile(filepath.Join(dir, datadir.RegistryDir), []byte("damaged"), 0o600))
	damaged := t.TempDir()
	s.cluster.Must(os.CopyFS(damaged, os.DirFS(dir)))
	wantUnchecked(damaged, 1)
	s.cluster.Must(os.Rename(away, drive))

	s.cluster.Must(os.Remove(filepath.Join(dir, datadir.RegistryDir)))
	s.wantRestore("backup restore --replace", "key "+key.ID+" disabled") // from the mirror
}
