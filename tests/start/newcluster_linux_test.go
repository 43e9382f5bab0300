package start

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// storeEncrypted uploads /vault/object with SSE-S3, and returns a user who can read it.
func (u s3User) storeEncrypted(ctlFlags ...string) s3User {
	u.m.t.Helper()
	u.ok(http.MethodPut, "/vault", "")
	u.ok(http.MethodPut, "/vault/object", noise(1, 1<<20), "x-amz-server-side-encryption", "AES256")
	var key struct{ ID, Secret string }
	must(u.m.t, json.Unmarshal([]byte(u.m.ctl(0, append(words("key", "create", "--bucket", "vault", "-o", "json"), ctlFlags...))), &key))
	return s3User{u.m, key.ID, key.Secret}
}

// serving is like ready, but uploads nothing, which a restored cluster refuses before its repair.
func (p *process) serving() *process {
	p.m.t.Helper()
	p.Eventually("ready", func() bool { return p.m.partd("healthcheck").Wait() == 0 })
	return p
}

// secretFlags returns the flags that give a node its secrets as settings.
func secretFlags(t *testing.T, s datadir.Secrets) []string {
	return words("--access-key-id", s.AccessKeyID, "--secret-access-key-file", secretFile(t, s.SecretAccessKey),
		"--cluster-secret-file", secretFile(t, s.ClusterSecret), "--sealing-keys-file", secretFile(t, s.SealingKeys))
}

func secretFile(t *testing.T, secret string) string {
	path := filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(path, []byte(secret), 0o600))
	return path
}

// The first new machine has the address of an old node, so the other old node, which still runs, finds it.
func TestARestoredClusterIgnoresASurvivor(t *testing.T) {
	testtier.Slow(t)
	all, dir := machines(t, 4), filepath.Join(t.TempDir(), "backup")
	lost, survivor := all[0].partd("serve", "--name", "a").serving(), all[1]
	surviving := survivor.start(survivor.command(lost.joinToken() + " --name b")).ready()
	user, secrets, old := all[0].root().storeEncrypted(), all[0].secrets(), all[0].identity()
	survivor.ctl(0, words("backup", "create", dir))
	survivor.ctl(1, words("backup", "restore", dir, "--replace"), "would lose it", "partctl backup repair")
	lost.Stop(syscall.SIGKILL)

	first := all[0]
	first.dir = filepath.Join(t.TempDir(), "data")
	restore := words("backup", "restore", dir, "--data-dir", first.dir)
	first.ctl(0, restore, "partctl node invite", "1.0 MiB plus parity", "partctl backup repair "+dir+"\n")
	if seeds := first.secrets().Seeds; len(seeds) > 0 {
		t.Errorf("the restored node would contact %q", seeds)
	}
	first.partd("serve", "--name", "a", "--seeds", survivor.addr()+":7072").serving()
	joinToken := "partd join " + line(first.ctl(0, words("node", "invite")), "partd join")
	all[2].start(all[2].command(joinToken + " --name b")).serving()
	seeded := words("serve", "--name", "c", "--seeds", first.addr()+":7072", "--bootstrap-expect", "2")
	all[3].partd(append(seeded, secretFlags(t, secrets)...)...).serving()

	first.ctl(1, append(restore, "--replace"), "already been restored", "partctl backup repair")
	all[3].ctl(0, words("backup", "repair", dir))
	for _, m := range []machine{first, all[2], all[3]} {
		user.on(m).want("/vault/object", noise(1, 1<<20))
		if id := m.identity(); id.Cluster != first.identity().Cluster || id.Predecessor() != old.Cluster || !id.RestoreHold {
			t.Errorf("node %s is not a held member of the restored cluster: %+v", id.Name, id)
		}
	}
	all[3].ctl(0, words("backup", "create", dir), "Backup 2 is complete")

	surviving.Stop(syscall.SIGKILL)
	again := survivor.partd("serve")
	again.Eventually("a refusal", func() bool { return strings.Contains(again.Stderr.String(), "replaced by a restored one") })
	again.Wait()
	survivor.ctl(0, words("registry", "adopt", "--data-dir", survivor.dir, old.Cluster.String(), first.identity().Cluster.String()))
	adopted := survivor.partd("serve")
	adopted.Eventually("a refusal", func() bool { return strings.Contains(adopted.Stderr.String(), "was removed from the cluster") })
	if n := first.alive(); n != 3 {
		t.Errorf("the restored cluster has %d nodes online, want 3", n)
	}
}

func TestANewClusterKeepsTheSecretsFromTheOldSettings(t *testing.T) {
	testtier.Slow(t)
	all, dir := machines(t, 3), filepath.Join(t.TempDir(), "backup")
	secrets, token := datadir.NewSecrets(), words("--token-file", secretFile(t, backupToken))
	const reader = "the-token-of-a-reader"
	tokens := words("--admin-tokens-file", secretFile(t, "viewer read "+reader), "--store-dirs", t.TempDir())
	all[0].partd(slices.Concat(words("serve", "--admin-token-file", token[1]), tokens, secretFlags(t, secrets))...).serving()
	root := s3User{all[0], secrets.AccessKeyID, secrets.SecretAccessKey}
	root.storeEncrypted(token...)
	all[0].ctl(0, append(words("backup", "create", dir), token...))

	m := all[1]
	restore := words("backup", "restore", dir, "--data-dir", m.dir)
	m.ctl(1, restore, "the node had 1 drives", "--new-cluster")
	m.ctl(2, append(restore, "--name", "x"), "--new-cluster")
	m.ctl(0, append(restore, "--new-cluster"))
	m.ctl(0, append(restore, "--new-cluster", "--name", "chosen")) // the node has not run, so nothing is lost
	wrong := m.partd(append(words("serve"), secretFlags(t, datadir.NewSecrets())...)...)
	for _, setting := range words("access_key_id", "secret_access_key", "sealing_keys") {
		wrong.Eventually("a refusal of "+setting, func() bool { return strings.Contains(wrong.Stderr.String(), setting+" differs") })
	}

	p := m.partd("serve", "--admin-listen", "0.0.0.0:7073", "--store-dirs", t.TempDir(), "--chunks-in-data-dir=false").serving()
	m.ctl(0, append(words("backup", "repair", dir), token...))
	root.on(m).want("/vault/object", noise(1, 1<<20))
	if id := m.identity(); id.Name != "chosen" || !id.Drive.IsZero() || len(id.Drives) != 1 {
		t.Errorf("the node does not have its name and one drive outside the data directory: %+v", id)
	}
	c, err := admin.NewClient("http://"+m.addr()+":7073", reader)
	must(t, err)
	_, err = c.Status(t.Context())
	must(t, err)
	m.ctl(4, words("node", "invite", "--token-file", secretFile(t, reader)), "role")
	if strings.Contains(p.Stdout.String(), secrets.SecretAccessKey) {
		t.Error("the restored node has printed the root key")
	}

	secrets.SealingKeys = datadir.NewSecrets().SealingKeys
	other := all[2].partd(append(words("serve", "--seeds", m.addr()+":7072"), secretFlags(t, secrets)...)...)
	other.Eventually("a missing key", func() bool { return strings.Contains(other.Stderr.String(), "other values for sealing_keys;") })
	other.Stop(syscall.SIGTERM)
	all[2].partd(append(words("serve", "--seeds", m.addr()+":7072"), secretFlags(t, m.secrets())...)...).serving()
	root.on(all[2]).want("/vault/object", noise(1, 1<<20))
}

func TestANewClusterReplacesANodeWithItsDrives(t *testing.T) {
	testtier.Slow(t)
	all, dir := exclusiveMachines(t, 2), filepath.Join(t.TempDir(), "backup")
	all[0].partd("serve").serving()
	user := all[0].root().storeEncrypted()
	all[0].ctl(0, words("backup", "create", dir))

	m, listed, named := all[1], t.TempDir(), t.TempDir()
	empty := m.partd("serve", "--store-dirs", listed).serving()
	restore := words("backup", "restore", dir, "--new-cluster", "--data-dir", m.dir, "--drive-dirs", named)
	replace := slices.Concat(restore, words("--replace"))
	m.ctl(1, restore, listed, "--replace")
	m.ctl(1, replace, "stop the node first")
	empty.Stop(syscall.SIGTERM)

	// The swap fails after it has moved node.json, which listed the drive, because it cannot move a mount point.
	obstacle := filepath.Join(listed, "obstacle")
	must(t, os.Mkdir(obstacle, 0o700))
	must(t, syscall.Mount("tmpfs", obstacle, "tmpfs", 0, ""))
	t.Cleanup(func() { syscall.Unmount(obstacle, 0) })
	if out := m.ctl(1, replace, "run it again"); strings.Contains(out, "Verifying data") {
		t.Errorf("the whole backup is read to replace an empty node:\n%s", out)
	}
	must(t, syscall.Unmount(obstacle, 0))
	m.ctl(0, restore, filepath.Join(listed, datadir.ReplacedPrefix))

	m.partd("serve", "--store-dirs", listed).serving()
	m.ctl(0, words("backup", "repair", dir))
	user.on(m).want("/vault/object", noise(1, 1<<20))
	if id := m.identity(); id.Drive.IsZero() || len(id.Drives) != 2 {
		t.Errorf("the node does not have three drives: %+v", id)
	}
	m.ctl(0, words("wait", "--timeout", "1m"))
}
