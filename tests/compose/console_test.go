package compose

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// fetch returns the body of a successful response. The token may be empty.
func fetch(t *testing.T, method, url, token, body string) []byte {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	must(t, err)
	r.Header.Set("Content-Type", "application/json")
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := http.DefaultClient.Do(r)
	must(t, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("%s %s: %s: %s, %v", method, url, resp.Status, b, err)
	}
	return b
}

// signIn returns the token of a console session.
func signIn(t *testing.T, console, keyID, secret string) string {
	t.Helper()
	var session struct{ Token string }
	credentials := fmt.Sprintf(`{"access_key": %q, "secret_key": %q}`, keyID, secret)
	must(t, json.Unmarshal(fetch(t, http.MethodPost, console+"/api/session", "", credentials), &session))
	return session.Token
}

// Compose publishes the S3 API under other port numbers, which the links must use.
func TestEachConsoleSharesLinksThatTheHostCanOpen(t *testing.T) {
	testtier.Slow(t)
	if !*smoke {
		t.Skip("opt-in: needs the compose cluster; run it with scripts/smoke")
	}
	root, bucket := openCluster(t)[1], "console-"+strings.ToLower(rand.Text())
	must(t, root.CreateBucket(t.Context(), bucket))
	for node := 1; node <= nodes; node++ {
		id := container(t, node)
		console, s3 := "http://"+docker(t, "port", id, "9001"), "http://"+docker(t, "port", id, "9000")
		if !strings.HasPrefix(console, "http://127.0.0.1:") {
			t.Fatalf("the console is published at %s", console)
		}
		token := signIn(t, console, root.AccessKeyID, root.SecretAccessKey)
		fetch(t, http.MethodPut, console+"/api/s3?key=k&bucket="+bucket, token, id)
		var link struct{ URL string }
		request := fmt.Sprintf(`{"bucket": %q, "key": "k", "seconds": 600}`, bucket)
		must(t, json.Unmarshal(fetch(t, http.MethodPost, console+"/api/share", token, request), &link))
		if !strings.HasPrefix(link.URL, s3+"/") {
			t.Fatalf("node%d shares %s, but its S3 API is at %s", node, link.URL, s3)
		}
		if got := fetch(t, http.MethodGet, link.URL, "", ""); string(got) != id {
			t.Errorf("the link of node%d returns %q, want %q", node, got, id)
		}
	}
	must(t, root.DeleteObject(t.Context(), bucket, "k"))
	must(t, root.DeleteBucket(t.Context(), bucket))
}
