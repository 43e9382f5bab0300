package cluster

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/ops/provision/manifest"
)

const provisionedKeys = 40

// provisioning returns a document in which every revision changes every secret.
func provisioning(revision int) admin.Provisioning {
	text := fmt.Sprintf("revision: %d\nbuckets: {media: {public_read: [v%[1]d/]}}\nusers: {app: {policies: [readwrite]}}\nkeys:\n", revision)
	for i := range provisionedKeys {
		text += fmt.Sprintf("  key%d: {user: app, secret_env: SECRET}\n", i)
	}
	return admin.Provisioning{Document: text, Env: map[string]string{"SECRET": fmt.Sprint("secret-of-revision-", revision)}}
}

func TestProvisioningConvergesOnSixNodes(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	random := testrand.New(t)
	revisions := map[string]int{"node1": 1, "node2": 2, "node3": 1, "node4": 1, "node5": 2, "node6": 1}
	c := testcluster.Start(t, 6, layout.Scheme{Data: 4, Parity: 2}, func(cfg *node.Config) {
		p := provisioning(revisions[cfg.Name])
		var err error
		if cfg.Provision, err = manifest.Parse(p.Document, manifest.Attachments{Variables: p.Env}); err != nil {
			t.Fatal(err)
		}
	})
	ctx := t.Context()
	status := func(i int, key string, revision int) int {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.Addrs(i).S3+"/media", nil)
		c.Must(err)
		signer := signature.Signer{AccessKeyID: key, Secret: provisioning(revision).Env["SECRET"], Region: "us-east-1"}
		signer.Presign(r, time.Hour, time.Now())
		resp, err := http.DefaultClient.Do(r)
		c.Must(err)
		defer resp.Body.Close()
		return resp.StatusCode
	}
	// converged checks the registry through the node that applied a revision, and who reports a difference.
	converged := func(through, revision int, stale ...string) {
		t.Helper()
		p := provisioning(revision)
		p.DryRun = true
		result, err := c.Admin(through).Provision(ctx, p)
		if err != nil || len(result.Names(admin.ProvisionUnchanged)) != provisionedKeys+2 {
			t.Fatalf("the registry is not at revision %d: %+v, %v", revision, result, err)
		}
		if got := status(through, "key7", revision); got != http.StatusOK {
			t.Errorf("a key of revision %d: status %d", revision, got)
		}
		c.Await("a finding on the stale nodes", func() error {
			var names []string
			for _, lapse := range statusAt(t, c, through).Upkeep.ProvisioningDiffers {
				names = append(names, lapse.Name)
			}
			if slices.Sort(names); !slices.Equal(names, stale) {
				return fmt.Errorf("on %v", names)
			}
			return nil
		})
	}
	converged(2, 2, "node1", "node3", "node4", "node6")

	// A node is killed while it applies revision 4. Then it races with one that has revision 3.
	c.Must(c.Kill(3))
	c.Must(c.Kill(4))
	revisions["node3"], revisions["node4"] = 3, 4
	preview, reached := provisioning(4), 1+random.IntN(provisionedKeys/2)
	preview.DryRun = true
	c.Must(c.Start(4))
	for deadline := time.Now().Add(testwait.Timeout); ; time.Sleep(time.Millisecond) {
		result, err := c.Admin(1).Provision(ctx, preview)
		if len(result.Names(admin.ProvisionUnchanged)) > reached {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("revision 4 is not applied: %+v, %v", result, err)
		}
	}
	c.Must(c.Kill(4))
	c.Must(c.Start(3))
	c.Must(c.Start(4))
	c.WaitReady()
	converged(4, 4, "node1", "node2", "node3", "node5", "node6")

	c.Must(c.Admin(4).DeleteKey(ctx, "key7"))
	for _, i := range []int{1, 4} {
		c.Must(c.Stop(i))
		c.Must(c.Start(i))
		c.WaitReady()
		if old, current := status(i, "key7", 1), status(i, "key7", 4); old != http.StatusForbidden || current != http.StatusForbidden {
			t.Errorf("the deleted key after a restart of node%d: status %d and %d", i, old, current)
		}
	}
	s := statusAt(t, c, 4)
	if !slices.ContainsFunc(s.Upkeep.ProvisioningDiffers, func(l admin.Lapse) bool {
		return l.Name == "node4" && strings.HasSuffix(l.Detail, `key "key7": was deleted`)
	}) {
		t.Errorf("the deleted key is not reported: %+v", s.Upkeep.ProvisioningDiffers)
	}
}
