package released

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/metadata"
)

// A node of release 0.4 loses its data directory. Today's release rejoins with its disk.
func TestANodeRejoinsWithTheDiskOfRelease04(t *testing.T) {
	testtier.Soak(t)
	t.Parallel()
	disks := t.TempDir()
	disk := func(i int) string { return filepath.Join(disks, fmt.Sprint(i)) }
	for i := 1; i <= 3; i++ {
		if err := os.Mkdir(disk(i), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	c := start(t, testprocess.Config{
		Partd: programsOf(t, releases(t)[metadata.Version8-1]).partd, Dir: t.TempDir(), Nodes: 3,
		Env: []string{"PARTSTORE_SCHEME=2+1", "PARTSTORE_CHUNKS_IN_DATA_DIR=false"},
		Own: func(i int) []string { return []string{"PARTSTORE_STORE_DIRS=" + disk(i)} },
	})
	c.healthy(1)
	c.Must(c.Client(1).CreateBucket(t.Context(), bucket))
	body := text("kept", 1<<20)
	c.Must(c.Client(1).PutObject(t.Context(), bucket, "kept", bytes.NewReader(body), int64(len(body))))
	was, err := c.Status(3)
	c.Must(err)

	c.Must(c.Kill(3))
	c.Must(os.RemoveAll(c.DataDir(3)))
	c.restartAll(today)
	c.healthy(3)
	if now, err := c.Status(3); err != nil || now.Node != was.Node || now.Stores.Up != 3 {
		t.Fatalf("node %+v came back as %+v, %v", was.Node, now, err)
	}
	c.Must(c.Stop(1))
	c.Await("the object is read from the disks of nodes 2 and 3", func() error { return objectOf(body).check(t.Context(), c.Client(3), "kept") })
}
