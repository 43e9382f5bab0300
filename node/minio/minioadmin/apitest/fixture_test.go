// Package apitest tests MinIO's admin API on whole nodes.
package apitest

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/minio/miniocrypt"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/minio/minioadmin"
)

const (
	password    = "a-long-enough-password"
	filesPolicy = `{ "Version": "2012-10-17",
	"Statement": [{"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Action": ["s3:*"], "Resource": ["arn:aws:s3:::files/*"]}] }`
)

// client calls the admin API with one key.
type client struct {
	t                 *testing.T
	cluster           *testcluster.Cluster
	id, secret, token string
}

// start returns root's client for a node whose memory budget is smaller than Argon2id needs.
func start(t *testing.T) client {
	t.Parallel()
	c := testcluster.Start(t, 1, layout.Scheme{}, func(cfg *node.Config) {
		cfg.MinIOAdminAPI, cfg.PayloadMemory, cfg.Buckets = true, 32, []string{"files", "other", "minio"}
	})
	return client{t: t, cluster: c, id: testcluster.AccessKeyID, secret: testcluster.SecretAccessKey}
}

func (c client) as(id, secret string) client {
	c.id, c.secret = id, secret
	return c
}

type response struct {
	status              int
	code, body, warning string
}

// send sends a body as it is. An empty hash stands for that of the body.
func (c client) send(route string, body []byte, hash string) response {
	c.t.Helper()
	method, target, _ := strings.Cut(route, " ")
	r, err := http.NewRequestWithContext(c.t.Context(), method, "http://"+c.cluster.Addrs(1).S3+"/minio/admin/v3/"+target, bytes.NewReader(body))
	c.cluster.Must(err)
	if sum := sha256.Sum256(body); hash == "" {
		hash = hex.EncodeToString(sum[:])
	}
	if r.Close = true; c.token != "" {
		r.Header.Set(signature.TokenHeader, c.token)
	}
	if c.id != "" {
		signature.Signer{AccessKeyID: c.id, Secret: c.secret}.Sign(r, hash, time.Now())
	}
	resp, err := http.DefaultClient.Do(r)
	c.cluster.Must(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	c.cluster.Must(err)
	var refusal struct{ Code string }
	if resp.StatusCode >= 300 {
		c.cluster.Must(json.Unmarshal(text, &refusal))
	}
	return response{resp.StatusCode, refusal.Code, string(text), resp.Header.Get("Warning")}
}

// want calls a route, checks the error code, which is empty for a success, and returns the decrypted response.
func (c client) want(code, route, body string) string {
	c.t.Helper()
	name, _, _ := strings.Cut(route, "?")
	sent, known := []byte(body), minioadmin.Routes()[name]
	var err error
	if known.EncryptedRequest {
		sent, err = miniocrypt.Encrypt(c.secret, sent)
		c.cluster.Must(err)
	}
	r := c.send(route, sent, "")
	if r.code != code {
		c.t.Errorf("%s as %s: %d %s, want %q", route, c.id, r.status, r.body, code)
	}
	if r.code != "" || !known.EncryptedResponse {
		return r.body
	}
	text, err := miniocrypt.Decrypt(c.secret, []byte(r.body))
	c.cluster.Must(err)
	return string(text)
}

// shows checks that the response of a read contains each text.
func (c client) shows(route string, texts ...string) {
	c.t.Helper()
	body := c.want("", route, "")
	for _, text := range texts {
		if !strings.Contains(body, text) {
			c.t.Errorf("%s lacks %s: %s", route, text, body)
		}
	}
}

func (c client) addUser(name, policies string) client {
	c.t.Helper()
	c.want("", "PUT add-user?accessKey="+name, `{"secretKey":"`+password+`","status":"enabled"}`)
	c.want("", "PUT set-user-or-group-policy?isGroup=false&userOrGroup="+name+"&policyName="+policies, "")
	return c.as(name, password)
}

// addKey creates a service account. fields are more members of the request, each after a comma.
func (c client) addKey(id, fields string) client {
	c.t.Helper()
	c.want("", "PUT add-service-account", `{"accessKey":"`+id+`","secretKey":"`+password+`"`+fields+`}`)
	return c.as(id, password)
}

// s3 waits until an S3 request gets a status, because nodes cache permissions briefly.
func (c client) s3(status int, method, target string) {
	c.t.Helper()
	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		r, err := c.cluster.S3(1).As(c.id, c.secret).Do(c.t.Context(), method, target, "")
		c.cluster.Must(err)
		if r.Status == status {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("%s %s as %s: status %d, want %d", method, target, c.id, r.Status, status)
		}
	}
}
