package restart

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/manual"
	"github.com/partstore/partstore/internal/test/testprocess"
	"github.com/partstore/partstore/internal/test/testproxy"
	"github.com/partstore/partstore/internal/test/testtier"
)

// These are from docs/reference/limits.md.
const (
	headBytes     = 64 << 10
	headerLines   = 511
	storedBytes   = 4 << 10
	metadataBytes = 2 << 10
	queryItems    = 64
)

// The limits of a proxy depend on it alone, so one node is enough.
func TestProxiesCarryTheDocumentedLimits(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	c := testprocess.Start(t, testprocess.Config{Nodes: 1})
	s3, qingStor := strings.TrimPrefix(c.S3(1).URL, "http://"), strings.TrimPrefix(c.Endpoint(1), "http://")
	for name, proxy := range map[string]func(testing.TB, string, []string) *exec.Cmd{
		"nginx": testproxy.Nginx, "caddy": testproxy.CaddyWithHealthOf(s3),
	} {
		for api, node := range map[string]string{"s3": s3, "qingstor": qingStor} {
			t.Run(name+"/"+api, func(t *testing.T) {
				port := freePort(t)
				l := &limits{T: t, cluster: c, s3: api == "s3", url: "http://127.0.0.1:" + port, bucket: name + "-" + api}
				running := testprocess.Spawn(t, proxy(t, port, []string{node}), testprocess.Options{StopBy: syscall.SIGTERM})
				running.Eventually("the proxy serves", func() bool {
					_, _, err := l.try(qsclient.Request{Method: "PUT"}, "")
					return err == nil
				})
				l.largestObject()
				l.largestRequests()
				l.largestCORSResponse()
			})
		}
	}
}

// limits sends requests of one API through a proxy.
type limits struct {
	*testing.T
	cluster     *testprocess.Cluster
	s3          bool
	url, bucket string
	head        string // of the last request
}

// RoundTrip notes the head of a signed request.
func (l *limits) RoundTrip(r *http.Request) (*http.Response, error) {
	head, err := httputil.DumpRequestOut(r, false)
	if err != nil {
		return nil, err
	}
	l.head = string(head)
	return l.cluster.HTTP.Transport.RoundTrip(r)
}

func (l *limits) try(r qsclient.Request, body string) (http.Header, string, error) {
	if l.s3 {
		client := l.cluster.S3(1)
		client.URL, client.HTTP = l.url, &http.Client{Transport: l}
		var pairs []string
		for name := range r.Header {
			pairs = append(pairs, name, r.Header.Get(name))
		}
		target := url.URL{Path: "/" + l.bucket + "/" + r.Key, RawQuery: r.Query.Encode()}
		resp, err := client.OK(l.Context(), r.Method, target.String(), body, pairs...)
		return resp.Header, resp.Body, err
	}
	client := l.cluster.Client(1)
	client.Endpoint, client.HTTP = l.url, &http.Client{Transport: l}
	r.Bucket, r.Body, r.Size = l.bucket, strings.NewReader(body), int64(len(body))
	resp, err := client.Do(l.Context(), r)
	if err != nil {
		return nil, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("status %d: %s", resp.StatusCode, text)
	}
	return resp.Header, string(text), err
}

func (l *limits) do(r qsclient.Request, body string) (http.Header, string) {
	l.Helper()
	header, text, err := l.try(r, body)
	if err != nil {
		message := err.Error()
		l.Fatalf("%s with a head of %d bytes: %s", r.Method, len(l.head), message[max(0, len(message)-400):])
	}
	return header, text
}

// key has the greatest length, and takes three times that in a URL.
func (l *limits) key() string {
	if l.s3 {
		return strings.Repeat("文", 341) + "k"
	}
	return strings.Repeat("文", 341)
}

// largestObject stores every header at its limit, with the metadata in as many lines as fit.
func (l *limits) largestObject() {
	stored, prefix := http.Header{"Content-Type": {strings.Repeat("t", 255)}}, "X-Qs-Meta-"
	names := []string{"Cache-Control", "Content-Disposition", "Content-Encoding", "Expires"}
	if l.s3 {
		names, prefix = append(names, "Content-Type", "Content-Language"), "X-Amz-Meta-"
		stored.Set("X-Amz-Website-Redirect-Location", "/"+strings.Repeat("r", 2047))
	}
	for _, name := range names {
		stored.Set(name, strings.Repeat("v", storedBytes))
	}
	const entries = 490
	for i := range entries {
		stored.Set(fmt.Sprintf("%s%03d", prefix, i), "v")
	}
	stored.Set(prefix+"a_b", strings.Repeat("v", metadataBytes-4*entries-3))
	l.do(qsclient.Request{Method: "PUT", Key: l.key(), Header: stored}, "body")
	for method, want := range map[string]string{"HEAD": "", "GET": "body"} {
		got, body := l.do(qsclient.Request{Method: method, Key: l.key()}, "")
		for name := range stored {
			if got.Get(name) != stored.Get(name) || body != want {
				l.Fatalf("%s: the body is %q, and %s has %d bytes", method, body, name, len(got.Get(name)))
			}
		}
	}
}

// largestRequests fills a request's head in the query, in one header, and in the greatest number of lines.
func (l *limits) largestRequests() {
	query := url.Values{}
	for i := range queryItems {
		query.Set(fmt.Sprint("x-", i), "v")
	}
	r := qsclient.Request{Method: "GET", Key: l.key(), Query: query, Header: http.Header{"Filler": {"v"}}}
	l.do(r, "")
	filler, lines := "v"+strings.Repeat("v", headBytes-len(l.head)), strings.Count(l.head, "\r\n")-2

	longQuery := r
	longQuery.Query = maps.Clone(query)
	longQuery.Query.Set("x-0", filler)
	longHeader := r
	longHeader.Header = http.Header{"Filler": {filler}}
	for _, r := range []qsclient.Request{longQuery, longHeader} {
		if _, body := l.do(r, ""); body != "body" || len(l.head) != headBytes {
			l.Errorf("a head of %d bytes got %q", len(l.head), body)
		}
	}
	for i := range headerLines - lines {
		r.Header.Set(fmt.Sprint("Filler-", i), strings.Repeat("v", 80))
	}
	if _, body := l.do(r, ""); body != "body" {
		l.Errorf("%d header lines got %q", headerLines, body)
	}
}

// largestCORSResponse adds almost a whole bucket setting of 128 KiB to the headers of the largest object.
func (l *limits) largestCORSResponse() {
	var exposed []string
	for i := range 100 {
		exposed = append(exposed, fmt.Sprintf("x-%02d-%s", i, strings.Repeat("e", 1250)))
	}
	rule := map[string]any{"allowed_origin": "*", "allowed_methods": []string{"GET"}, "expose_headers": exposed}
	document, err := json.Marshal(map[string]any{"cors_rules": []any{rule}})
	must(l, err)
	if l.s3 {
		document = []byte("<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod><ExposeHeader>" +
			strings.Join(exposed, "</ExposeHeader><ExposeHeader>") + "</ExposeHeader></CORSRule></CORSConfiguration>")
	}
	l.do(qsclient.Request{Method: "PUT", Query: url.Values{"cors": {""}}}, string(document))
	got, _ := l.do(qsclient.Request{Method: "GET", Key: l.key(), Header: http.Header{"Origin": {"https://app.example.com"}}}, "")
	if list := got.Get("Access-Control-Expose-Headers"); list != strings.Join(exposed, ", ") {
		l.Errorf("the exposed headers have %d bytes", len(list))
	}
}

func TestTheOtherNginxExamplesHaveTheTestedBuffers(t *testing.T) {
	testtier.Slow(t)
	tested := manual.Read(t, "guides/reverse-proxy.md#configure-nginx").Blocks[0].Text
	console := manual.Read(t, "guides/console.md#run-behind-a-proxy", 3).Blocks[0].Text
	ingress := manual.Read(t, "guides/kubernetes.md#ingress")
	for _, name := range []string{"large_client_header_buffers", "proxy_buffer_size"} {
		directive := regexp.MustCompile(name + ` ([^;]+);`).FindStringSubmatch(tested)
		if directive == nil {
			t.Fatalf("the nginx example lacks %s", name)
		}
		option := fmt.Sprintf("%s: %q", strings.ReplaceAll(name, "_", "-"), directive[1])
		if !strings.Contains(console, directive[0]) || !strings.Contains(ingress.Prose+ingress.Blocks[0].Text, option) {
			t.Errorf("the console's example needs %s, and the Ingress %s", directive[0], option)
		}
	}
}
