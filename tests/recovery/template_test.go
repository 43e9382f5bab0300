package recovery

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A template is the disks of a stopped cluster, and its ledger. Each fault gets a copy.

// Snapshots come early, so that the log alone cannot rebuild the registry.
const frequentSnapshots = "PARTSTORE_REGISTRY_SNAPSHOT_ENTRIES=32"

func (top topology) templateDir() string { return filepath.Join(root, "template-"+top.name) }

// buildTemplate leaves both the files of a clean stop and those of a crash.
func buildTemplate(t *testing.T, top topology) {
	c := startCluster(t, top, frequentSnapshots)
	c.store(smallObjects(40)...)
	c.store(object{Size: 0}, object{Size: 70_000, Encrypted: true}, object{Size: 1_300_000})
	c.delete(0)
	for _, m := range c.members() {
		c.awaitNewer(m.dataDir()+"/registry/snapshots/*/manifest", "")
	}
	for _, m := range c.members() {
		m.stop()
	}
	backups := c.node(1).dataDir() + "/backups"
	c.must(os.RemoveAll(backups)) // so that the backup has exactly the objects above
	c.startAll()
	if top == oneDrive {
		c.awaitNewer(backups+"/*.backup", "")
	}
	c.store(object{Size: 5000, Recent: true}, object{Size: 200_000, Recent: true}, object{Size: 100, Recent: true})
	for _, m := range c.members() {
		m.kill()
	}
	c.must(os.RemoveAll(top.templateDir()))
	c.copyDir(machinesDir(), top.templateDir())
	b, err := json.Marshal(c.ledger)
	c.must(err)
	c.must(os.WriteFile(top.templateDir()+".json", b, 0o600))
}

// newest returns the last file that matches a pattern, or "". It skips temporary directories.
func (c *cluster) newest(pattern string) (last string) {
	c.t.Helper()
	files, err := filepath.Glob(pattern)
	c.must(err)
	for _, file := range files {
		if !strings.Contains(file, ".tmp") {
			last = file
		}
	}
	return last
}

func (c *cluster) awaitNewer(pattern, than string) {
	c.t.Helper()
	c.await("a new file matches "+pattern, func() error {
		if c.newest(pattern) == than {
			return errors.New("there is none")
		}
		return nil
	})
}

// copyTemplate returns a stopped copy of the template.
func copyTemplate(t *testing.T, top topology) *cluster {
	c := newCluster(t, top, frequentSnapshots)
	c.copyDir(top.templateDir(), machinesDir())
	for _, m := range c.members() {
		c.must(os.Remove(m.logFile()))
	}
	b, err := os.ReadFile(top.templateDir() + ".json")
	c.must(err)
	c.must(json.Unmarshal(b, &c.ledger))
	return c
}

func (c *cluster) copyDir(from, to string) {
	c.t.Helper()
	if out, err := exec.Command("cp", "-a", "--sparse=always", from+"/.", to).CombinedOutput(); err != nil {
		c.t.Fatalf("copy %s: %v: %s", from, err, out)
	}
}

// startAll starts the members and waits until they are healthy.
func (c *cluster) startAll() {
	c.t.Helper()
	for _, m := range c.members() {
		m.start()
	}
	c.awaitHealthy()
}
