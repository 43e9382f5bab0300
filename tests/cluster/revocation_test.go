package cluster

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/fanout"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// revocationDeadline is the promise: a request that is sent this long after a revocation is refused.
const revocationDeadline = 2 * time.Second

const reportPath = "/" + bucket + "/reports/1"

// assumeRole returns temporary credentials from a node. An empty sessionPolicy is left out.
func assumeRole(c *testcluster.Cluster, i int, key aws.Credentials, sessionPolicy string) aws.Credentials {
	c.T.Helper()
	form := url.Values{"Action": {"AssumeRole"}, "Version": {"2011-06-15"}, "RoleSessionName": {"test"}}
	if sessionPolicy != "" {
		form.Set("Policy", sessionPolicy)
	}
	sum := sha256.Sum256([]byte(form.Encode()))
	req, err := http.NewRequestWithContext(c.T.Context(), http.MethodPost, "http://"+c.Addrs(i).S3+"/", strings.NewReader(form.Encode()))
	c.Must(err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	c.Must(v4.NewSigner().SignHTTP(c.T.Context(), key, req, hex.EncodeToString(sum[:]), "sts", "us-east-1", time.Now()))
	status, body, err := sendOnce(c, req)
	var response struct {
		Credentials struct{ AccessKeyId, SecretAccessKey, SessionToken string } `xml:"AssumeRoleResult>Credentials"` //nolint:revive // as in the XML
	}
	if err != nil || status != http.StatusOK || xml.Unmarshal([]byte(body), &response) != nil {
		c.T.Fatalf("AssumeRole: %d %s, %v", status, body, err)
	}
	got := response.Credentials
	return aws.Credentials{AccessKeyID: got.AccessKeyId, SecretAccessKey: got.SecretAccessKey, SessionToken: got.SessionToken}
}

// signedGet returns a GET of reportPath, signed in its header.
func signedGet(c *testcluster.Cluster, i int, key aws.Credentials) *http.Request {
	req, err := http.NewRequestWithContext(c.T.Context(), http.MethodGet, "http://"+c.Addrs(i).S3+reportPath, nil)
	c.Must(err)
	req.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	c.Must(v4.NewSigner().SignHTTP(c.T.Context(), key, req, "UNSIGNED-PAYLOAD", "s3", "us-east-1", time.Now()))
	return req
}

// presignedGet returns a GET of a presigned URL of reportPath.
func presignedGet(c *testcluster.Cluster, i int, key aws.Credentials) *http.Request {
	req, err := http.NewRequestWithContext(c.T.Context(), http.MethodGet, "http://"+c.Addrs(i).S3+reportPath+"?X-Amz-Expires=900", nil)
	c.Must(err)
	signed, _, err := v4.NewSigner().PresignHTTP(c.T.Context(), key, req, "UNSIGNED-PAYLOAD", "s3", "us-east-1", time.Now())
	c.Must(err)
	req.URL, err = url.Parse(signed)
	c.Must(err)
	return req
}

// sendOnce sends a request without retries.
func sendOnce(c *testcluster.Cluster, req *http.Request) (status int, body string, err error) {
	resp, err := c.Client(1).HTTP.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(b), err
}

// keyUse is one way to read reportPath on one node with a key, or with a session of that key.
type keyUse struct {
	name    string
	node    int
	session bool
	refusal string // the status and code once it is revoked
	try     func(context.Context) string
}

const allowed = "200"

// usesOf returns all uses of a key on all nodes. They were signed before any revocation.
func usesOf(c *testcluster.Cluster, k admin.NewKey) (uses []keyUse) {
	key := aws.Credentials{AccessKeyID: k.ID, SecretAccessKey: k.Secret}
	session := assumeRole(c, 1, key, "")
	s3 := func(req *http.Request) func(context.Context) string {
		return func(ctx context.Context) string {
			status, body, err := sendOnce(c, req.WithContext(ctx))
			if err != nil {
				return err.Error()
			}
			var failure struct{ Code string }
			_ = xml.Unmarshal([]byte(body), &failure)
			return strings.TrimSpace(fmt.Sprint(status, " ", failure.Code))
		}
	}
	for i := 1; i <= c.Nodes; i++ {
		client := c.Client(i)
		client.AccessKeyID, client.SecretAccessKey = k.ID, k.Secret
		uses = append(uses,
			keyUse{"the key", i, false, "403 InvalidAccessKeyId", s3(signedGet(c, i, key))},
			keyUse{"its presigned URL", i, false, "403 InvalidAccessKeyId", s3(presignedGet(c, i, key))},
			keyUse{"its session", i, true, "400 InvalidToken", s3(signedGet(c, i, session))},
			keyUse{"the session's presigned URL", i, true, "400 InvalidToken", s3(presignedGet(c, i, session))},
			keyUse{"the key in the QingStor API", i, false, "401", func(ctx context.Context) string {
				if _, err := read(ctx, client, "reports/1", ""); err != nil {
					return fmt.Sprint(qsclient.StatusOf(err))
				}
				return allowed
			}},
		)
	}
	return uses
}

// checkResults tries all uses at the same time, once each. Each result must start with what want returns.
func checkResults(ctx context.Context, uses []keyUse, want func(keyUse) string) error {
	return errors.Join(fanout.Map(uses, func(u keyUse) error {
		if got := u.try(ctx); !strings.HasPrefix(got, want(u)) {
			return fmt.Errorf("%s on node %d: %s, want %s", u.name, u.node, got, want(u))
		}
		return nil
	})...)
}

func expectResults(t *testing.T, what string, uses []keyUse, want func(keyUse) string) {
	t.Helper()
	if err := checkResults(t.Context(), uses, want); err != nil {
		t.Errorf("%s: %v", what, err)
	}
}

// expectRevoked is like expectResults, but allows other results until revocationDeadline from now.
func expectRevoked(t *testing.T, what string, uses []keyUse, want func(keyUse) string) {
	t.Helper()
	check := func(ctx context.Context) error { return checkResults(ctx, uses, want) }
	if err := testwait.At(t.Context(), time.Now().Add(revocationDeadline), check); err != nil {
		t.Errorf("%s: %v", what, err)
	}
}

func isAllowed(keyUse) string   { return allowed }
func isRefused(u keyUse) string { return u.refusal }

// Each kind of revocation reaches keys, sessions and presigned URLs on every node in time. A node
// that cannot learn of it refuses to decide.
func TestRevocationReachesEveryNode(t *testing.T) {
	testtier.Slow(t)
	c := startNodes(t, 3, smallScheme, func(cfg *node.Config) { cfg.RegistryTimeout = 8 * time.Second })
	storeReport(c)
	revokeWhileConnected(t, c)
	revokeWhileCutOff(t, c, "follower")
	revokeWhileCutOff(t, c, "leader")
}

func revokeWhileConnected(t *testing.T, c *testcluster.Cluster) {
	ctx, operator := t.Context(), c.Admin(1)
	userKey := func(name string) admin.NewKey {
		user, err := operator.AddUser(ctx, admin.UserRequest{Name: name, Policies: []string{"readonly"}})
		c.Must(err, "create a restricted user")
		k, err := operator.AddKey(ctx, admin.KeyRequest{User: user.ID})
		c.Must(err, "create its key")
		return k
	}
	cases := []struct {
		name   string
		key    admin.NewKey
		revoke func(admin.NewKey) error
		want   func(keyUse) string
		uses   []keyUse
	}{
		{name: "disabled key", key: reportKey(c), want: isRefused,
			revoke: func(k admin.NewKey) error { return operator.SetKey(ctx, k.ID, true) }},
		{name: "deleted key", key: reportKey(c), want: isRefused,
			revoke: func(k admin.NewKey) error { return operator.DeleteKey(ctx, k.ID) }},
		{name: "disabled user", key: userKey("disabled"), want: isRefused,
			revoke: func(k admin.NewKey) error { return operator.SetUser(ctx, k.User, true) }},
		{name: "detached policy", key: userKey("detached"), want: func(keyUse) string { return "403" },
			revoke: func(k admin.NewKey) error {
				return operator.DetachPolicy(ctx, admin.Attachment{Policy: "readonly", User: k.User})
			}},
		{name: "revoked sessions", key: userKey("revoked"),
			revoke: func(k admin.NewKey) error { return operator.RevokeSessions(ctx, k.User) },
			want: func(u keyUse) string {
				if u.session {
					return u.refusal
				}
				return allowed
			}},
	}
	for i := range cases {
		x := &cases[i]
		x.uses = usesOf(c, x.key)
		expectResults(t, "before: "+x.name, x.uses, isAllowed)
	}
	var checks sync.WaitGroup
	defer checks.Wait()
	for _, x := range cases {
		c.Must(x.revoke(x.key), x.name)
	}
	for _, x := range cases {
		checks.Go(func() { expectRevoked(t, x.name, x.uses, x.want) })
	}
}

func revokeWhileCutOff(t *testing.T, c *testcluster.Cluster, role string) {
	key := reportKey(c)
	uses := usesOf(c, key)
	expectResults(t, "before the "+role+" is cut off", uses, isAllowed)
	cut := 1
	c.Eventually("a "+role, func() bool {
		cut = cut%c.Nodes + 1
		return c.Node(cut).Leading() == (role == "leader")
	})
	c.Isolate(cut)
	c.Await("the majority disables the key", func() error { return c.Admin(cut%c.Nodes+1).SetKey(t.Context(), key.ID, true) })
	expectRevoked(t, "while the "+role+" is cut off", uses, func(u keyUse) string {
		if u.node == cut {
			return "503"
		}
		return u.refusal
	})
	c.Heal(cut)
	c.WaitReady()
	expectResults(t, "after the "+role+" is back", uses, isRefused)
}

// reportKey creates a read-only key for the prefix of reportPath, which expires in a month.
func reportKey(c *testcluster.Cluster) admin.NewKey {
	k, err := c.Admin(1).AddKey(c.T.Context(), admin.KeyRequest{
		BucketScope: admin.BucketScope{Bucket: bucket, Prefix: "reports/", Access: admin.ReadOnly}, Expires: time.Now().Add(30 * 24 * time.Hour),
	})
	c.Must(err, "create a scoped key")
	return k
}

// storeReport creates the bucket and a small object at reportPath.
func storeReport(c *testcluster.Cluster) {
	ctx := c.T.Context()
	c.Must(c.Client(1).CreateBucket(ctx, bucket), "create bucket")
	c.Must(c.Client(1).PutObject(ctx, bucket, "reports/1", bytes.NewReader(payload(1, 1024)), 1024), "put")
}
