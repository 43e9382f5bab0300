package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

// followOnSingleNode is follow with the override that the guide tells the operator of a single node to add to a restart.
func (m *machine) followOnSingleNode(ref string) {
	m.t.Helper()
	_, err := manual.Read(m.t, ref).Follow(m.words, func(script string) (string, error) {
		return m.try(strings.ReplaceAll(script, "partctl cluster restart", "partctl cluster restart --override allow-downtime"))
	})
	if err != nil {
		m.t.Fatal(err)
	}
}

func TestChangeASettingOfTheService(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	const file = "/etc/partstore/partstore.yaml"
	unchanged := "stat -c '%U %G %a' " + file + " && grep '^#' " + file
	before := m.run(unchanged)
	m.followOnSingleNode("guides/settings.md#change-a-setting")
	m.run("partd config check | grep 'access_log.*errors'")
	if after := m.run(unchanged); after != before {
		t.Errorf("owner, mode or comments changed from:\n%s\nto:\n%s", before, after)
	}

	// The command checks access as the service's user, and the advice works.
	m.mount("/mnt/backup", "100m")
	const set = "partd config set backup_dir /mnt/backup/registry"
	out, err := m.try(set)
	_, fix, advised := strings.Cut(out, "check the directories above it, and run: ")
	if err == nil || !advised {
		t.Fatalf("a directory of root is not refused:\n%s", out)
	}
	fix, _, _ = strings.Cut(fix, "\n")
	m.run(fix + " && " + set + " && systemctl restart partstore")
	m.until("ls /mnt/backup/registry/*.backup")

	m.run("partd config set backup_dir off && systemctl stop partstore && rm -rf /var/lib/partstore/data/backups")
	m.run("systemctl start partstore && partctl wait --for healthy && partctl doctor | grep 'backup_dir is off'")
	m.run("[ ! -e /var/lib/partstore/data/backups ]")
}

func TestChangeASettingWithAndWithoutThePackage(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	all := machines(t, 2)
	service, binary := all[0], all[1]
	service.run("systemctl start partstore && partctl wait --for healthy")
	service.follow("guides/settings.md#for-the-whole-cluster")
	service.run("partd config set gc_grace 1h && systemctl restart partstore && partctl wait --for healthy")
	service.run("partctl config list | grep 'gc_grace.*1h (file)'")
	service.followOnSingleNode("guides/settings.md#remove-an-override")
	service.run("partctl config list | grep 'gc_grace *30m *cluster *-'")

	binary.mount("/mnt/home", "1g")
	binary.run("rm -r /etc/partstore && cd /mnt/home")
	binary.follow("quick-start.md#start-a-store")
	keys := binary.run("partd config keys")
	binary.interrupt()
	binary.follow("guides/settings.md#with-go-run-or-a-binary")
	if got := binary.run("partctl wait --for healthy >/dev/null && partd config keys"); got != keys {
		t.Errorf("the keys changed from %q to %q", keys, got)
	}
}

func TestConfigKeysFindsARunningNodeWithoutThePackage(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.run(`rm -r /etc/partstore && partd config keys | grep -x "AWS_ACCESS_KEY_ID=$AWS_ACCESS_KEY_ID"`)
	m.refusesWith("systemctl stop partstore && partd config keys", "add --data-dir")
}
