package recovery

import (
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// damage changes a file with these contents, and returns the range of bytes that it destroyed.
type damage func(path string, contents []byte, rnd *rand.Rand) (from, to int, err error)

func flip(path string, b []byte, rnd *rand.Rand) (from, to int, err error) {
	at := usedOffset(b, rnd)
	b = slices.Clone(b)
	b[at] ^= 1 << rnd.IntN(8)
	return at, at + 1, os.WriteFile(path, b, 0)
}

func truncate(path string, b []byte, rnd *rand.Rand) (from, to int, err error) {
	at := usedOffset(b, rnd)
	return at, len(b), os.Truncate(path, int64(at))
}

func remove(path string, b []byte, _ *rand.Rand) (from, to int, err error) {
	return 0, len(b), os.RemoveAll(path)
}

// usedOffset picks a byte that is not zero, if there is one: most zeros are padding.
func usedOffset(b []byte, rnd *rand.Rand) int {
	var used []int
	for i, c := range b {
		if c != 0 {
			used = append(used, i)
		}
	}
	if len(used) == 0 {
		return rnd.IntN(len(b))
	}
	return used[rnd.IntN(len(used))]
}

// variable matches IDs and times in file names, which differ from run to run.
var variable = regexp.MustCompile(`[0-9a-f]{16,}|[0-9]{8}T[0-9.]+Z?|[0-9]{12,}`)

// fileFaults walks the drives of a template. Each file is flipped, truncated and removed,
// and each directory is removed.
func fileFaults(t *testing.T, top topology) (faults []fault) {
	taken := map[string]int{}
	add := func(file, verb string, hurt damage) {
		name := verb + ":" + variable.ReplaceAllString(strings.ReplaceAll(strings.Replace(file, "/data/", "/", 1), "/", ":"), "X")
		if taken[name]++; taken[name] > 1 {
			name += fmt.Sprint("~", taken[name])
		}
		faults = append(faults, fault{name, func(c *cluster, rnd *rand.Rand) { c.damageFile(top, file, hurt, rnd) }})
	}
	err := fs.WalkDir(os.DirFS(top.templateDir()), ".", func(file string, e fs.DirEntry, err error) error {
		if err != nil || !strings.Contains(file, "/data/") {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		add(file, "remove", remove)
		if !e.IsDir() && info.Size() > 0 {
			add(file, "flip", flip)
			add(file, "truncate", truncate)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return faults
}

// damageFile damages a file or directory of a stopped cluster, starts it and recovers it.
func (c *cluster) damageFile(top topology, file string, hurt damage, rnd *rand.Rand) {
	path := filepath.Join(machinesDir(), file)
	contents := c.contents(path)
	from, to, err := hurt(path, contents, rnd)
	c.must(err)
	c.t.Logf("%s: bytes %d to %d of %d are destroyed", file, from, to, len(contents))
	if top == oneDrive {
		_, inDataDir, _ := strings.Cut(file, "/data/")
		for i, o := range c.Objects {
			c.Objects[i].mayBeLost = o.dependsOn(inDataDir, contents, from, to)
		}
	}
	for _, m := range c.members() {
		m.start()
	}
	c.recover(time.Duration(top.nodes) * 4 * time.Second)
}

// contents returns the bytes of a file, or of all files in a directory.
func (c *cluster) contents(path string) (all []byte) {
	c.must(filepath.WalkDir(path, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		all = append(all, b...)
		return err
	}))
	return all
}

// dependsOn reports whether a range of a file held the only copy of the object or its
// metadata, on a node with one drive.
func (o object) dependsOn(file string, contents []byte, from, to int) bool {
	const block, unit = 64 << 10, 4 << 10 // of a segment
	switch {
	case file == "registry", file == "registry/raft.db":
		return o.Recent // the others are in the rows and in the backup
	case file != "store" && !strings.HasPrefix(file, "store/segments"), o.Deleted:
		return false
	case o.Encrypted, o.Size == 0:
		return true // their place cannot be told from the contents
	}
	for b := range slices.Chunk(o.body(), block) {
		// A block is followed by its checksum, and the last by the chunk's label and header.
		at := bytes.Index(contents, b)
		if at >= 0 && at < to && from < at+len(b)+unit+512 {
			return true
		}
	}
	return false
}
