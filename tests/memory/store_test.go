package memory

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/minio/miniocrypt"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/minio/minioadmin"
)

const adminToken = "the-admin-token-of-the-memory-test"

// store is one node, and the client of all its APIs.
type store struct {
	*testcluster.Cluster
	size      int               // of each table
	vars      map[string]string // for ${name} in a row
	encrypted map[string]string // bodies for the MinIO admin API, by their plain text
}

func startStore(t *testing.T) *store {
	site := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})) // receives events, and is fetched from
	t.Cleanup(site.Close)
	s := &store{vars: largestRecords(), encrypted: map[string]string{}}
	s.Cluster = testcluster.Start(t, 1, layout.Scheme{}, func(c *node.Config) {
		c.AdminToken, c.PayloadMemory = adminToken, 128
		c.MinIOAdminAPI, c.CustomDomains = true, []string{"example.com"}
		c.WebsiteListen, c.WebsiteDomains = "127.0.0.1:0", []string{"sites.test"}
		c.FetchHosts, c.FetchPublic = []string{site.Listener.Addr().String()}, netip.Addr.IsLoopback
	})
	s.vars["site"], s.vars["s3"] = site.URL, "http://"+s.Node(1).Addrs().S3
	s.vars["key"], s.vars["secret"] = testcluster.AccessKeyID, testcluster.SecretAccessKey
	return s
}

var variable = regexp.MustCompile(`\$\{\w+\}`)

func (s *store) expand(text string) string {
	return variable.ReplaceAllStringFunc(text, func(name string) string { return s.vars[name[2:len(name)-1]] })
}

// prepare returns a function that sends a request and checks its status. That function needs almost no memory itself.
func (s *store) prepare(r *row) (send func()) {
	body := s.expand(r.body)
	if r.api == "minio" && minioadmin.Routes()[r.name].EncryptedRequest {
		if s.encrypted[body] == "" {
			s.encrypted[body] = string(must(miniocrypt.Encrypt(testcluster.SecretAccessKey, []byte(body))))
		}
		body = s.encrypted[body]
	}
	do := s.request(r, body) //nolint:bodyclose // the function below closes the response
	return func() {
		resp, err := do()
		if err != nil {
			s.T.Errorf("%s: %v", r, err)
			return
		}
		defer resp.Body.Close()
		var start bytes.Buffer
		if !strings.HasPrefix(r.name, "Listen") { // these responses never end
			_, err = io.Copy(&start, io.LimitReader(resp.Body, 8<<10))
			_, errRest := io.Copy(io.Discard, resp.Body)
			err = cmp.Or(err, errRest)
		}
		if err != nil || resp.StatusCode != r.status {
			s.T.Errorf("%s: status %d, want %d: %v %.300s", r, resp.StatusCode, r.status, err, &start)
		} else if r.keep != nil {
			if m := regexp.MustCompile(r.keep[1]).FindStringSubmatch(fmt.Sprint(&start, resp.Header)); m != nil {
				s.vars[r.keep[0]] = m[1]
			} else {
				s.T.Errorf("%s: the response has no %s: %.300s", r, r.keep[0], &start)
			}
		}
	}
}

// request builds and signs a request, and returns the function that sends it.
func (s *store) request(r *row, body string) func() (*http.Response, error) {
	a := s.Node(1).Addrs()
	base := map[string]string{
		"s3": a.S3, "sts": a.S3, "minio": a.S3 + "/minio/admin/v3/", "qingstor": a.Client,
		"admin": a.Admin, "console": a.Console, "website": a.Website,
	}[r.api]
	req := must(http.NewRequestWithContext(s.T.Context(), r.method, "http://"+base+s.expand(r.target), strings.NewReader(body)))
	for pair := range slices.Chunk(r.header, 2) {
		req.Header.Set(pair[0], s.expand(pair[1]))
	}
	req.Host = cmp.Or(req.Header.Get("Host"), req.Host)
	client := s.Client(1)
	signer := signature.Signer{AccessKeyID: client.AccessKeyID, Secret: client.SecretAccessKey, Region: signature.DefaultRegion}
	if strings.HasPrefix(body, "<") || r.name == "delete_multiple_objects" {
		sum := md5.Sum([]byte(body))
		req.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	switch {
	case strings.HasPrefix(req.Header.Get("Content-Type"), "multipart/"): // a form is anonymous
	case r.api == "sts" || r.name == "SecurityTokenService":
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		signer.SignSTS(req, []byte(body), time.Now())
	case r.api == "s3":
		signer.Sign(req, signature.UnsignedPayload, time.Now())
	case r.api == "minio":
		signer.Sign(req, fmt.Sprintf("%x", sha256.Sum256([]byte(body))), time.Now())
	case r.api == "admin":
		req.Header.Set("Authorization", "Bearer "+adminToken)
	case r.api == "console":
		req.Header.Set("Authorization", cmp.Or(req.Header.Get("Authorization"), "Bearer "+s.vars["session"]))
		req.Header.Set("Content-Type", "application/json")
	case r.api == "qingstor":
		q := qsclient.Request{Method: r.method, Query: req.URL.Query(), Header: req.Header, Body: req.Body, Size: req.ContentLength}
		q.Bucket, q.Key, _ = strings.Cut(req.URL.Path[1:], "/")
		return func() (*http.Response, error) { return client.Do(s.T.Context(), q) }
	}
	return func() (*http.Response, error) { return http.DefaultTransport.RoundTrip(req) }
}

// repeat joins n copies of a text, in which # stands for the number of the copy.
func repeat(n int, text, separator string) string {
	copies := make([]string, n)
	for i := range copies {
		copies[i] = strings.ReplaceAll(text, "#", strconv.Itoa(i+1))
	}
	return strings.Join(copies, separator)
}

// largestRecords returns documents and names that are at or near their limits.
func largestRecords() map[string]string {
	x := func(n int) string { return strings.Repeat("x", n) }
	statements := func(principal string) string {
		const statement = `{"Effect":"Allow",%s"Action":"s3:GetObject","Resource":"arn:aws:s3:::BUCKET/#%s"}`
		return `{"Version":"2012-10-17","Statement":[` + repeat(20, fmt.Sprintf(statement, principal, x(850)), ",") + `]}`
	}
	document := "users:\n" + repeat(5000, "  tenant#: {policies: [readonly]}", "\n") + "\nbuckets:\n" +
		repeat(5000, "  tenant#: {versioning: true, quota: 1GiB, lifecycle: [{prefix: tmp/, expire: 7d}]}", "\n")
	return map[string]string{
		"long":         x(990),
		"id":           x(200),
		"metadata":     x(2000),
		"tags":         repeat(10, "#"+x(120)+"="+x(256), "&"),
		"policy":       strings.ReplaceAll(statements(""), "BUCKET", "filled"),
		"bucketPolicy": statements(`"Principal":"*",`),
		"workPolicy":   strings.ReplaceAll(statements(`"Principal":"*",`), "BUCKET", "scratch"),
		"lifecycle": "<LifecycleConfiguration>" + repeat(1000, "<Rule><ID>#"+x(200)+"</ID><Filter><Prefix>#/"+x(600)+
			"</Prefix></Filter><Status>Enabled</Status><Expiration><Days>300</Days></Expiration></Rule>", "") + "</LifecycleConfiguration>",
		"replication": "<ReplicationConfiguration>" + repeat(1000, "<Rule><ID>#"+x(200)+"</ID><Priority>#</Priority><Filter><Prefix>#/"+x(500)+
			"</Prefix></Filter><Status>Enabled</Status><DeleteMarkerReplication><Status>Disabled</Status></DeleteMarkerReplication>"+
			"<Destination><Bucket>arn:aws:s3:::copy</Bucket></Destination></Rule>", "") + "</ReplicationConfiguration>",
		"notification": "<NotificationConfiguration>" + repeat(100, "<QueueConfiguration><Id>#"+x(200)+"</Id><Queue>arn:aws:sqs:::hook</Queue>"+
			"<Event>s3:ObjectCreated:*</Event><Filter><S3Key><FilterRule><Name>prefix</Name><Value>#/"+x(1000)+"</Value></FilterRule>"+
			"<FilterRule><Name>suffix</Name><Value>"+x(1000)+"</Value></FilterRule></S3Key></Filter></QueueConfiguration>", "") +
			"</NotificationConfiguration>",
		"cors": "<CORSConfiguration>" + repeat(100, "<CORSRule><AllowedOrigin>http://a#</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"+
			"<AllowedHeader>"+x(200)+"</AllowedHeader></CORSRule>", "") + "</CORSConfiguration>",
		"delete":       "<Delete>" + repeat(1000, "<Object><Key>#"+x(1000)+"</Key></Object>", "") + "</Delete>",
		"deleteJSON":   `{"objects":[` + repeat(1000, `{"key":"#`+x(1000)+`"}`, ",") + `]}`,
		"provisioning": strconv.Quote(document),
		"denseYAML":    strconv.Quote("x-a: {" + strings.Repeat("a,", 199_000) + "}"),
		"denserYAML":   strconv.Quote("x-a: {" + strings.Repeat("a,", 1_000_000) + "}"),
		"form": "--b\r\nContent-Disposition: form-data; name=\"key\"\r\n\r\nposted\r\n" +
			"--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\ndata\r\n--b--\r\n",
	}
}
