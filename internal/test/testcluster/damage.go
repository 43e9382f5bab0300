package testcluster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
)

// Damage corrupts the first occurrence of some bytes in each segment of the first drive of node i.
func (c *Cluster) Damage(i int, stored []byte) (undo func()) {
	c.T.Helper()
	segments, err := filepath.Glob(filepath.Join(c.Dir(i), "store", "segments", "*"))
	c.Must(err)
	offsets := map[string]int64{}
	for _, name := range segments {
		b, err := os.ReadFile(name)
		c.Must(err)
		if at := bytes.Index(b, stored); at >= 0 {
			offsets[name] = int64(at)
		}
	}
	if len(offsets) == 0 {
		c.T.Fatalf("node %d does not store %q", i, stored)
	}
	write := func(b byte) {
		for name, at := range offsets {
			f, err := os.OpenFile(name, os.O_WRONLY, 0)
			c.Must(err)
			_, err = f.WriteAt([]byte{b}, at)
			c.Must(errors.Join(err, f.Close()))
		}
	}
	write(^stored[0])
	return func() { write(stored[0]) }
}
