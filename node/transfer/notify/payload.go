package notify

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/textproto"
	"net/url"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

const timeForm = "2006-01-02T15:04:05.000Z"

// event is a change, with what payloads say beyond its feed entry.
type event struct {
	metadata.FeedEntry
	owner  string // of the bucket
	rule   *Rule  // that matched
	region string
}

type s3Message struct {
	EventName string `json:",omitempty"` // MinIO only
	Key       string `json:",omitempty"` // MinIO only
	Records   []s3Record
}

type s3Record struct {
	EventVersion      string      `json:"eventVersion"`
	EventSource       string      `json:"eventSource"`
	Region            string      `json:"awsRegion"`
	EventTime         string      `json:"eventTime"`
	EventName         string      `json:"eventName"`
	UserIdentity      s3Principal `json:"userIdentity"`
	RequestParameters struct {
		PrincipalID string `json:"principalId,omitempty"` // MinIO only
		Region      string `json:"region,omitempty"`      // MinIO only
		SourceIP    string `json:"sourceIPAddress"`
	} `json:"requestParameters"`
	ResponseElements struct {
		RequestID string `json:"x-amz-request-id"`
		HostID    string `json:"x-amz-id-2"`
	} `json:"responseElements"`
	S3 struct {
		SchemaVersion   string `json:"s3SchemaVersion"`
		ConfigurationID string `json:"configurationId"`
		Bucket          struct {
			Name  string      `json:"name"`
			Owner s3Principal `json:"ownerIdentity"`
			ARN   string      `json:"arn"`
		} `json:"bucket"`
		Object s3Object `json:"object"`
	} `json:"s3"`
	Source *minioSource `json:"source,omitempty"`
}

type s3Principal struct {
	ID string `json:"principalId"`
}

type s3Object struct {
	Key          string            `json:"key"`
	Size         *int64            `json:"size,omitempty"`
	ETag         string            `json:"eTag,omitempty"`
	ContentType  string            `json:"contentType,omitempty"`  // MinIO only
	UserMetadata map[string]string `json:"userMetadata,omitempty"` // MinIO only
	VersionID    string            `json:"versionId,omitempty"`
	Sequencer    string            `json:"sequencer"`
}

type minioSource struct {
	Host      string `json:"host"`
	Port      string `json:"port"` // always empty, as at MinIO
	UserAgent string `json:"userAgent"`
}

// principal returns who made the change, in Amazon's words for those who are not users.
func (e event) principal() string {
	switch {
	case e.Origin.Cause == metadata.CauseLifecycle:
		return "s3.amazonaws.com"
	case e.Origin.User == "" && e.Origin.RequestID != "":
		return "Anonymous"
	}
	return e.Origin.User
}

// contents returns the size and ETag of the object, unless the change removed something.
func (e event) contents() (size *int64, etag string) {
	if e.Type == metadata.ChangeDelete || e.Type == metadata.ChangeMarker || e.Type == metadata.ChangeAbort {
		return nil, ""
	}
	return &e.Size, e.ETag
}

func (e event) sequencer() string { return fmt.Sprintf("%016X", e.Seq) }

// record returns what Amazon's and MinIO's records share. The key is not encoded.
func (e event) record() (r s3Record) {
	r.Region, r.EventTime, r.EventName = e.region, e.Time.UTC().Format(timeForm), e.rule.eventName(e.FeedEntry)
	r.UserIdentity.ID, r.RequestParameters.SourceIP = e.principal(), e.Origin.Address
	r.ResponseElements.RequestID, r.ResponseElements.HostID = e.Origin.RequestID, e.Origin.RequestID
	r.S3.SchemaVersion, r.S3.ConfigurationID = "1.0", e.rule.ID
	r.S3.Bucket.Name, r.S3.Bucket.Owner.ID, r.S3.Bucket.ARN = e.Bucket, e.owner, "arn:aws:s3:::"+e.Bucket
	r.S3.Object = s3Object{Key: e.Key, Sequencer: e.sequencer()}
	r.S3.Object.Size, r.S3.Object.ETag = e.contents()
	if e.VersionID != metadata.NullVersion {
		r.S3.Object.VersionID = string(e.VersionID)
	}
	return r
}

func (e event) amazonPayload() []byte {
	r := e.record()
	r.EventVersion, r.EventSource, r.EventName = "2.1", "aws:s3", strings.TrimPrefix(r.EventName, "s3:")
	if strings.HasPrefix(r.EventName, "LifecycleExpiration:") || strings.HasPrefix(r.EventName, "ObjectTagging:") {
		r.EventVersion = "2.3"
	}
	r.S3.Object.Key = strings.ReplaceAll(url.QueryEscape(e.Key), "%2F", "/")
	return marshal(s3Message{Records: []s3Record{r}})
}

// minioRecord returns MinIO's record with the key not encoded. The attributes may be nil.
func (e event) minioRecord(attributes object.Attributes) s3Record {
	r := e.record()
	r.EventVersion, r.EventSource = "2.0", "minio:s3"
	r.RequestParameters.PrincipalID, r.RequestParameters.Region = r.UserIdentity.ID, r.Region
	r.Source = &minioSource{Host: e.Origin.Address, UserAgent: e.Origin.UserAgent}
	if e.Origin.Cause == metadata.CauseLifecycle {
		r.Source.UserAgent = "Internal: [ILM-Expiry]" // how MinIO's receivers recognize an expiry
	}
	if attributes == nil || attributes.Encrypted() { // reading the metadata of an SSE-C object needs its key
		return r
	}
	r.S3.Object.ContentType = attributes.ContentType()
	r.S3.Object.UserMetadata = map[string]string{"content-type": attributes.ContentType()}
	for name, value := range attributes.User() {
		r.S3.Object.UserMetadata[textproto.CanonicalMIMEHeaderKey("x-amz-meta-"+name)] = value
	}
	return r
}

func (e event) minioPayload(attributes object.Attributes) []byte {
	r := e.minioRecord(attributes)
	r.S3.Object.Key = url.QueryEscape(e.Key)
	return marshal(s3Message{EventName: r.EventName, Key: e.Bucket + "/" + e.Key, Records: []s3Record{r}})
}

type qingStorRecord struct {
	Source  string `json:"event_source"`
	Version string `json:"event_version"`
	Type    string `json:"event_type"`
	Time    string `json:"event_time"`
	Zone    string `json:"zone_id"`
	User    struct {
		ID string `json:"principal_id"`
	} `json:"user_identify"` // QingStor's spelling
	Response struct {
		RequestID string `json:"request_id"`
	} `json:"response_elements"`
	QingStor struct {
		SchemaVersion string `json:"schema_version"`
		RuleID        string `json:"notification_id"`
		Bucket        struct {
			Name string `json:"name"`
		} `json:"bucket"`
		Object struct {
			Name      string `json:"name"`
			ETag      string `json:"etag,omitempty"`
			Size      *int64 `json:"size,omitempty"`
			Sequencer string `json:"sequencer"` // our addition: receivers need it to detect repeats
		} `json:"object"`
	} `json:"qingstor"`
}

func (e event) qingStorPayload(zone string) []byte {
	r := qingStorRecord{Source: "qingstor", Version: "1.0", Type: qingStorEvents[e.Type].payload, Time: e.Time.UTC().Format(timeForm), Zone: zone}
	r.User.ID, r.Response.RequestID = e.Origin.User, e.Origin.RequestID
	r.QingStor.SchemaVersion, r.QingStor.RuleID, r.QingStor.Bucket.Name = "1.0", e.rule.ID, e.Bucket
	o := &r.QingStor.Object
	o.Name, o.Sequencer = e.Key, e.sequencer()
	o.Size, o.ETag = e.contents()
	return marshal(map[string][]qingStorRecord{"events": {r}})
}

// marshal returns a message as JSON on one line.
func marshal(message any) []byte {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	encoder.Encode(message)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
