package manual

import "testing"

func TestQuickStart(t *testing.T) {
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
