package robustness

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testtier"
)

// Property: after every copy of the registry is gone, a backup makes a
// successor cluster with every part that was in it, on the same nodes and
// stores; what the backup does not have is 404; and a node that has not followed
// does not start, and says why.
func TestARestoredClusterHasEveryPartOfTheBackup(t *testing.T) {
	testtier.Slow(t)
	c := start(t)
	kept, resumed := c.upload(3), c.begin("resumed")
	old := c.id(1)
	backup := filepath.Join(c.Config().Dir, "backup")
	c.partctl(0, "registry", "backup", backup, "--admin", c.AdminURL(2))
	late := c.begin("late")

	restore := []string{"registry", "restore", backup, "--data-dir", c.DataDir(1)}
	if out := c.partctl(1, restore...); !strings.Contains(out, "another process") {
		t.Errorf("restore below a running node: %s", out)
	}
	c.Must(c.Stop(1))
	if out := c.partctl(1, restore...); !strings.Contains(out, "cluster is running") {
		t.Errorf("restore beside running nodes: %s", out)
	}
	for i := 2; i <= c.Nodes(); i++ {
		c.Must(c.Stop(i))
	}
	registry := func(i int) string { return filepath.Join(c.DataDir(i), "registry") }
	found := filepath.Join(c.Config().Dir, "found")
	c.Must(os.Rename(registry(c.Nodes()), found)) // too late
	for i := 1; i < c.Nodes(); i++ {
		c.Must(os.RemoveAll(registry(i)))
	}
	if out := c.partctl(0, restore...); !strings.Contains(out, "Nothing was done") {
		t.Errorf("restore without a confirmation: %s", out)
	}
	successor := c.succeed(append(restore, "--confirm", old)...)
	for i := 2; i < c.Nodes(); i++ {
		c.partctl(0, "registry", "adopt", "--data-dir", c.DataDir(i), old, successor)
	}
	for i := 1; i < c.Nodes(); i++ {
		c.Must(c.Start(i))
	}
	c.AwaitReady()
	c.Must(os.Rename(found, registry(c.Nodes())))
	c.refusedAsSucceeded(c.Nodes(), old, successor)
	c.partctl(0, "registry", "adopt", "--data-dir", c.DataDir(c.Nodes()), old, successor)
	c.Must(c.Start(c.Nodes()))
	c.check(successor, kept, resumed, late)
}

// Property: of one copy of the registry that is left, the one that has most, comes a
// successor cluster with every acknowledged part, on the same nodes and stores.
// It is refused as long as there is a quorum, or could be one.
func TestARecoveredClusterHasEveryAcknowledgedPart(t *testing.T) {
	testtier.Slow(t)
	c := start(t)
	kept, resumed := c.upload(3), c.begin("resumed")
	old := c.id(1)
	recover := func(i int, more ...string) []string {
		return append([]string{"registry", "recover", "--data-dir", c.DataDir(i)}, more...)
	}
	c.Must(c.Kill(1))
	if out := c.partctl(1, recover(1, "--confirm", old)...); !strings.Contains(out, "has a quorum") {
		t.Errorf("recover beside a quorum: %s", out)
	}
	for i := 2; i <= c.Nodes(); i++ {
		c.Must(c.Kill(i))
	}
	best, most := 0, [2]uint64{}
	for i := 1; i <= c.Nodes(); i++ {
		var seen struct {
			Done bool
			Copy struct {
				Last uint64 `json:"last_index"`
				Term uint64 `json:"last_term"`
			}
		}
		c.Must(json.Unmarshal([]byte(c.partctl(0, recover(i, "-o", "json")...)), &seen))
		if has := [2]uint64{seen.Copy.Term, seen.Copy.Last}; !seen.Done && (has[0] > most[0] || has[0] == most[0] && has[1] > most[1]) {
			best, most = i, has
		}
	}
	t.Logf("node%d has entry %d of term %d; the other copies are lost", best, most[1], most[0])
	for i := 1; i <= c.Nodes(); i++ {
		if i != best {
			c.Must(os.RemoveAll(filepath.Join(c.DataDir(i), "registry")))
		}
	}
	successor := c.succeed(recover(best, "--confirm", old)...)
	for i := 1; i <= c.Nodes(); i++ {
		if i != best {
			c.partctl(0, "registry", "adopt", "--data-dir", c.DataDir(i), old, successor)
		}
		c.Must(c.Start(i))
	}
	c.check(successor, kept, resumed)
}

// id is the cluster that a node is of.
func (c *cluster) id(node int) (id string) {
	c.T.Helper()
	c.Await("a node says which cluster it is of", func() error {
		s, err := c.Status(node)
		id = s.Cluster.String()
		return err
	})
	return id
}

// upload makes n objects and n open uploads of two parts each.
func (c *cluster) upload(n int) book {
	c.T.Helper()
	b := c.newBook()
	b.start(c.loadConfig(1, 1), fmt.Sprintf("{keys: {count: %d, preload: %[1]d}, mix: [{do: upload, size: 4200KiB, part: 4MiB}]}", n)).stop()
	for i := range n {
		cfg := c.loadConfig(1, uint64(2+i))
		cfg.Workload, cfg.PartSize, cfg.Ops = "put", "4MiB", 3
		b.start(cfg).wait()
	}
	return b
}

// begin opens an upload and gives it a part.
func (c *cluster) begin(key string) ledger.UploadName {
	c.T.Helper()
	u := ledger.UploadName{Key: key}
	c.Must(c.insist(func() (err error) { u.ID, err = c.Client(1).Initiate(c.T.Context(), bucket, key); return err }))
	c.putPart(u, content.Content{Seed: 1, Size: 100_000})
	return u
}

func (c *cluster) putPart(u ledger.UploadName, body content.Content) {
	c.T.Helper()
	c.Must(c.insist(func() error {
		_, err := c.Client(2).PutPart(c.T.Context(), bucket, u.Key, u.ID, 0, body.Reader(), body.Size)
		return err
	}))
}

// resume replaces the part of an upload that was begun, completes it and reads it.
func (c *cluster) resume(u ledger.UploadName) {
	c.T.Helper()
	body := content.Content{Seed: 2, Size: 70_000}
	c.putPart(u, body)
	c.Must(c.insist(func() error {
		return c.Client(3).Complete(c.T.Context(), bucket, u.Key, u.ID, []qsclient.Part{{Number: 0}})
	}))
	c.Must(c.insist(func() error {
		r, err := c.Client(4).GetObject(c.T.Context(), bucket, u.Key, "")
		if err != nil {
			return err
		}
		defer r.Close()
		_, _, err = content.Match(r, content.Range{}, content.Object{body})
		return err
	}))
}

// check looks at a successor cluster from every node: it has what was kept, and what never
// was, or is lost, is 404. An old upload goes on, and new ones are taken.
func (c *cluster) check(successor string, kept book, open ledger.UploadName, lost ...ledger.UploadName) {
	c.T.Helper()
	c.AwaitReady()
	kept.verify()
	for node := 1; node <= c.Nodes(); node++ {
		for _, u := range append(lost, ledger.UploadName{Key: "another", ID: open.ID}) {
			err := c.insist(func() error {
				_, err := c.Client(node).ListParts(c.T.Context(), bucket, u.Key, u.ID, -1, 10)
				return err
			})
			if qsclient.StatusOf(err) != http.StatusNotFound {
				c.T.Errorf("node%d: unknown upload %v: %v, want 404", node, u, err)
			}
		}
		if id := c.id(node); id != successor {
			c.T.Errorf("node%d is of cluster %s, not of %s", node, id, successor)
		}
	}
	c.Await("five voters", func() error {
		if roles := c.roles(); voters(roles) != 5 {
			return fmt.Errorf("roles %v", roles)
		}
		return nil
	})
	c.resume(open)
	c.upload(1).verify()
}

// refusedAsSucceeded starts a node of the old cluster, which must end and say
// which cluster took its place.
func (c *cluster) refusedAsSucceeded(i int, old, successor string) {
	c.T.Helper()
	c.Must(c.Start(i))
	c.Await("the end of a node of the old cluster", func() error {
		b, err := os.ReadFile(c.Log(i))
		if want := "was restored as cluster " + successor; err == nil && !bytes.Contains(b, []byte(want)) {
			err = fmt.Errorf("its log does not say %q", want)
		}
		return err
	})
	if err := c.Wait(i); err == nil {
		c.T.Errorf("a node of cluster %s ended with status 0 beside its successor", old)
	}
}

// succeed runs a command that makes a successor cluster and returns its ID.
func (c *cluster) succeed(args ...string) string {
	c.T.Helper()
	var made struct {
		Successor string `json:"successor_id"`
	}
	c.Must(json.Unmarshal([]byte(c.partctl(0, append(args, "-o", "json")...)), &made))
	return made.Successor
}

// partctl runs a command, which must end with a status, and returns what it
// prints.
func (c *cluster) partctl(status int, args ...string) string {
	c.T.Helper()
	cmd := exec.Command(partctl, args...)
	cmd.Env = append(os.Environ(), "PARTSTORE_CLUSTER_SECRET="+c.ClusterSecret)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status {
		c.T.Fatalf("partctl %s = %v, want status %d\n%s", strings.Join(args, " "), err, status, out)
	}
	return string(out)
}
