package released

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func words(command string) []string { return strings.Fields(command) }

// makeDirectories has nodes of a release do what they can, and packs what is on their
// drives then. Some end as they should, others by a crash.
func makeDirectories(t *testing.T, p programs, packed string) {
	dir := t.TempDir()
	c := start(t, sixNodes(p.knows, p.partd, dir))
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	s := &shelf{cluster: c, ledger: &ledger{Objects: map[string]object{}}}
	s.fill()
	all := told{ledger: s.ledger, Partctl: map[string]json.RawMessage{}}
	if p.knows >= s3Since {
		all.S3 = c.fillS3()
	}
	if p.knows >= growsSince {
		s.mixSchemes(p)
		all.Alone = makeAlone(t, p, filepath.Join(dir, "alone"))
	}
	if p.knows >= mirrorsSince {
		all.Mirrored = makeMirrored(t, p, filepath.Join(dir, "mirrored"))
	}
	if p.knows >= replacesRootSince {
		all.Root = makeOtherRoot(t, p, filepath.Join(dir, "root"))
	}
	c.obey(p.partctl, "user create henry --id usr-henry", "key create usr-henry", "repair throttle --at-once 24", "repair throttle --total 500MiB/s",
		"node demote node4", "gc run", "node drain node6 --wait 2m")
	if p.knows >= hurriesSince {
		c.obey(p.partctl, "repair full-speed")
	}
	c.Must(c.Stop(5))
	s.put("narrow", text("narrow", 300_000), nil) // node 6 has no slot
	c.Must(c.Start(5))
	c.AwaitReady()
	c.healthy(1)
	c.takeBack(p.partctl, 6) // slots are on their way back when all end
	if p.knows >= growsSince {
		all.Schemes = c.schemes()
	}
	all.Metrics = c.metrics()
	for _, list := range lists {
		out, status := c.ctl(p.partctl, 1, append(words(list), "-o", "json")...)
		if !json.Valid(out) {
			t.Fatalf("partctl %s ends with %d: %s", list, status, out)
		}
		all.Partctl[list] = c.anyRoot(out)
	}
	for i := 1; i <= c.Count(); i++ {
		if i%2 == 0 {
			c.Must(c.Kill(i))
		} else {
			c.Must(c.Stop(i))
		}
	}
	b, err := json.MarshalIndent(all, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	c.Must(os.WriteFile(filepath.Join(dir, "told.json"), b, 0o600))
	logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
	c.Must(err)
	for _, log := range logs {
		c.Must(os.Remove(log))
	}
	c.Must(os.MkdirAll(filepath.Dir(packed), 0o700))
	c.Must(pack(dir, packed))
}
