package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// The root key of the settings is replaced while the nodes run, and stays refused after a
// restart. The root user always keeps a key.
func TestTheRootKeyIsReplaced(t *testing.T) {
	testtier.Gate(t)
	c := startNodes(t, 3, smallScheme)
	ctx, operator := t.Context(), c.Admin(1)
	c.Must(c.Client(1).CreateBucket(ctx, bucket), "create bucket")
	first := admin.NewKey{Key: admin.Key{ID: c.Client(1).AccessKeyID}, Secret: c.Client(1).SecretAccessKey}
	refused := func(what string, err error) {
		t.Helper()
		if !errors.Is(err, admin.ErrRefused) {
			t.Fatalf("%s: %v, want it refused", what, err)
		}
	}
	second, err := operator.AddKey(ctx, admin.KeyRequest{User: "usr-root"})
	c.Must(err, "create a root key")
	awaitKey(c, second, true)
	c.Must(operator.SetKey(ctx, first.ID, true), "disable the first key")
	c.Must(operator.SetKey(ctx, first.ID, true), "disable it again")
	refused("disable the last key", operator.SetKey(ctx, second.ID, true))
	refused("delete the last key", operator.DeleteKey(ctx, second.ID))
	refused("delete the configured key", operator.DeleteKey(ctx, first.ID))
	refused("delete the root user", operator.DeleteUser(ctx, "usr-root"))
	if l, err := operator.Keys(ctx); err != nil || len(l.Keys) != 1 || len(l.Configured) != 1 || !l.Configured[0].Disabled {
		t.Errorf("keys: %+v, %v", l, err)
	}
	if resealed, err := operator.ResealKeys(ctx); err != nil || resealed.Keys != 0 {
		t.Errorf("reseal: %+v, %v", resealed, err)
	}
	c.Must(c.Stop(3))
	c.Must(c.Start(3))
	c.WaitReady()
	awaitKey(c, first, false)
	awaitKey(c, second, true)

	c.Must(operator.SetKey(ctx, first.ID, false), "enable")
	c.Must(operator.DeleteKey(ctx, second.ID), "delete")
	refused("disable the only key", operator.SetKey(ctx, first.ID, true))
	awaitKey(c, first, true)
	awaitKey(c, second, false)
}

// awaitKey waits until every node lets a key write to the bucket, or does not know the key.
func awaitKey(c *testcluster.Cluster, k admin.NewKey, works bool) {
	c.T.Helper()
	for i := 1; i <= c.Nodes; i++ {
		client := c.Client(i)
		client.AccessKeyID, client.SecretAccessKey = k.ID, k.Secret
		c.Await(fmt.Sprintf("key %s works on node %d: %t", k.ID, i, works), func() error {
			err := client.PutObject(c.T.Context(), bucket, "k", strings.NewReader("v"), 1)
			if works && err == nil || !works && qsclient.StatusOf(err) == http.StatusUnauthorized {
				return nil
			}
			return errors.Join(errWait, err)
		})
	}
}
