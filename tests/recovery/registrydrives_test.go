package recovery

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
)

// A node with generated secrets loses the drives of its data directory and of its mirror. The operator has no
// backup, and runs only the commands that the messages name.
func TestBothDrivesOfTheRegistryAreLost(t *testing.T) {
	testtier.Slow(t)
	isolated(t, func() {
		c := startCluster(t, topology{"eight-drives", 1, 8}, "PARTSTORE_BACKUP_INTERVAL=2s")
		m := c.node(1)
		c.store(slices.Repeat([]object{{Size: 300_000, Encrypted: true}}, 10)...)
		m.awaitMirror()
		s, err := m.status()
		c.must(err)
		stored := time.Now().UTC().Format("20060102T150405Z.backup")
		c.await("m+1 drives have a backup with the objects", func() error {
			files, _ := filepath.Glob(filepath.Join(machinesDir(), m.name, "*/data/registry-backup/*.backup"))
			isOld := func(file string) bool { return file[len(file)-len(stored):] <= stored }
			if len(files) != int(s.Scheme.Parity)+1 || slices.ContainsFunc(files, isOld) {
				return fmt.Errorf("found %q", files)
			}
			return nil
		})
		m.kill()
		for i, d := range m.drives {
			if _, err := os.Stat(d.dir() + "/mirror"); i == 0 || err == nil {
				d.replace()
			}
		}
		const command = "partctl registry restore /"
		if out, status := m.run("partd", "recover"); status == 0 || !strings.Contains(out, command) {
			t.Errorf("partd recover = %d, and does not name the backup:\n%s", status, out)
		}
		m.start()
		m.awaitReport(command)
		restore := strings.Join(commandsIn(m.report())[0], " ")
		m.stop()
		m.must("%s %s", restore, confirmation.FindString(m.must("%s", restore)))
		m.start()
		c.recover(2 * time.Second)
	})
}
