package cluster

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// startWithCertificate starts one node with a bucket. It looks for its certificate in dir.
func startWithCertificate(t *testing.T, pair testcert.Pair, dir string) *testcluster.Cluster {
	cert, key := pair.Write(t, dir)
	c := startNodes(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.ClientTLSCert, cfg.ClientTLSKey = cert, key })
	c.Must(clientByTLS(c, &http.Transport{TLSClientConfig: testcert.Trusting(pair)}).CreateBucket(t.Context(), bucket))
	return c
}

func clientByTLS(c *testcluster.Cluster, transport *http.Transport) *qsclient.Client {
	c.T.Cleanup(transport.CloseIdleConnections)
	client := c.Client(1)
	client.Endpoint, client.HTTP = "https://"+c.Addrs(1).Client, &http.Client{Transport: transport}
	return client
}

// awaitCodes waits until the findings whose codes begin with prefix are exactly those wanted.
func awaitCodes(c *testcluster.Cluster, operator *admin.Client, prefix string, want ...string) {
	c.T.Helper()
	c.Await(fmt.Sprint("the findings ", want), func() error {
		s, err := operator.Status(c.T.Context())
		found := slices.DeleteFunc(s.Reasons, func(r admin.Reason) bool { return !strings.HasPrefix(r.Code, prefix) })
		if err == nil && !slices.EqualFunc(found, want, func(r admin.Reason, code string) bool { return r.Code == code }) {
			return fmt.Errorf("found %v", found)
		}
		return err
	})
}

// writeAndRead keeps a client busy until stop is called, and for one round more.
func writeAndRead(t *testing.T, client *qsclient.Client, key string) (stop func()) {
	var stopped atomic.Bool
	var wg sync.WaitGroup
	wg.Go(func() {
		for round, last := uint64(0), false; !last; round++ {
			last = stopped.Load()
			sent := payload(round, 100_000)
			put := client.PutObject(t.Context(), bucket, key, bytes.NewReader(sent), int64(len(sent)))
			if got, err := read(t.Context(), client, key, ""); put != nil || err != nil || !bytes.Equal(got, sent) {
				t.Errorf("%s, round %d: put: %v; get: %d bytes, %v", key, round, put, len(got), err)
				return
			}
		}
	})
	return func() {
		stopped.Store(true)
		wg.Wait()
	}
}

func TestACertificateIsRenewedUnderLoad(t *testing.T) {
	testtier.Gate(t)
	dir, old, renewed := t.TempDir(), testcert.New(t, 10*24*time.Hour), testcert.New(t, testcert.Life/2)
	c := startWithCertificate(t, old, dir)
	both := testcert.Trusting(old, renewed)
	defer writeAndRead(t, clientByTLS(c, &http.Transport{TLSClientConfig: both}), "one-connection")()
	defer writeAndRead(t, clientByTLS(c, &http.Transport{TLSClientConfig: both, DisableKeepAlives: true}), "new-connections")()
	operator, err := admin.NewClient("https://"+c.Addrs(1).Admin, "")
	c.Must(err)
	operator.Trust(both.RootCAs)
	allPortsShow := func(pair testcert.Pair) {
		t.Helper()
		for _, addr := range []string{c.Addrs(1).Client, c.Addrs(1).S3, c.Addrs(1).Admin} {
			conn, err := tls.Dial("tcp", addr, testcert.Trusting(pair))
			c.Must(err, addr)
			conn.Close()
		}
	}

	awaitCodes(c, operator, "certificate", admin.ReasonCertificateExpires)
	testcert.Pair{Cert: renewed.Cert, Key: old.Key}.Write(t, dir)
	awaitCodes(c, operator, "certificate", admin.ReasonCertificateExpires, admin.ReasonCertificateUnusable)
	allPortsShow(old)
	renewed.Write(t, dir)
	awaitCodes(c, operator, "certificate")
	allPortsShow(renewed)
}

func TestBothDialectsKnowOfTLS(t *testing.T) {
	testtier.Gate(t)
	pair := testcert.New(t, time.Hour)
	c := startWithCertificate(t, pair, t.TempDir())
	client := clientByTLS(c, &http.Transport{TLSClientConfig: testcert.Trusting(pair), ForceAttemptHTTP2: true})
	policy := `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::` + bucket +
		`/*","Condition":{"Bool":{"aws:SecureTransport":"true"}}}]}`
	s3, qingstor := c.Addrs(1).S3+"/"+bucket, c.Addrs(1).Client+"/"+bucket
	for _, step := range []struct {
		method, url, body string // a PUT is signed
		status            int
		says              string
	}{
		{"PUT", "https://" + s3 + "/k", "by TLS", 200, ""},
		{"PUT", "http://" + s3 + "/k", "in the clear", 400, "<Message>This port requires TLS"},
		{"GET", "https://" + s3 + "/k", "", 403, ""},
		{"PUT", "https://" + s3 + "?policy", policy, 204, ""},
		{"GET", "https://" + s3 + "/k", "", 200, "by TLS"},
		{"GET", "http://" + qingstor + "/k", "", 400, `"message":"This port requires TLS`},
		{"GET", "http://" + c.Addrs(1).Admin + "/metrics", "", 200, "\npartstore_certificate_end_timestamp_seconds "},
	} {
		req, err := http.NewRequestWithContext(t.Context(), step.method, step.url, strings.NewReader(step.body))
		c.Must(err)
		if step.method == "PUT" {
			signature.Signer{AccessKeyID: client.AccessKeyID, Secret: client.SecretAccessKey, Region: "us-east-1"}.Sign(req, signature.UnsignedPayload, time.Now())
		}
		resp, err := client.HTTP.Do(req)
		c.Must(err)
		text, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != step.status || resp.ProtoMajor != 1 || !strings.Contains(string(text), step.says) {
			t.Errorf("%s %s: %s %s, %v: %s", step.method, step.url, resp.Proto, resp.Status, err, text)
		}
	}
}

func expectDoctorFailure(c *testcluster.Cluster, operator *admin.Client, text string) {
	c.T.Helper()
	report, err := operator.Doctor(c.T.Context())
	c.Must(err)
	if !slices.ContainsFunc(report.Checks, func(check admin.Check) bool { return !check.OK && strings.Contains(check.Found, text) }) {
		c.T.Errorf("no check fails with %q: %+v", text, report)
	}
}

func TestTheCertificateChainIsChecked(t *testing.T) {
	testtier.Gate(t)
	root, ca, server := testcert.NewSubject(t, "root"), testcert.NewSubject(t, "ca"), testcert.NewSubject(t, "localhost")
	dir, leaf, expired := t.TempDir(), ca.Issue(server, -10, 80), root.Issue(ca, -90, -1)
	cert, key := server.Pair(leaf, expired).Write(t, dir)
	c := startNodes(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.ClientTLSCert, cfg.ClientTLSKey = cert, key })
	expect := func(health admin.Health, code, problem string) {
		t.Helper()
		problem = `the intermediate certificate "CN=ca" ` + problem
		c.AwaitStatus(1, problem, func(s admin.Status) bool {
			return s.Health == health &&
				slices.ContainsFunc(s.Reasons, func(r admin.Reason) bool { return r.Code == code && strings.Contains(r.Message, problem) })
		})
		expectDoctorFailure(c, c.Admin(1), problem)
	}
	expect(admin.HealthDegraded, admin.ReasonCertificateExpires, "expired at")
	metrics, err := testnodes.S3{URL: "http://" + c.Addrs(1).Admin, HTTP: http.DefaultClient}.OK(t.Context(), "GET", "/metrics", "")
	c.Must(err)
	if want := fmt.Sprint("certificate_end_timestamp_seconds ", float64(expired.NotAfter.Unix())); !strings.Contains(metrics.Body, want) {
		t.Errorf("the metrics lack %q", want)
	}
	server.Pair(leaf, root.Issue(ca, 1, 900)).Write(t, dir)
	expect(admin.HealthDegraded, admin.ReasonCertificateExpires, "is not valid before")
	server.Pair(leaf, root.Issue(ca, -90, 5)).Write(t, dir)
	expect(admin.HealthOK, admin.ReasonCertificateExpires, "expires at")
	server.Pair(leaf, expired).Write(t, dir)
	expect(admin.HealthOK, admin.ReasonCertificateUnusable, "expired at")
	server.Pair(leaf, expired, root.Issue(ca, -1, 900)).Write(t, dir)
	awaitCodes(c, c.Admin(1), "certificate")
}
