// Package operator runs common tasks from the manual with the real binaries, and then checks that
// no output contains a secret.
package operator

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testbin"
	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

const waitTimeout = 2 * time.Minute // limits every wait; not a performance requirement

// site is a cluster of four processes that has every kind of secret, and logs all it can.
type site struct {
	*testprocess.Cluster
	dir     string            // has the programs, and is where they run
	env     []string          // of the nodes
	secrets map[string]string // by what they are
	user    string            // an ID

	mu   sync.Mutex
	said map[string][]byte // by where
}

func TestANightOnCall(t *testing.T) {
	testtier.Slow(t)
	s := startSite(t)
	s.furnish(t)
	s.useAndMisuseSecrets(t)
	t.Log(s.run("partctl node demote node4 --wait 2m")) // with a voter down, the cluster would tolerate no further failure
	must(t, s.Stop(4))
	t.Run("the manual's questions are answered", s.answersQuestions)
	t.Run("a bundle has no names unless they are wanted", s.bundleHidesNames)
	t.Run("no secret was told", s.toldNoSecret)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startSite(t *testing.T) *site {
	s := &site{dir: t.TempDir(), secrets: map[string]string{}, said: map[string][]byte{}}
	must(t, testbin.Copy(s.dir))
	for _, what := range []string{"admin_token", "on-call token", "read token", "wrong secret", "sealing key", "customer key"} {
		s.secrets[what] = "canary" + rand.Text() // 32 bytes
	}
	tokens := filepath.Join(s.dir, "tokens")
	must(t, os.WriteFile(tokens, fmt.Appendf(nil, "on-call admin %s\ndesk read %s\n", s.secrets["on-call token"], s.secrets["read token"]), 0o600))
	pair := testcert.New(t, testcert.Life/2)
	cert, key := pair.Write(t, s.dir)
	s.env = []string{
		"PARTSTORE_SCHEME=2+2", "PARTSTORE_LOG_LEVEL=debug", "PARTSTORE_ACCESS_LOG=all", "PARTSTORE_HEAL_INTERVAL=2s",
		"PARTSTORE_IGNORE_SHARED_HARDWARE=true",                          // each node stands for a machine
		"PARTSTORE_ELECTION_TIMEOUT=2s", "PARTSTORE_REGISTRY_TIMEOUT=1m", // a busy machine is no fault
		"PARTSTORE_ADMIN_TOKEN=" + s.secrets["admin_token"], "PARTSTORE_ADMIN_TOKENS_FILE=" + tokens,
		"PARTSTORE_SEALING_KEYS=" + base64.StdEncoding.EncodeToString([]byte(s.secrets["sealing key"])),
		"PARTSTORE_CLIENT_TLS_CERT=" + cert, "PARTSTORE_CLIENT_TLS_KEY=" + key, "SSL_CERT_FILE=" + cert, "PARTSTORE_BACKUP_DIR=" + t.TempDir(),
	}
	s.Cluster = testprocess.Start(t, testprocess.Config{Partd: filepath.Join(s.dir, "partd"), Nodes: 4, Env: s.env})
	s.HTTP = &http.Client{Transport: &http.Transport{TLSClientConfig: testcert.Trusting(pair)}, Timeout: waitTimeout}
	s.secrets["root secret"], s.secrets["cluster secret"] = s.SecretAccessKey, s.ClusterSecret
	s.secrets["TLS key"] = strings.Split(string(pair.Key), "\n")[1]
	s.env = append(s.env, "PARTSTORE_ACCESS_KEY_ID="+s.AccessKeyID, "PARTSTORE_SECRET_ACCESS_KEY="+s.SecretAccessKey, "PARTSTORE_CLUSTER_SECRET="+s.ClusterSecret)
	return s
}

// furnish makes what the examples of the manual speak of.
func (s *site) furnish(t *testing.T) {
	ctx, client := t.Context(), s.client(1)
	s.run("partctl wait --for healthy --timeout 2m")
	s.run("partctl wait --for upgraded --timeout 2m")
	var user admin.User
	var key admin.NewKey
	must(t, json.Unmarshal([]byte(s.run("partctl user create archivist -o json")), &user))
	create := "partctl key create -o json " + user.ID
	must(t, json.Unmarshal([]byte(s.run(create)), &key))
	delete(s.said, create) // the one answer that is to tell a secret
	s.user, s.secrets["secret of a user"] = user.ID, key.Secret

	must(t, client.CreateBucket(ctx, "photos"))
	must(t, client.PutObject(ctx, "photos", "cat.jpg", bytes.NewReader(make([]byte, 1<<20)), 1<<20))
	_, err := client.Initiate(ctx, "photos", "film.mp4")
	must(t, err)
	id, err := client.Initiate(ctx, "photos", "diary.txt")
	must(t, err)
	s.run("partctl upload abort --yes photos diary.txt " + id)
}

func secure(url string) string { return strings.Replace(url, "http:", "https:", 1) }

func (s *site) client(node int) *qsclient.Client {
	c := s.Client(node)
	c.Endpoint = secure(c.Endpoint)
	return c
}

// run runs a command line as the operator on call, and returns all that it printed.
func (s *site) run(line string, env ...string) string {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	words := strings.Fields(line)
	cmd := exec.CommandContext(ctx, filepath.Join(s.dir, words[0]), words[1:]...)
	cmd.Dir, cmd.Env = s.dir, append([]string{"USER=night", "PARTSTORE_ADMIN=" + s.AdminURL(1), "PARTSTORE_ADMIN_TOKEN=" + s.secrets["on-call token"]}, env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		out = fmt.Appendln(out, err)
	}
	s.hear(line, out)
	return string(out)
}

func (s *site) hear(where string, text []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.said[where] = append(s.said[where], text...)
}
