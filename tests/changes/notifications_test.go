package changes

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// s3Event is a record of Amazon's or MinIO's payload.
type s3Event struct {
	EventName         string
	UserIdentity      struct{ PrincipalID string }
	RequestParameters struct{ SourceIPAddress string }
	ResponseElements  map[string]string
	S3                struct {
		Bucket struct{ Name string }
		Object struct {
			Key, VersionID, ContentType string
			UserMetadata                map[string]string
		}
	}
}

func s3EventOf(s site, message string) s3Event {
	s.T.Helper()
	var m struct{ Records []s3Event }
	if err := json.Unmarshal([]byte(message), &m); err != nil || len(m.Records) != 1 {
		s.T.Fatalf("message %s: %v", message, err)
	}
	return m.Records[0]
}

// eventInbox is a webhook target whose messages a test takes in order.
type eventInbox struct {
	*receiver
	site  site
	taken int
}

func newEventInbox(s site, name string) *eventInbox {
	in := &eventInbox{receiver: startReceiver(s.T), site: s}
	_, err := s.Admin(1).AddTarget(s.T.Context(), admin.TargetRequest{Name: name, Type: "webhook", URL: &in.URL})
	s.Must(err)
	return in
}

func (in *eventInbox) next() string {
	in.site.T.Helper()
	in.site.Eventually("a message", func() bool { return len(in.messages()) > in.taken })
	in.taken++
	return in.messages()[in.taken-1]
}

func allEventsTo(arns ...string) string {
	document := "<NotificationConfiguration>"
	for _, arn := range arns {
		document += "<QueueConfiguration><Queue>" + arn + "</Queue><Event>s3:ObjectCreated:*</Event><Event>s3:ObjectRemoved:*</Event><Event>s3:ObjectTagging:*</Event></QueueConfiguration>"
	}
	return document + "</NotificationConfiguration>"
}

// byQingStor sends a request about the bucket "photos" to the QingStor API, and returns its ID.
func (s site) byQingStor(method, target, body string, header ...string) string {
	s.T.Helper()
	key, rawQuery, _ := strings.Cut(target, "?")
	query, err := url.ParseQuery(rawQuery)
	s.Must(err)
	r := qsclient.Request{Method: method, Bucket: "photos", Key: key, Query: query, Header: http.Header{}, Body: strings.NewReader(body), Size: int64(len(body))}
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	resp, err := s.Client(1).Do(s.T.Context(), r)
	s.Must(err)
	defer resp.Body.Close()
	if resp.StatusCode >= 300 {
		s.T.Fatalf("%s %s: status %d", method, target, resp.StatusCode)
	}
	return resp.Header.Get("X-Qs-Request-Id")
}

const (
	uploadForm = "--X\r\nContent-Disposition: form-data; name=\"key\"\r\n\r\nform\r\n" +
		"--X\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\ndata\r\n--X--\r\n"
	uploadFormType = "multipart/form-data; boundary=X"
)

func TestEveryWriteIsReportedWithItsOrigin(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 1)
	amazon, minio := newEventInbox(s, "amazon"), newEventInbox(s, "minio")
	s.ok("PUT", "/photos", "")
	s.ok("PUT", "/photos?notification", allEventsTo("arn:aws:sqs:::amazon", "arn:minio:sqs::minio:webhook"))
	byS3 := func(method, target, body string, header ...string) string {
		return s.ok(method, "/photos"+target, body, header...).Header.Get("X-Amz-Request-Id")
	}
	user := "usr-root"
	// want takes the events of a request, in any order.
	want := func(requestID string, events ...string) (last s3Event) {
		t.Helper()
		var got []string
		for range events {
			e := s3EventOf(s, amazon.next())
			if e.UserIdentity.PrincipalID != user || e.RequestParameters.SourceIPAddress != "127.0.0.1" || e.ResponseElements["x-amz-request-id"] != requestID {
				t.Errorf("%+v is not from request %s of %s", e, requestID, user)
			}
			got, last = append(got, e.EventName+" "+e.S3.Object.Key), s3EventOf(s, minio.next())
		}
		if slices.Sort(got); !slices.Equal(got, events) {
			t.Fatalf("got %q, want %q", got, events)
		}
		return last
	}

	o := want(byS3("PUT", "/img/a%20b", "data", "Content-Type", "image/png", "X-Amz-Meta-Camera", "x"), "ObjectCreated:Put img/a+b").S3.Object
	if o.Key != "img%2Fa+b" || o.ContentType != "image/png" || o.UserMetadata["X-Amz-Meta-Camera"] != "x" {
		t.Errorf("MinIO's payload has the object %+v", o)
	}
	want(byS3("PUT", "/copy", "", "X-Amz-Copy-Source", "/photos/img/a%20b"), "ObjectCreated:Copy copy")
	want(byS3("PUT", "/copy?tagging", "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"), "ObjectTagging:Put copy")
	want(byS3("DELETE", "/copy?tagging", ""), "ObjectTagging:Delete copy")
	upload := "/big?uploadId=" + regexp.MustCompile("<UploadId>(.*)</UploadId>").FindStringSubmatch(s.ok("POST", "/photos/big?uploads", "").Body)[1]
	etag := s.ok("PUT", "/photos"+upload+"&partNumber=1", "part").Header.Get("ETag")
	want(byS3("POST", upload, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part></CompleteMultipartUpload>"), "ObjectCreated:CompleteMultipartUpload big")
	const batch = "<Delete><Object><Key>big</Key></Object><Object><Key>missing</Key></Object></Delete>"
	sum := md5.Sum([]byte(batch))
	want(byS3("POST", "?delete", batch, "Content-MD5", base64.StdEncoding.EncodeToString(sum[:])), "ObjectRemoved:Delete big")

	want(byS3("PUT", "/img/a%20b", "more", "X-Amz-Write-Offset-Bytes", "4"), "ObjectCreated:Put img/a+b")
	want(byS3("PUT", "/renamed?renameObject", "", "X-Amz-Rename-Source", "img/a%20b"), "ObjectCreated:Copy renamed", "ObjectRemoved:Delete img/a+b")
	want(s.byQingStor("POST", "log?append&position=0", "line"), "ObjectCreated:Put log")
	want(s.byQingStor("PUT", "moved", "", "X-Qs-Move-Source", "/photos/copy"), "ObjectCreated:Copy moved", "ObjectRemoved:Delete copy")
	want(s.byQingStor("POST", "", uploadForm, "Content-Type", uploadFormType), "ObjectCreated:Post form")
	want(s.byQingStor("DELETE", "log", ""), "ObjectRemoved:Delete log")

	byS3("PUT", "?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	marker := want(byS3("DELETE", "/moved", ""), "ObjectRemoved:DeleteMarkerCreated moved").S3.Object.VersionID
	want(byS3("DELETE", "/moved?versionId="+marker, ""), "ObjectRemoved:Delete moved")

	byS3("PUT", "?policy", `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::photos/*"}}`)
	resp, err := s.Client(1).HTTP.Post(s.s3URL(1)+"/photos", uploadFormType, strings.NewReader(uploadForm))
	s.Must(err)
	resp.Body.Close()
	user = "Anonymous"
	want(resp.Header.Get("X-Amz-Request-Id"), "ObjectCreated:Post form")
}

func TestQingStorNotifications(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 1)
	in := newEventInbox(s, "hook")
	s.ok("PUT", "/photos", "")
	s.byQingStor("PUT", "?notification", `{"notifications":[{"id":"n1","cloudfunc":"notifier","notify_url":"`+in.URL+`","object_filters":["*.jpg"],`+
		`"event_types":["create_object","delete_object","complete_multipart","abort_multipart"]}]}`)
	want := func(eventType string) {
		t.Helper()
		got := in.next()
		for _, text := range []string{`"event_type":"` + eventType + `"`, `"zone_id":"pek3a"`, `"principal_id":"usr-root"`, `"notification_id":"n1"`, `"name":"img/a.jpg"`} {
			if !strings.Contains(got, text) {
				t.Fatalf("%s is not in %s", text, got)
			}
		}
	}
	s.ok("PUT", "/photos/other.png", "data")
	s.ok("PUT", "/photos/img/a.jpg", "data")
	want("create_object")
	s.byQingStor("DELETE", "img/a.jpg", "")
	want("delete_object")
	c, ctx := s.Client(1), t.Context()
	id, err := c.Initiate(ctx, "photos", "img/a.jpg")
	s.Must(err)
	s.Must(c.Abort(ctx, "photos", "img/a.jpg", id))
	want("abort_upload")
	id, err = c.Initiate(ctx, "photos", "img/a.jpg")
	s.Must(err)
	s.byQingStor("PUT", "img/a.jpg?part_number=0&upload_id="+id, "part")
	s.byQingStor("POST", "img/a.jpg?upload_id="+id, `{"object_parts":[{"part_number":0}]}`)
	want("complete_upload")
}
