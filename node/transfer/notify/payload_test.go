package notify

import (
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

var upload = event{region: "us-east-1", owner: "usr-1", rule: &Rule{ID: "thumbs"}, FeedEntry: metadata.FeedEntry{
	Seq: 0x65F4A00000001, Type: metadata.ChangePut, Bucket: "b", Key: "img/a b&ä.jpg", VersionID: "v1", Size: 5, ETag: "e",
	Time:   time.Date(2026, 12, 25, 11, 0, 0, 0, time.FixedZone("", 3600)),
	Origin: metadata.Origin{User: "usr-2", Address: "192.0.2.1", RequestID: "R", UserAgent: "app"},
}}

func TestPayloads(t *testing.T) {
	attributes := object.Attributes{"content-type": "image/jpeg"}
	attributes.SetUser("camera", "x")
	const shared = `"responseElements":{"x-amz-request-id":"R","x-amz-id-2":"R"},"s3":{"s3SchemaVersion":"1.0","configurationId":"thumbs",` +
		`"bucket":{"name":"b","ownerIdentity":{"principalId":"usr-1"},"arn":"arn:aws:s3:::b"},`
	for _, tc := range []struct {
		got  []byte
		want string
	}{
		{upload.amazonPayload(), `{"Records":[{"eventVersion":"2.1","eventSource":"aws:s3","awsRegion":"us-east-1","eventTime":"2026-12-25T10:00:00.000Z",` +
			`"eventName":"ObjectCreated:Put","userIdentity":{"principalId":"usr-2"},"requestParameters":{"sourceIPAddress":"192.0.2.1"},` + shared +
			`"object":{"key":"img/a+b%26%C3%A4.jpg","size":5,"eTag":"e","versionId":"v1","sequencer":"00065F4A00000001"}}}]}`},
		{upload.minioPayload(attributes), `{"EventName":"s3:ObjectCreated:Put","Key":"b/img/a b&ä.jpg","Records":[{"eventVersion":"2.0","eventSource":"minio:s3",` +
			`"awsRegion":"us-east-1","eventTime":"2026-12-25T10:00:00.000Z","eventName":"s3:ObjectCreated:Put","userIdentity":{"principalId":"usr-2"},` +
			`"requestParameters":{"principalId":"usr-2","region":"us-east-1","sourceIPAddress":"192.0.2.1"},` + shared +
			`"object":{"key":"img%2Fa+b%26%C3%A4.jpg","size":5,"eTag":"e","contentType":"image/jpeg","userMetadata":{"X-Amz-Meta-Camera":"x","content-type":"image/jpeg"},` +
			`"versionId":"v1","sequencer":"00065F4A00000001"}},"source":{"host":"192.0.2.1","port":"","userAgent":"app"}}]}`},
		{upload.qingStorPayload("pek3a"), `{"events":[{"event_source":"qingstor","event_version":"1.0","event_type":"create_object","event_time":"2026-12-25T10:00:00.000Z",` +
			`"zone_id":"pek3a","user_identify":{"principal_id":"usr-2"},"response_elements":{"request_id":"R"},"qingstor":{"schema_version":"1.0","notification_id":"thumbs",` +
			`"bucket":{"name":"b"},"object":{"name":"img/a b&ä.jpg","etag":"e","size":5,"sequencer":"00065F4A00000001"}}}]}`},
	} {
		if string(tc.got) != tc.want {
			t.Errorf("got\n%s\nwant\n%s", tc.got, tc.want)
		}
	}
}

func TestAmazonPayloadVariants(t *testing.T) {
	for want, change := range map[string]func(*event){
		`.jpg","versionId"`:                     func(e *event) { e.Type = metadata.ChangeDelete },
		`"size":0,"eTag":"e","sequencer"`:       func(e *event) { e.Size, e.VersionID = 0, "" },
		`"eventVersion":"2.3"`:                  func(e *event) { e.Type = metadata.ChangeTagsPut },
		`"principalId":"Anonymous"`:             func(e *event) { e.Origin.User = "" },
		`"LifecycleExpiration:DeleteMarkerCrea`: func(e *event) { e.Type, e.Origin.Cause = metadata.ChangeMarker, metadata.CauseLifecycle },
	} {
		e := upload
		change(&e)
		if got := string(e.amazonPayload()); !strings.Contains(got, want) {
			t.Errorf("%s is not in %s", want, got)
		}
	}
}
