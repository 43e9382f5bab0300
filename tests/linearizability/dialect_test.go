package linearizability

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/history"
	"github.com/partstore/partstore/internal/test/testnodes"
)

// dialect is what differs between two ways to ask for the same.
type dialect struct {
	send func(c *cluster, ctx context.Context, node int, r qsclient.Request) (testnodes.Response, error)

	uploadID, partNumber string // parameters
	created              int    // status of who made a part or an object

	mediaType string
	marshal   func(any) ([]byte, error)
	unmarshal func([]byte, any) error

	noObject, noUpload string   // codes of a 404
	badParts           []string // codes of a Complete whose parts cannot become an object

	prefix                       string // of headers
	versionID, limit             string // parameters
	noVersion, locked, overQuota string // codes
	versions                     func([]byte) ([]history.Version, error)
}

// The dialects, by their names in a history.
const (
	qingStor = "QingStor"
	s3       = "S3"
)

var dialects = map[string]*dialect{
	qingStor: {
		send:     (*cluster).sendQingStor,
		uploadID: "upload_id", partNumber: "part_number", created: http.StatusCreated,
		mediaType: "application/json", marshal: json.Marshal, unmarshal: json.Unmarshal,
		noObject: "object_not_exists", noUpload: "upload_not_exists", badParts: []string{"invalid_argument", "entity_too_small"},
		prefix: "X-Qs-", versionID: "version_id", limit: "limit", versions: qingStorVersions,
		noVersion: "object_not_exists", locked: "permission_denied", overQuota: "quota_exceeded",
	},
	s3: {
		send:     (*cluster).sendS3,
		uploadID: "uploadId", partNumber: "partNumber", created: http.StatusOK,
		mediaType: "application/xml", marshal: xml.Marshal, unmarshal: xml.Unmarshal,
		noObject: "NoSuchKey", noUpload: "NoSuchUpload", badParts: []string{"InvalidPart", "EntityTooSmall"},
		prefix: "X-Amz-", versionID: "versionId", limit: "max-keys", versions: s3Versions,
		noVersion: "NoSuchVersion", locked: "AccessDenied", overQuota: "QuotaExceeded",
	},
}

func anyDialect(rnd *rand.Rand) string {
	if rnd.IntN(2) == 0 {
		return qingStor
	}
	return s3
}

func (c *cluster) sendQingStor(ctx context.Context, node int, r qsclient.Request) (testnodes.Response, error) {
	resp, err := c.Client(node).Do(ctx, r)
	if err != nil {
		return testnodes.Response{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return testnodes.Response{Status: resp.StatusCode, Header: resp.Header, Body: string(body)}, err
}

func (c *cluster) sendS3(ctx context.Context, node int, r qsclient.Request) (testnodes.Response, error) {
	var body strings.Builder
	if r.Body != nil {
		_, _ = io.Copy(&body, r.Body) // from memory
	}
	var header []string
	for name, values := range r.Header {
		header = append(header, name, strings.Join(values, ","))
	}
	client := c.S3(node)
	client.Key.Region = "any"
	return client.Do(ctx, r.Method, "/"+r.Bucket+"/"+r.Key+"?"+r.Query.Encode(), body.String(), header...)
}

// answer is whatever a body may tell, in either dialect.
type answer struct {
	UploadID      string `json:"upload_id" xml:"UploadId"`
	ETag          string
	Parts         []part `json:"object_parts" xml:"Part"`
	Count         *int   // by QingStor
	Truncated     bool   `xml:"IsTruncated"`
	Code, Message string
}

type part struct {
	Number int    `json:"part_number" xml:"PartNumber"`
	Size   int64  `json:"size,omitempty" xml:",omitempty"`
	ETag   string `json:"etag,omitempty" xml:",omitempty"`
}

// complete is the body of a Complete.
func (d *dialect) complete(parts []history.Part) []byte {
	var list struct {
		XMLName xml.Name `json:"-" xml:"CompleteMultipartUpload"`
		Parts   []part   `json:"object_parts" xml:"Part"`
	}
	for _, p := range parts {
		list.Parts = append(list.Parts, part{Number: p.Number, ETag: p.ETag})
	}
	b, err := d.marshal(list)
	if err != nil {
		panic(err) // strings and numbers
	}
	return b
}
