package manual

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testtier"
)

func TestQuickStart(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	need(t, "aws")
	all := machines(t, 2)
	for _, m := range all {
		// A node leaves a marker file beside the mount point above its data. This keeps it inside the machine.
		m.mount("/mnt/home", "1g")
		m.run("cd /mnt/home")
	}
	first, second := all[0], all[1]
	first.follow("quick-start.md#start-a-store")
	first.follow("quick-start.md#upload-and-download")

	const addNode = "quick-start.md#add-a-node"
	first.set("TOKEN", first.find(tokenFlag, first.follow(addNode, 1)))
	second.follow(addNode, 2)
	first.await(addNode, 3)

	// A node that joined restarts with the same command as the first, and serves the object.
	second.interrupt()
	second.follow("quick-start.md#start-a-store", 1)
	second.follow("quick-start.md#upload-and-download", 1)
	second.await("quick-start.md#upload-and-download", 3)
}

func TestTryAClusterOnOneMachine(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	m := machines(t, 1)[0]
	dev := strings.TrimSpace(manual.Read(t, "quick-start.md#try-a-cluster-on-one-machine").Commands()[0].Script)
	m.run(`mkfifo keyboard; "$PROGRAMS"/` + dev + ` <>keyboard >/run/terminal 2>&1 & echo $! >/run/terminal.pid`)
	m.until("grep '^Commands:' /run/terminal")

	// The first two sample requests create a bucket and an object. The third reads it through node3.
	m.run(`grep '^  curl -X PUT' /run/terminal | bash -e; printf 'kill 1\nkill 2\n' >keyboard`)
	m.until(`! curl -s -o /dev/null "$(awk '$1 == "node2" {print $3; exit}' /run/terminal)"`)
	m.until(`grep "^  curl 'http" /run/terminal | bash -e | grep -x hello`)
	m.interrupt()
}
