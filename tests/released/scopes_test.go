package released

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// scopesSince is the cluster version that brought scoped keys, identity policies and sessions.
const scopesSince = metadata.Version7

// refusesScopes checks that nothing can be created whose limits a node of the release would ignore,
// neither through an upgraded node nor through one of the release.
func (u *upgrade) refusesScopes(upgraded int) {
	u.T.Helper()
	document := filepath.Join(u.T.TempDir(), "deny.json")
	u.Must(os.WriteFile(document, []byte(`{"Statement":{"Effect":"Deny","Action":"s3:*","Resource":"*"}}`), 0o600))
	user := fmt.Sprint("usr-", 24+u.tries) // the last one of tryFeatures
	commands := [][]string{
		{"key", "create", "--bucket", bucket, "--read-only"},
		{"key", "create", user, "--scope", document},
		{"key", "create", user, "--expires", "30d"},
		{"user", "create", "limited", "--restricted"},
		{"user", "disable", user},
		{"user", "revoke-sessions", user},
		{"policy", "put", "deny", document},
		{"policy", "attach", "readonly", "--user", user},
		{"group", "create", "staff"},
	}
	before := u.usersAndKeys(upgraded)
	for _, args := range commands {
		u.notYet(upgraded, args...)
	}
	old := slices.Min(slices.Collect(maps.Keys(u.waiting)))
	for _, args := range commands {
		if out, status := u.ctl(today.partctl, old, args...); status == 0 {
			u.T.Errorf("node %d of the release accepted %v: %s", old, args, out)
		}
	}
	if after := u.usersAndKeys(upgraded); after != before {
		u.T.Errorf("refused commands changed users or keys from\n%s\nto\n%s", before, after)
	}
	if status, body := u.assumeRole(upgraded); status != http.StatusServiceUnavailable || !strings.Contains(body, "every node is upgraded") {
		u.T.Errorf("AssumeRole: %d %s; want a refusal that names the upgrade", status, body)
	}
}

func (u *upgrade) usersAndKeys(node int) string {
	return string(u.operate(node, "user", "list", "-o", "json")) + string(u.operate(node, "key", "list", "-o", "json"))
}

func (u *upgrade) assumeRole(node int) (status int, body string) {
	const form = "Action=AssumeRole&Version=2011-06-15&RoleSessionName=test"
	req, err := http.NewRequestWithContext(u.T.Context(), http.MethodPost, u.S3(node).URL+"/", strings.NewReader(form))
	u.Must(err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	root := aws.Credentials{AccessKeyID: u.AccessKeyID, SecretAccessKey: u.SecretAccessKey}
	u.Must(v4.NewSigner().SignHTTP(u.T.Context(), root, req, fmt.Sprintf("%x", sha256.Sum256([]byte(form))), "sts", "any", time.Now()))
	resp, err := u.HTTP.Do(req)
	u.Must(err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	u.Must(err)
	return resp.StatusCode, string(b)
}

func (u *upgrade) readOnlyKey(node int) (key admin.NewKey) {
	u.Must(json.Unmarshal(u.operate(node, "key", "create", "--bucket", bucket, "--read-only", "-o", "json"), &key))
	return key
}

func (u *upgrade) putWith(node int, key admin.NewKey) error {
	client := u.Client(node)
	client.AccessKeyID, client.SecretAccessKey = key.ID, key.Secret
	return client.PutObject(u.T.Context(), bucket, "forbidden", strings.NewReader("x"), 1)
}

// servesNoKey checks that a node that was given the release after the version rose is unavailable,
// although its data directory has the key.
func (u *upgrade) servesNoKey(node int, key admin.NewKey) {
	u.T.Helper()
	u.Await("the release responds with 503", func() error {
		err := u.putWith(node, key)
		if err == nil {
			u.T.Fatal("the release wrote with a read-only key")
		}
		if qsclient.StatusOf(err) == http.StatusServiceUnavailable {
			return nil
		}
		return err
	})
}

// onlyReads checks that a node knows a read-only key, and denies it a write.
func (u *upgrade) onlyReads(node int, key admin.NewKey) {
	u.T.Helper()
	if err := u.putWith(node, key); qsclient.StatusOf(err) != http.StatusForbidden {
		u.T.Errorf("node %d, a write with a read-only key: %v, want 403", node, err)
	}
}
