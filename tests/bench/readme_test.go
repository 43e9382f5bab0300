package main

import (
	"crypto/tls"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestSummaryFillsTheReadmeAndKeepsTheSpinningDrive(t *testing.T) {
	testtier.Gate(t)
	const page = "../../docs/reference/benchmarks.md"
	if err := checkDocuments(options{report: page, readme: "../../README.md"}); err != nil {
		t.Fatal(err)
	}
	sections, err := planOf(t, "-summary", "-s3-command", "other")
	if err != nil {
		t.Fatal(err)
	}
	var c comparison
	for i, s := range sections {
		out := outcome{workload: s.workloads[0], turns: [2][]turnResult{{rated(int64(100 * (i + 1)))}, {rated(100)}}}
		if i == 1 {
			out.err = errSkipped
		}
		c.tables = append(c.tables, table{s, []outcome{out}})
	}
	const want = `| nodes | TLS | 4 clients upload 64 MiB parts | 4 clients download 256 MiB objects |
|---|---|---|---|
| 1 | in neither store (default) | 100 MiB/s, 1.00× | not measured |
| 1 | in both stores | 400 MiB/s, 4.00× | not measured |
| 3 | only between Partstore's nodes (default) | not measured | not measured |
| 3 | in both stores | 500 MiB/s, 5.00× | not measured |
| 6 | only between Partstore's nodes (default) | 300 MiB/s, 3.00× | not measured |
| 6 | in both stores | 600 MiB/s, 6.00× | not measured |
`
	if got := c.readmeTable(); !strings.Contains(got, want) {
		t.Errorf("the table is\n%s", got)
	}

	doc := filepath.Join(t.TempDir(), "page.md")
	const spinning = spinningBegin + "\nseeks\n" + sectionEnd
	if err := os.WriteFile(doc, []byte(sectionBegin+"\n"+sectionEnd+"\n"+spinning), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := c.writePage(doc); err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(doc); !strings.Contains(string(got), "600 MiB/s") || !strings.HasSuffix(string(got), spinning) {
		t.Errorf("the page is\n%s", got)
	}
}

func TestLoopbackIsReported(t *testing.T) {
	testtier.Gate(t)
	o := options{three: otherStore{endpoints: "running"}}
	o.loopback = isolate(o)
	if text := (comparison{options: o}).markdown(); !strings.Contains(text, "loopback") || !strings.Contains(text, "already running") {
		t.Errorf("the report is\n%s", text)
	}
	o.other.command = "other"
	if err := run(t.Context(), o); err == nil || !strings.Contains(err.Error(), "needs a host") {
		t.Errorf("-s3-command on loopback: %v", err)
	}
}

func TestClientTrustsTheCertificateOfItsStore(t *testing.T) {
	testtier.Gate(t)
	cert, err := writeCertificate(t.TempDir(), nil, 1)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(cert.certFile, cert.keyFile)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(&fakeS3{objects: map[string]string{}})
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	server.StartTLS()
	defer server.Close()
	to := target{endpoints: []string{"http://" + server.Listener.Addr().String()}, accessKey: "key", secret: "secret"}
	cert.secure(&to)
	if _, err := awaitBucket(t.Context(), "fake", to); err != nil {
		t.Error(err)
	}
}
