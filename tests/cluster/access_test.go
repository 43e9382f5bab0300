package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api"
)

// An access key that one node made works on every node at once, and stops
// working on every node once it is disabled or deleted, no later than a second
// after that was decided.
func TestAccessKeysOnEveryNode(t *testing.T) {
	testtier.Gate(t)
	logs := t.TempDir()
	c := startNodes(t, 3, layout.Scheme{Data: 1, Parity: 2}, func(cfg *node.Config) {
		cfg.AdminToken = "sesame"
		cfg.AccessLog, cfg.AccessLogPath = "all", filepath.Join(logs, cfg.Name)
	})
	ctx := t.Context()
	operator := c.Admin(1)
	user, err := operator.AddUser(ctx, admin.UserRequest{Name: "William"})
	c.Must(err, "create user")
	key, err := operator.AddKey(ctx, admin.KeyRequest{User: user.ID})
	c.Must(err, "create key")
	as := func(i int, id, secret string) *qsclient.Client {
		client := c.Client(i)
		client.AccessKeyID, client.SecretAccessKey = id, secret
		return client
	}
	refused := func(err error, status int) bool {
		var answer *qsclient.Error
		return errors.As(err, &answer) && answer.Status == status
	}
	c.Must(as(1, key.ID, key.Secret).CreateBucket(ctx, "williams"), "create bucket")
	for i := 1; i <= c.Nodes; i++ {
		put := func(client *qsclient.Client) error {
			return client.PutObject(ctx, "williams", "k", bytes.NewReader([]byte("v")), 1)
		}
		c.Must(put(as(i, key.ID, key.Secret)), "put by the owner")
		if err := put(as(i, key.ID, "not it")); !refused(err, 401) {
			t.Errorf("node %d, wrong secret: %v, want 401", i, err)
		}
		if err := put(c.Client(i)); !refused(err, 403) {
			t.Errorf("node %d, another user: %v, want 403", i, err)
		}
	}
	if err := operator.DeleteUser(ctx, user.ID); !errors.Is(err, admin.ErrRefused) {
		t.Errorf("delete a user who has a key and a bucket: %v", err)
	}
	other, err := operator.AddKey(ctx, admin.KeyRequest{User: user.ID})
	c.Must(err, "create another key")
	c.Must(operator.SetKey(ctx, key.ID, true), "disable")
	c.Must(operator.DeleteKey(ctx, other.ID), "delete")
	for i := 1; i <= c.Nodes; i++ {
		for _, k := range []admin.NewKey{key, other} {
			c.Await("a key that ended is refused", func() error {
				body, err := as(i, k.ID, k.Secret).GetObject(ctx, "williams", "k", "")
				if err == nil {
					body.Close()
				}
				if !refused(err, 401) {
					return errors.Join(fmt.Errorf("node %d", i), err)
				}
				return nil
			})
		}
	}
	c.Must(operator.SetKey(ctx, key.ID, false), "enable")
	for i := 1; i <= c.Nodes; i++ {
		c.Await("an enabled key works", func() error {
			return as(i, key.ID, key.Secret).PutObject(ctx, "williams", "k", bytes.NewReader([]byte("v")), 1)
		})
	}
	resealed, err := operator.ResealKeys(ctx)
	if err != nil || resealed.Keys != 0 {
		t.Errorf("reseal with the same key: %+v, %v", resealed, err)
	}
	for i := 1; i <= c.Nodes; i++ {
		checkAccessLog(c, filepath.Join(logs, fmt.Sprint("node", i)), user.ID, key)
	}
}

// checkAccessLog waits until the log of a node has what the user did and what others
// tried, and looks for secrets.
func checkAccessLog(c *testcluster.Cluster, path, user string, key admin.NewKey) {
	c.T.Helper()
	c.Await(path+" has all requests", func() error {
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if bytes.Contains(text, []byte(key.Secret)) {
			c.T.Fatalf("%s has a secret", path)
		}
		want := map[string]api.Access{
			"a put":             {Status: 201, User: user, AccessKey: key.ID, BytesIn: 1, DecidedBy: "ownership"},
			"a wrong signature": {Status: 401, Code: "signature_not_matched"},
			"another user":      {Status: 403, Code: "permission_denied", User: "usr-root", AccessKey: c.Client(1).AccessKeyID, DecidedBy: "default"},
		}
		for line := range bytes.Lines(text) {
			var a api.Access
			if err := json.Unmarshal(line, &a); err != nil {
				return err
			}
			if a.RequestID == "" || a.Time.IsZero() || !a.Client.IsLoopback() || a.Seconds <= 0 {
				c.T.Errorf("%s: %s lacks something", path, line)
			}
			for what, w := range want {
				w.Node, w.Dialect, w.Op, w.Bucket, w.Key = filepath.Base(path), "qingstor", "put_object", "williams", "k"
				w.Time, w.RequestID, w.Client, w.Agent = a.Time, a.RequestID, a.Client, a.Agent
				w.Seconds, w.Answer, w.BytesOut = a.Seconds, a.Answer, a.BytesOut
				if w.Status != 201 {
					w.BytesIn = a.BytesIn // what came before the refusal
				}
				if a == w {
					delete(want, what)
				}
			}
		}
		if len(want) > 0 {
			return fmt.Errorf("it lacks %+v; it has\n%s", want, text)
		}
		return nil
	})
}
