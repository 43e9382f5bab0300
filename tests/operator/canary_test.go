package operator

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/signature"
)

// useAndMisuseSecrets puts secrets where they belong, and where people put them by mistake.
func (s *site) useAndMisuseSecrets(t *testing.T) {
	s.useQingStor(t)
	s.useS3(t)
	wrong := s.secrets["wrong secret"]
	bad := filepath.Join(s.dir, "bad")
	must(t, os.WriteFile(bad, []byte(wrong+"\n"), 0o600))
	const check, load = "partd config check --data-dir unused", "partload --ops 5 --clients 1 --part-size 4KiB --workload put --retries 0 -o json --endpoint "
	for _, c := range []struct{ line, env, says string }{
		{"partctl status", "PARTSTORE_ADMIN_TOKEN=" + wrong, "wrong token"},
		{"partctl key list", "PARTSTORE_ADMIN_TOKEN=" + s.secrets["read token"], s.user},
		{"partctl key create usr-root", "PARTSTORE_ADMIN_TOKEN=" + s.secrets["read token"], "needs the role admin"},
		{"partctl key disable " + s.secrets["secret of a user"], "", "not found"},
		{"partctl key disable -X" + s.secrets["secret of a user"], "", "unknown flag"},
		{"partctl registry backup -", "", "photos"},
		{check, "", "(hidden)"},
		{check, "PARTSTORE_SEALING_KEYS=" + wrong, "invalid"},
		{check, "PARTSTORE_CLUSTER_SECRETS=" + wrong, "unknown variable"},
		{check + " --admin-tokens-file " + bad, "", "line 1"},
		{check + " --client-tls-key " + bad, "", "invalid"},
		{check + " --config " + bad, "", "line 1"},
		{load + secure(s.Endpoint(2)), "", "p99"},
		{load + secure(s.S3(2).URL) + " --api s3 --secret-access-key " + wrong, "", "403"},
	} {
		if out := s.run(c.line, slices.Concat(s.env, strings.Fields(c.env))...); !strings.Contains(out, c.says) {
			t.Errorf("%s does not say %q:\n%s", c.line, c.says, out)
		}
	}
}

// customerKey are the headers that bring a client's own key, with the digest of a text.
func (s *site) customerKey(prefix, digestOf string) http.Header {
	sum, h := md5.Sum([]byte(digestOf)), http.Header{}
	h.Set(prefix+"algorithm", "AES256")
	h.Set(prefix+"key", base64.StdEncoding.EncodeToString([]byte(s.secrets["customer key"])))
	h.Set(prefix+"key-md5", base64.StdEncoding.EncodeToString(sum[:]))
	return h
}

// expect takes an answer that is to have a status.
func (s *site) expect(t *testing.T, status int) func(*http.Response, error) {
	return func(resp *http.Response, err error) {
		t.Helper()
		must(t, err)
		defer resp.Body.Close()
		answer, err := httputil.DumpResponse(resp, true)
		must(t, err)
		if s.hear(resp.Request.Method+" "+resp.Request.URL.Path, answer); resp.StatusCode != status {
			t.Errorf("want status %d: %s", status, answer)
		}
	}
}

//nolint:bodyclose // expect does
func (s *site) useQingStor(t *testing.T) {
	const prefix = "x-qs-encryption-customer-"
	ctx, client := t.Context(), s.client(2)
	put := func(key, body string, query url.Values, h http.Header) qsclient.Request {
		return qsclient.Request{Method: http.MethodPut, Bucket: "photos", Key: key, Query: query, Header: h, Body: strings.NewReader(body), Size: int64(len(body))}
	}
	policy := `{"statement":[{"id":"all","user":"*","action":["get_object"],"effect":"allow","resource":["photos/open/*"]}]}`
	s.expect(t, 200)(client.Do(ctx, put("", policy, url.Values{"policy": {""}}, nil)))
	s.expect(t, 201)(client.Do(ctx, put("sealed", "text", nil, s.customerKey(prefix, s.secrets["customer key"]))))
	s.expect(t, 400)(client.Do(ctx, put("sealed", "text", nil, s.customerKey(prefix, "another"))))
	client.SecretAccessKey = s.secrets["wrong secret"]
	s.expect(t, 401)(client.Do(ctx, put("sealed", "text", nil, s.customerKey(prefix, s.secrets["customer key"]))))
	client.AccessKeyID, client.SecretAccessKey = s.SecretAccessKey, s.AccessKeyID
	s.expect(t, 401)(client.Do(ctx, put("swapped", "text", nil, nil)))
}

//nolint:bodyclose // expect does
func (s *site) useS3(t *testing.T) {
	const prefix = "x-amz-server-side-encryption-customer-"
	client := s.S3(3)
	client.URL = secure(client.URL)
	put := func(status int, id, secret string, h http.Header) {
		t.Helper()
		var header []string
		for name := range h {
			header = append(header, name, h.Get(name))
		}
		r, err := client.As(id, secret).Do(t.Context(), http.MethodPut, "/photos/by-s3", "text", header...)
		must(t, err)
		if s.hear("PUT /photos/by-s3", fmt.Appendln(nil, r)); r.Status != status {
			t.Errorf("want status %d: %v", status, r)
		}
	}
	id, secret := s.AccessKeyID, s.SecretAccessKey
	put(200, id, secret, s.customerKey(prefix, s.secrets["customer key"]))
	put(400, id, secret, s.customerKey(prefix, "another"))
	put(403, id, s.secrets["wrong secret"], s.customerKey(prefix, s.secrets["customer key"]))
	put(403, secret, id, http.Header{})
	put(200, id, secret, http.Header{"X-Amz-Server-Side-Encryption": {"AES256"}})

	r, _ := http.NewRequest(http.MethodGet, client.URL+"/photos/by-s3", nil)
	signature.Signer{AccessKeyID: id, Secret: secret, Region: "us-east-1"}.Presign(r, time.Hour, time.Now())
	s.secrets["signature of a link"] = r.URL.Query().Get("X-Amz-Signature")
	s.expect(t, 200)(s.HTTP.Do(r))
}

// bundle makes a support bundle and returns its files.
func (s *site) bundle(t *testing.T, flags string) map[string]string {
	file := filepath.Join(t.TempDir(), "bundle.tar.gz")
	said := s.run("partctl support bundle " + file + " " + flags)
	packed, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err, said)
	}
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	must(t, err)
	files := map[string]string{}
	for archive := tar.NewReader(unpacked); ; {
		entry, err := archive.Next()
		if err == io.EOF {
			return files
		}
		must(t, err)
		content, err := io.ReadAll(archive)
		must(t, err)
		s.hear(entry.Name, content)
		files[strings.TrimPrefix(entry.Name, "partstore-support/")] = string(content)
	}
}

func (s *site) bundleHidesNames(t *testing.T) {
	hidden, named := s.bundle(t, ""), strings.Join(slices.Collect(maps.Values(s.bundle(t, "--names"))), "")
	for file, has := range map[string]string{
		"overview.json": "group_degraded", "events.json": "key-changed", "doctor.json": "median", "missing.json": "node4",
		"nodes/node1/log.jsonl": "abort upload", "nodes/node2/settings.json": `"cluster_secret": "(hidden)"`,
		"nodes/node3/metrics.txt": "partstore_build_info", "nodes/node3/goroutines.txt": "node.(*Node).Run",
	} {
		if !strings.Contains(hidden[file], has) {
			t.Errorf("%s lacks %q: %.500s", file, has, hidden[file])
		}
	}
	for _, name := range []string{"photos", "diary.txt", "archivist", s.user} {
		if !strings.Contains(named, name) {
			t.Errorf("with --names, %q is nowhere", name)
		}
		for file, content := range hidden {
			if line := lineWith([]byte(content), name); line != "" {
				t.Errorf("%s names %q: %s", file, name, line)
			}
		}
	}
}

func (s *site) toldNoSecret(t *testing.T) {
	for _, path := range []string{"/", "/console.js", "/metrics", "/v1/overview", "/v1/nodes", "/v1/events", "/v1/keys", "/debug/pprof/goroutine?debug=2"} {
		r, _ := http.NewRequest(http.MethodGet, s.AdminURL(2)+path, nil)
		r.Header.Set("Authorization", "Bearer "+s.secrets["admin_token"])
		s.expect(t, 200)(s.HTTP.Do(r)) //nolint:bodyclose // expect does
	}
	for i := 1; i <= s.Nodes(); i++ {
		log, err := os.ReadFile(s.Log(i))
		must(t, err)
		s.hear("the logs", log)
	}
	if lineWith(s.said["the logs"], `"key":"by-s3"`) == "" {
		t.Error("the access log is not among the logs")
	}
	for what, secret := range s.secrets {
		for _, form := range forms([]byte(secret)) {
			for where, said := range s.said {
				if line := lineWith(said, form); line != "" {
					t.Errorf("the %s is in %s: %.600s", what, where, line)
				}
			}
		}
	}
}

// forms are the ways in which a program may write a secret. Base64 has three, by what goes before.
func forms(secret []byte) []string {
	all := []string{string(secret), url.QueryEscape(string(secret)), hex.EncodeToString(secret), fmt.Sprintf("% x", secret), strings.Trim(fmt.Sprint(secret), "[]")}
	for skip := range 3 {
		all = append(all, base64.StdEncoding.EncodeToString(secret[skip:][:(len(secret)-skip)/3*3]))
	}
	return all
}

func lineWith(text []byte, word string) string {
	before, after, found := bytes.Cut(text, []byte(word))
	if !found {
		return ""
	}
	after, _, _ = bytes.Cut(after, []byte("\n"))
	return string(before[bytes.LastIndexByte(before, '\n')+1:]) + word + string(after)
}
