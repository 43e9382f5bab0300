package released

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net/http"
	"regexp"
	"strings"

	"github.com/partstore/partstore/metadata"
)

// s3Since is the version of a cluster from which on its nodes speak S3.
const s3Since = metadata.Version2

// answer is what a client of S3 was told. Only asked that way, everything about what S3
// alone knows is seen: documents, tags, checksums, conditions and encryption.
type answer struct {
	Status int         `json:"status"`
	Header http.Header `json:"header"`
	Body   string      `json:"body"`
}

func (c *cluster) sendS3(ctx context.Context, node int, method, target string, h http.Header, body string) (answer, error) {
	client := c.S3(node)
	if c.key != nil {
		client = client.As(c.key.ID, c.key.Secret)
	}
	var header []string
	for name, values := range h {
		for _, value := range values {
			header = append(header, name, value)
		}
	}
	resp, err := client.Do(ctx, method, target, body, header...)
	for _, name := range []string{"Date", "X-Amz-Request-Id", "X-Amz-Id-2"} { // never the same again
		resp.Header.Del(name)
	}
	return answer(resp), err
}

// s3 asks a node, again on 503.
func (c *cluster) s3(node int, method, target string, h http.Header, body string) (a answer) {
	c.T.Helper()
	c.Await(fmt.Sprintf("%s %s through node %d", method, target, node), func() (err error) {
		a, err = c.sendS3(c.T.Context(), node, method, target, h, body)
		if err == nil && a.Status == http.StatusServiceUnavailable {
			err = fmt.Errorf("503: %s", a.Body)
		}
		return err
	})
	return a
}

// s3Bucket has what clients of S3 stored.
const s3Bucket = "/released-s3"

// fillS3 uses all that leaves something in records which QingStor's clients cannot ask for,
// and returns what is told of it, by the targets of GETs.
func (c *cluster) fillS3() map[string]answer {
	c.T.Helper()
	do := func(method, target string, h http.Header, body string) answer {
		c.T.Helper()
		a := c.s3(1, method, target, h, body)
		if a.Status/100 != 2 {
			c.T.Fatalf("%s %s: %+v", method, target, a)
		}
		return a
	}
	do(http.MethodPut, s3Bucket, nil, "")
	targets := []string{s3Bucket + "?list-type=2&fetch-owner=true", s3Bucket + "?uploads", s3Bucket + "?acl"}
	for _, setting := range [][2]string{
		{"cors", "<CORSConfiguration><CORSRule><AllowedOrigin>https://example.com</AllowedOrigin><AllowedMethod>GET</AllowedMethod><MaxAgeSeconds>7</MaxAgeSeconds></CORSRule></CORSConfiguration>"},
		{"encryption", "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>"},
		{"lifecycle", "<LifecycleConfiguration><Rule><ID>old</ID><Filter><Prefix>never/</Prefix></Filter><Status>Enabled</Status><Expiration><Days>3650</Days></Expiration></Rule></LifecycleConfiguration>"},
		{"policy", `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::released-s3/open/*"}]}`},
		{"publicAccessBlock", "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>"},
		{"tagging", "<Tagging><TagSet><Tag><Key>team</Key><Value>blue</Value></Tag></TagSet></Tagging>"},
	} {
		target := s3Bucket + "?" + setting[0]
		do(http.MethodPut, target, nil, setting[1])
		targets = append(targets, target)
	}
	body := string(text("by S3", 3000))
	sum := crc32Of(body)
	for key, h := range map[string]http.Header{
		"/checked":   {"X-Amz-Checksum-Crc32": {sum}, "Content-Type": {"text/plain"}, "X-Amz-Meta-Colour": {"green"}},
		"/tagged":    {"X-Amz-Tagging": {"colour=green&size=1"}},
		"/sealed":    {"X-Amz-Server-Side-Encryption": {"AES256"}},
		"/only-once": {"If-None-Match": {"*"}},
	} {
		do(http.MethodPut, s3Bucket+key, h, body)
		targets = append(targets, s3Bucket+key, s3Bucket+key+"?tagging")
	}
	begun := do(http.MethodPost, s3Bucket+"/upload?uploads", http.Header{"X-Amz-Checksum-Algorithm": {"CRC32"}, "X-Amz-Tagging": {"colour=red"}}, "")
	upload := s3Bucket + "/upload?uploadId=" + between(begun.Body, "<UploadId>", "</UploadId>")
	do(http.MethodPut, upload+"&partNumber=1", http.Header{"X-Amz-Checksum-Crc32": {sum}}, body)
	told := map[string]answer{}
	for _, target := range append(targets, upload) {
		told[target] = do(http.MethodGet, target, checked, "")
	}
	return told
}

func crc32Of(body string) string {
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE([]byte(body))))
}

// checked has checksums shown.
var checked = http.Header{"X-Amz-Checksum-Mode": {"ENABLED"}}

func between(s, before, after string) string {
	_, s, _ = strings.Cut(s, before)
	s, _, _ = strings.Cut(s, after)
	return s
}

var uploadTarget = regexp.MustCompile(`^(.*)\?uploadId=`)

// sameResponses repeats recorded GETs through each node, and compares the responses.
func (c *cluster) sameResponses(told map[string]answer) {
	c.T.Helper()
	for target, was := range told {
		for i := 1; i <= c.Count(); i++ {
			is := c.s3(i, http.MethodGet, target, checked, "")
			for name, values := range was.Header {
				if is.Header.Get(name) != values[0] {
					c.T.Errorf("node %d: %s of %s is %q, was %q", i, name, target, is.Header.Get(name), values[0])
				}
			}
			if is.Status != was.Status || is.Body != was.Body {
				c.T.Errorf("node %d: GET %s = %d %s, was %d %s", i, target, is.Status, is.Body, was.Status, was.Body)
			}
		}
	}
}

// sameS3 compares what clients of S3 are told through each node with what they were told,
// and goes on where they were.
func (c *cluster) sameS3(told map[string]answer) {
	c.T.Helper()
	c.sameResponses(told)
	if a := c.s3(2, http.MethodPut, s3Bucket+"/only-once", http.Header{"If-None-Match": {"*"}}, "again"); a.Status != http.StatusPreconditionFailed {
		c.T.Errorf("an object that is there is written on the condition that it is not: %+v", a)
	}
	for target, was := range told {
		object := uploadTarget.FindStringSubmatch(target)
		if object == nil {
			continue
		}
		part := "<Part><PartNumber>1</PartNumber><ETag>" + between(was.Body, "<ETag>", "</ETag>") + "</ETag><ChecksumCRC32>" + between(was.Body, "<ChecksumCRC32>", "</ChecksumCRC32>") + "</ChecksumCRC32></Part>"
		done := c.s3(2, http.MethodPost, target, nil, "<CompleteMultipartUpload>"+part+"</CompleteMultipartUpload>")
		if is := c.s3(3, http.MethodGet, object[1], checked, ""); done.Status != http.StatusOK || is.Body != told[s3Bucket+"/checked"].Body || is.Header.Get("X-Amz-Tagging-Count") != "1" {
			c.T.Errorf("the upload is completed with %+v, and its object is %+v", done, is)
		}
	}
}
