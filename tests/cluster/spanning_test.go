package cluster

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testcluster"
	"github.com/partstore/partstore/internal/test/testrand"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// spanning sends uploads through node 1 that stop half-way until they are released.
type spanning struct {
	*testcluster.Cluster
	body    []byte
	stopped sync.WaitGroup
	release chan struct{}
}

// Read implements io.Reader. It marks the place in a body where the upload stops.
func (s *spanning) Read([]byte) (int, error) {
	s.stopped.Done()
	select {
	case <-s.release:
	case <-s.T.Context().Done():
	}
	return 0, io.EOF
}

// halting yields b, and stops in the middle.
func (s *spanning) halting(b []byte) io.Reader {
	return io.MultiReader(bytes.NewReader(b[:len(b)/2]), s, bytes.NewReader(b[len(b)/2:]))
}

// success returns the body of a response, or an error unless its status is 2xx.
func success(resp *http.Response, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s: %s", resp.Status, body)
	}
	return body, err
}

func (s *spanning) qingstor(r qsclient.Request) error {
	r.Bucket = bucket
	_, err := success(s.Client(1).Do(s.T.Context(), r))
	return err
}

var s3Signer = signature.Signer{AccessKeyID: "test-key", Secret: "test-secret", Region: "us-east-1"}

func (s *spanning) s3(method, target string, header http.Header, body io.Reader, size int) ([]byte, error) {
	r, err := http.NewRequestWithContext(s.T.Context(), method, "http://"+s.Addrs(1).S3+"/"+bucket+target, body)
	if err != nil {
		return nil, err
	}
	r.ContentLength, r.Close = int64(size), true
	if header != nil {
		r.Header = header
	}
	if target != "" { // a form is signed by its fields
		s3Signer.Sign(r, signature.UnsignedPayload, time.Now())
	}
	return success(http.DefaultClient.Do(r))
}

// s3Multipart uploads one part, calls between, and completes the upload.
func (s *spanning) s3Multipart(key string, part io.Reader, between func()) error {
	created, err := s.s3("POST", "/"+key+"?uploads", nil, nil, 0)
	if err != nil {
		return err
	}
	target := fmt.Sprintf("/%s?uploadId=%s", key, regexp.MustCompile("<UploadId>(.*)</UploadId>").FindSubmatch(created)[1])
	if _, err := s.s3("PUT", target+"&partNumber=1", nil, part, len(s.body)); err != nil {
		return err
	}
	between()
	list := fmt.Appendf(nil, `<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"%x"</ETag></Part></CompleteMultipartUpload>`, md5.Sum(s.body))
	_, err = s.s3("POST", target, nil, bytes.NewReader(list), len(list))
	return err
}

// qingstorMultipart is s3Multipart in the QingStor API.
func (s *spanning) qingstorMultipart(key string, part io.Reader, between func()) error {
	ctx, client := s.T.Context(), s.Client(1)
	id, err := client.Initiate(ctx, bucket, key)
	if err != nil {
		return err
	}
	etag, err := client.PutPart(ctx, bucket, key, id, 0, part, int64(len(s.body)))
	if err != nil {
		return err
	}
	between()
	return client.Complete(ctx, bucket, key, id, []qsclient.Part{{ETag: etag}})
}

func (s *spanning) s3Form(key string) error {
	policy := fmt.Sprintf(`{"expiration":%q,"conditions":[{"bucket":%q},{"key":%q},["starts-with","$x-amz-algorithm",""],`+
		`["starts-with","$x-amz-credential",""],["starts-with","$x-amz-date",""]]}`, time.Now().Add(time.Hour).UTC().Format(time.RFC3339), bucket, key)
	policy = base64.StdEncoding.EncodeToString([]byte(policy))
	fields := s3Signer.SignPolicy(policy, time.Now())
	fields["key"], fields["policy"] = key, policy
	var form bytes.Buffer
	w := multipart.NewWriter(&form)
	for name, value := range fields {
		_ = w.WriteField(name, value) // a buffer takes everything
	}
	file, _ := w.CreateFormFile("file", "file")
	_, _ = file.Write(s.body)
	_ = w.Close()
	_, err := s.s3("POST", "", http.Header{"Content-Type": {w.FormDataContentType()}}, s.halting(form.Bytes()), form.Len())
	return err
}

// streaming are the uploads, by key, that stop in the middle of a body.
func (s *spanning) streaming() map[string]func(key string) error {
	size := int64(len(s.body))
	s3Put := func(header http.Header) func(string) error {
		return func(key string) error {
			_, err := s.s3("PUT", "/"+key, header, s.halting(s.body), len(s.body))
			return err
		}
	}
	return map[string]func(string) error{
		"qingstor-put": func(key string) error {
			return s.qingstor(qsclient.Request{Method: "PUT", Key: key, Body: s.halting(s.body), Size: size})
		},
		"qingstor-append": func(key string) error {
			return s.qingstor(qsclient.Request{Method: "POST", Key: key, Query: url.Values{"append": {""}, "position": {"0"}}, Body: s.halting(s.body), Size: size})
		},
		"qingstor-part": func(key string) error { return s.qingstorMultipart(key, s.halting(s.body), func() {}) },
		"s3-put":        s3Put(nil),
		"s3-encrypted":  s3Put(http.Header{"X-Amz-Server-Side-Encryption": {"AES256"}}),
		"s3-part":       func(key string) error { return s.s3Multipart(key, s.halting(s.body), func() {}) },
		"s3-form":       s.s3Form,
	}
}

// completing are the uploads, by key, that stop after their part was acknowledged.
func (s *spanning) completing() map[string]func(key string) error {
	stop := func() { _, _ = s.Read(nil) }
	return map[string]func(string) error{
		"qingstor-complete": func(key string) error { return s.qingstorMultipart(key, bytes.NewReader(s.body), stop) },
		"s3-complete":       func(key string) error { return s.s3Multipart(key, bytes.NewReader(s.body), stop) },
	}
}

// across runs uploads, has the cluster change while they are stopped, and checks that each has a
// scheme, with a write quorum of its chunks, when it is acknowledged. Repair is paused by then, so
// only the upload itself can have written them.
func (s *spanning) across(t *testing.T, uploads map[string]func(string) error, change func(), want layout.Scheme) {
	t.Helper()
	s.release = make(chan struct{})
	s.stopped.Add(len(uploads))
	ended := make(chan error, len(uploads))
	for key, upload := range uploads {
		go func() {
			err := upload(key)
			if err != nil {
				err = fmt.Errorf("%s: %w", key, err)
			}
			ended <- err
		}()
	}
	stopped := make(chan struct{})
	go func() { s.stopped.Wait(); close(stopped) }()
	select {
	case <-stopped:
	case err := <-ended:
		t.Fatalf("an upload ended early: %v", err)
	}
	change()
	s.Must(s.Admin(1).ChangeRepair(t.Context(), metadata.RepairPause, 0))
	close(s.release)
	for range uploads {
		s.Must(<-ended)
	}
	rnd, reader := testrand.New(t), s.Nodes
	if !s.Running(reader) {
		reader--
	}
	for key := range uploads {
		report, err := s.Admin(1).InspectVersion(t.Context(), bucket, key, "")
		s.Must(err, key)
		if got, chunks := report.Parts[0].Scheme, len(chunksOf(s.Cluster, 1, key)); got != want || chunks < want.WriteQuorum() {
			t.Errorf("%s was acknowledged as %s with %d chunks, want %s", key, got, chunks, want)
		}
		checkExact(t, s.Cluster, rnd, reader, key, s.body)
	}
}

// startSpanning starts a cluster with a bucket.
func startSpanning(t *testing.T, nodes int, scheme layout.Scheme, configure ...func(*node.Config)) *spanning {
	s := &spanning{body: payload(1, 1<<20)}
	s.Cluster = startNodes(t, nodes, scheme, append(configure, func(cfg *node.Config) { cfg.StallTimeout = testwait.Timeout })...)
	s.Must(s.Client(1).CreateBucket(t.Context(), bucket))
	return s
}

var twoCopies = layout.Scheme{Data: 1, Parity: 1}

func (s *spanning) awaitStatus(what string, ok func(admin.Status) bool) {
	s.T.Helper()
	s.Await(what, func() error {
		status, err := s.Admin(1).Status(s.T.Context())
		if err == nil && !ok(status) {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
}

func TestUploadsThatSpanTheArrivalOfANodeHaveTwoCopies(t *testing.T) {
	testtier.Gate(t)
	s := startSpanning(t, 1, layout.Scheme{})
	s.across(t, s.streaming(), func() {
		s.Add()
		s.awaitStatus("a failure is survived", func(status admin.Status) bool { return status.Survives != "nothing" })
	}, twoCopies)
}

func TestUploadsThatSpanASchemeChangeHaveItsParity(t *testing.T) {
	testtier.Gate(t)
	s := startSpanning(t, 3, twoCopies)
	uploads, threeCopies := s.streaming(), layout.Scheme{Data: 1, Parity: 2}
	for key, upload := range s.completing() {
		uploads[key] = upload
	}
	s.across(t, uploads, func() {
		s.Must(s.Admin(1).ChangeRepair(t.Context(), metadata.RepairPause, 0))
		setScheme(s.Cluster, 1, threeCopies)
	}, threeCopies)
}

// Parts that were acknowledged on one drive get their second copy when the upload is completed or
// the object is copied. Status claims no fault tolerance while another part still has one copy.
func TestEarlierPartsGetTheirCopyOnANewDrive(t *testing.T) {
	testtier.Gate(t)
	var dirs []string
	s := startSpanning(t, 1, layout.Scheme{}, func(cfg *node.Config) { cfg.StoreDirs = dirs })
	uploads := s.completing()
	uploads["s3-copy"] = func(key string) error {
		_, _ = s.Read(nil)
		_, err := s.s3("PUT", "/"+key, http.Header{"X-Amz-Copy-Source": {bucket + "/source"}}, nil, 0)
		return err
	}
	for _, key := range []string{"source", "untouched"} {
		s.Must(s.Client(1).PutObject(t.Context(), bucket, key, bytes.NewReader(s.body), int64(len(s.body))))
	}
	s.across(t, uploads, func() {
		s.Must(s.Admin(1).ChangeRepair(t.Context(), metadata.RepairPause, 0))
		s.Must(s.Stop(1))
		dirs = []string{driveOf(s.Dir(1))}
		s.Must(os.MkdirAll(dirs[0], 0o700))
		s.Must(s.Start(1))
		s.WaitReady()
		s.awaitStatus("every slot has a drive", func(status admin.Status) bool { return status.Groups.Empty == 0 })
	}, twoCopies)
	if status, err := s.Admin(1).Status(t.Context()); err != nil || status.Survives != "nothing" {
		t.Errorf("status says that the loss of %q is survived: %v", status.Survives, err)
	}
}
