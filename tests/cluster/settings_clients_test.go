package cluster

import (
	"bufio"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcluster"
)

// clientRow shows the effect of a setting on a client.
type clientRow struct {
	value              string
	ask                question
	byDefault, changed string // what the answer contains without the value, and with it
}

// question returns the answer of node i to a client.
type question func(c *testcluster.Cluster, i int) (string, error)

var clientRows = map[string]clientRow{
	"base_domains":       {"s3.test", askByHostName, "NoSuchBucket", "the page"},
	"custom_domains":     {"cdn.test", askToBind, "status 400", "status 200"},
	"website_domains":    {"sites.test", askWebsite, "status 404", "the page"},
	"s3_region":          {"eu-west-1", askS3("HEAD", "/"+bucket), "us-east-1", "eu-west-1"},
	"qingstor_zone":      {"sh1a", askZone, "pek3a", "sh1a"},
	"cors_origins":       {"https://app.test", askPreflight, "[]", "[https://app.test]"},
	"default_encryption": {"true", askEncryption, "[]", "[AES256]"},
	"minio_admin_api":    {"true", askMinIOAdmin, "status 501", "status 200"},
	"s3_signature_v2":    {"off", askWithSignatureV2, "SignatureDoesNotMatch", "status 400"},
	"s3_acl_headers":     {"ignore", askS3("PUT", "/"+bucket+"/acl", "X-Amz-Acl", "public-read"), "status 400", "status 200"},
	"s3_max_put_size":    {"7GiB", askToPut(6<<30, "100-continue"), "EntityTooLarge", "status 100"},
	"max_buckets":        {"1", askForABucket, "status 200", "TooManyBuckets"},
	"max_open_uploads":   {"1", askS3("POST", "/"+bucket+"/open?uploads"), "status 200", "unfinished uploads"},
	"small_part_limit":   {"64KiB", askScheme, "2+1", "1+"},
	"stall_timeout":      {"1s", askToPut(300<<10, ""), noAnswer, "RequestTimeout"},
	"queue_timeout":      {"1s", askBehindAnUpload, noAnswer, "status 503"},
}

// A question gives up after answerWait, which is between the timeouts of the rows and their defaults.
const (
	answerWait = 2 * time.Second
	noAnswer   = "no answer"
)

func prepareClientRows(c *testcluster.Cluster) {
	for target, body := range map[string]string{
		"/index.html": "the page",
		"?website":    "<WebsiteConfiguration><IndexDocument><Suffix>index.html</Suffix></IndexDocument></WebsiteConfiguration>",
		"?policy": `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject",` +
			`"Resource":"arn:aws:s3:::` + bucket + `/index.html"}]}`,
	} {
		_, err := c.S3(1).OK(c.T.Context(), "PUT", "/"+bucket+target, body)
		c.Must(err)
	}
}

func askS3(method, target string, header ...string) question {
	return func(c *testcluster.Cluster, i int) (string, error) {
		r, err := c.S3(i).Do(c.T.Context(), method, target, "", header...)
		return fmt.Sprintf("status %d %v %s", r.Status, r.Header, r.Body), err
	}
}

func answerText(r *http.Response) (string, error) {
	body, err := io.ReadAll(r.Body)
	return fmt.Sprintf("status %d %s", r.StatusCode, body), err
}

func askQingStor(c *testcluster.Cluster, i int, request qsclient.Request) (string, error) {
	r, err := c.Client(i).Do(c.T.Context(), request)
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	return answerText(r)
}

// sendHead sends a request without its body, and returns the first response.
func sendHead(addr, method, address string, length int64, header http.Header) (string, error) {
	request, err := http.NewRequest(method, address, nil)
	if err != nil {
		return "", err
	}
	request.Header = header
	signer := signature.Signer{AccessKeyID: testcluster.AccessKeyID, Secret: testcluster.SecretAccessKey, Region: "us-east-1"}
	signer.Sign(request, fmt.Sprintf("%x", sha256.Sum256(nil)), time.Now())
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(answerWait))
	fmt.Fprintf(conn, "%s %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n", method, request.URL.Path, request.Host, length)
	request.Header.Write(conn)
	fmt.Fprint(conn, "\r\n")
	r, err := http.ReadResponse(bufio.NewReader(conn), request)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return noAnswer, nil
	}
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	return answerText(r)
}

func askByHostName(c *testcluster.Cluster, i int) (string, error) {
	return sendHead(c.Addrs(i).S3, "GET", "http://"+bucket+".s3.test/index.html", 0, http.Header{})
}

func askWebsite(c *testcluster.Cluster, i int) (string, error) {
	return sendHead(c.Node(i).Addrs().Website, "GET", "http://"+bucket+".sites.test/", 0, http.Header{})
}

func askMinIOAdmin(c *testcluster.Cluster, i int) (string, error) {
	return sendHead(c.Addrs(i).S3, "GET", c.S3(i).URL+"/minio/admin/v3/list-canned-policies", 0, http.Header{})
}

func askToPut(length int64, expect string) question {
	return func(c *testcluster.Cluster, i int) (string, error) {
		return sendHead(c.Addrs(i).S3, "PUT", c.S3(i).URL+"/"+bucket+"/unsent", length, http.Header{"Expect": strings.Fields(expect)})
	}
}

func askBehindAnUpload(c *testcluster.Cluster, i int) (string, error) {
	defer holdMemory(c, i)()
	return sendHead(c.Addrs(i).S3, "GET", c.S3(i).URL+"/"+bucket, 0, http.Header{})
}

func askToBind(c *testcluster.Cluster, i int) (string, error) {
	body := strings.NewReader(fmt.Sprintf(`{"domain":"through%d.cdn.test"}`, i))
	return askQingStor(c, i, qsclient.Request{Method: "PUT", Bucket: bucket, Query: url.Values{"cname": {""}}, Body: body, Size: body.Size()})
}

func askZone(c *testcluster.Cluster, i int) (string, error) {
	return askQingStor(c, i, qsclient.Request{Method: "GET"})
}

func askPreflight(c *testcluster.Cluster, i int) (string, error) {
	r, err := c.S3(i).As("", "").Do(c.T.Context(), "OPTIONS", "/", "", "Origin", "https://app.test", "Access-Control-Request-Method", "GET")
	return fmt.Sprint(r.Header["Access-Control-Allow-Origin"]), err
}

func askEncryption(c *testcluster.Cluster, i int) (string, error) {
	r, err := c.S3(i).OK(c.T.Context(), "PUT", "/"+bucket+"/new", "text")
	return fmt.Sprint(r.Header["X-Amz-Server-Side-Encryption"]), err
}

// askWithSignatureV2 sends a wrong signature, which only a node that accepts the version compares.
func askWithSignatureV2(c *testcluster.Cluster, i int) (string, error) {
	r, err := c.S3(i).As("", "").Do(c.T.Context(), "GET", "/", "",
		"Date", time.Now().UTC().Format(http.TimeFormat), "Authorization", "AWS "+testcluster.AccessKeyID+":AAAA")
	return fmt.Sprintf("status %d %s", r.Status, r.Body), err
}

func askForABucket(c *testcluster.Cluster, i int) (string, error) {
	return askS3("PUT", "/"+strings.ToLower(rand.Text()))(c, i)
}

func askScheme(c *testcluster.Cluster, i int) (string, error) {
	if _, err := c.S3(i).OK(c.T.Context(), "PUT", "/"+bucket+"/small", string(payload(1, 32<<10))); err != nil {
		return "", err
	}
	return onlyPart(c, "small").Scheme.String(), nil
}
