package apitest

import (
	"context"
	"strings"
	"testing"

	"github.com/partstore/partstore/node/admin"
)

// unusedWebhook is never contacted, because no object matches the filters of these tests.
const unusedWebhook = "http://127.0.0.1:1/unused"

func addUnusedWebhook(ctx context.Context, operator *admin.Client) error {
	_, err := operator.AddTarget(ctx, admin.TargetRequest{Name: "unused", Type: "webhook", URL: new(unusedWebhook)})
	return err
}

func qingStorNotification(id string) string {
	return `{"notifications":[{"id":"` + id + `","event_types":["create_object"],"cloudfunc":"notifier","object_filters":["never"],"notify_url":"` + unusedWebhook + `"}]}`
}

func TestNotificationConfiguration(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/mybucket"}, 200)
	get := request{target: "/mybucket?notification"}
	put := func(rules string) request {
		return request{method: "PUT", target: get.target, body: "<NotificationConfiguration>" + rules + "</NotificationConfiguration>"}
	}
	const (
		topic = "<TopicConfiguration><Id>t</Id><Event>s3:ObjectRemoved:*</Event><Topic>arn:aws:sns:eu-west-1:123:unused</Topic></TopicConfiguration>"
		queue = "<QueueConfiguration><Id>q&amp;a</Id><Event>s3:ObjectCreated:*</Event><Event>s3:ObjectAccessed:*</Event><Filter><S3Key>" +
			"<FilterRule><Name>Prefix</Name><Value>a b/</Value></FilterRule><FilterRule><Name>suffix</Name><Value>.jpg</Value></FilterRule>" +
			"</S3Key></Filter><Queue>arn:minio:sqs::unused:webhook</Queue></QueueConfiguration>"
		function = "<CloudFunctionConfiguration><Id>f</Id><Event>s3:ObjectTagging:Put</Event><CloudFunction>arn:aws:lambda:r:1:function:unused</CloudFunction></CloudFunctionConfiguration>"
	)
	s.must(put(queue+function+topic), 200)
	for old, bad := range map[string]string{
		"s3:ObjectCreated:*": "s3:ObjectMade:*", "Prefix": "middle", "suffix": "prefix", "unused:": "missing:", ":webhook": ":nats", "arn:minio": "arn:other",
	} {
		s.refuses(put(strings.Replace(queue, old, bad, 1)), 400, "InvalidArgument")
	}
	s.refuses(put(strings.ReplaceAll(queue, "S3Key", "Key")), 400, "MalformedXML")
	s.refuses(put(queue+"<EventBridgeConfiguration/>"), 501, "NotImplemented")
	if got := s.must(get, 200).body; !strings.HasSuffix(got, `2006-03-01/">`+topic+queue+function+"</NotificationConfiguration>") {
		t.Errorf("the configuration reads as %s", got)
	}

	// Neither API shows the other's rules as an empty configuration.
	if a := s.askQingStor(get); a.status != 501 {
		t.Errorf("QingStor reads S3 rules as %d %s", a.status, a.body)
	}
	if a := s.askQingStor(request{method: "PUT", target: get.target, body: qingStorNotification("1")}); a.status != 200 {
		t.Fatalf("put QingStor rules: %d %s", a.status, a.body)
	}
	s.refuses(get, 501, "NotImplemented")
}

func TestListenRefusesBadParameters(t *testing.T) {
	s := newServer(t)
	s.must(request{method: "PUT", target: "/mybucket"}, 200)
	for _, query := range []string{"events=put", "events=&ping=0", "events=&ping=x", "events=&prefix=a&prefix=b", "events=&suffix=" + strings.Repeat("a", 1025)} {
		s.refuses(request{target: "/mybucket?" + query}, 400, "InvalidArgument")
	}
	s.refuses(request{target: "/missing?events="}, 404, "NoSuchBucket")

	// A public policy never reveals who writes what.
	s.must(request{method: "PUT", target: "/mybucket?policy", body: bucketPolicy("mybucket", rule("Allow", "*", "*", ""))}, 204)
	s.refuses(request{target: "/mybucket?events=", spoil: unsigned}, 403, "AccessDenied")
}
