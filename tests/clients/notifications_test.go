package clients

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/notification"

	"github.com/partstore/partstore/tests/clients/devcluster"
)

// addWebhook adds a target with partctl.
func addWebhook(t *testing.T, c *devcluster.Cluster, name, url string) {
	t.Helper()
	awaitSTS(t, c) // targets need the same cluster version
	cmd := exec.CommandContext(t.Context(), built(t, "../..", "./cmd/partctl"), "target", "add", name, "--type", "webhook", "--url", url)
	cmd.Env = append(os.Environ(), "PARTSTORE_ADMIN="+c.Nodes[0].Admin, "PARTSTORE_ADMIN_TOKEN="+c.SecretAccessKey)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("partctl target add: %v\n%s", err, out)
	}
}

// startWebhook adds a target, and returns its messages as minio-go reads them.
func startWebhook(t *testing.T, c *devcluster.Cluster, name string) <-chan notification.Info {
	messages := make(chan notification.Info, 100)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var info notification.Info
		info.Err = json.NewDecoder(r.Body).Decode(&info)
		messages <- info
	}))
	t.Cleanup(server.Close)
	addWebhook(t, c, name, server.URL)
	return messages
}

func wantEvent(t *testing.T, messages <-chan notification.Info, name, key string) notification.Event {
	t.Helper()
	select {
	case info := <-messages:
		if info.Err != nil || len(info.Records) != 1 || info.Records[0].EventName != name || info.Records[0].S3.Object.Key != key {
			t.Fatalf("got %+v, want %s of %s", info, name, key)
		}
		return info.Records[0]
	case <-time.After(time.Minute):
		t.Fatalf("no %s of %s", name, key)
		return notification.Event{}
	}
}

// listening reports each stream of the listen API once the server has opened it.
type listening chan struct{}

func (l listening) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := http.DefaultTransport.RoundTrip(r)
	if r.URL.Query().Has("events") {
		select {
		case l <- struct{}{}:
		case <-r.Context().Done():
		}
	}
	return resp, err
}

func minioNotifications(t *testing.T, c *devcluster.Cluster, address string) {
	const bucket, key = "minio-events", "img/a b.jpg"
	ctx, ok, opened := t.Context(), failOnError(t), make(listening)
	client, err := minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(c.AccessKeyID, c.SecretAccessKey, ""), Transport: opened})
	ok(client, err)
	messages := startWebhook(t, c, "_")
	ok(nil, client.MakeBucket(ctx, bucket, minio.MakeBucketOptions{}))
	rule := notification.NewConfig(notification.NewArn("minio", "sqs", "", "_", "webhook"))
	rule.AddEvents(notification.ObjectCreatedAll, notification.ObjectRemovedAll, notification.ObjectAccessedAll)
	rule.AddFilterPrefix("img/")
	var config notification.Configuration
	config.AddQueue(rule)
	ok(nil, client.SetBucketNotification(ctx, bucket, config))
	stored, err := client.GetBucketNotification(ctx, bucket)
	if err != nil || len(stored.QueueConfigs) != 1 || !stored.QueueConfigs[0].Equal(rule.Events, "img/", "") || stored.QueueConfigs[0].Queue != rule.Arn.String() {
		t.Fatalf("GetBucketNotification: %+v, %v", stored, err)
	}

	events := []string{"s3:ObjectRemoved:*", "s3:ObjectCreated:*"}
	streams := []<-chan notification.Info{client.ListenBucketNotification(ctx, bucket, "", "", events), client.ListenNotification(ctx, "img/", ".jpg", events)}
	for range streams {
		<-opened
	}
	ok(client.PutObject(ctx, bucket, key, strings.NewReader("hello"), 5, minio.PutObjectOptions{UserMetadata: map[string]string{"Camera": "x"}}))
	wantEvent(t, messages, "s3:ObjectCreated:Put", "img%2Fa+b.jpg")
	for _, stream := range streams {
		e := wantEvent(t, stream, "s3:ObjectCreated:Put", key)
		if e.S3.Object.Size != 5 || e.S3.Object.UserMetadata["X-Amz-Meta-Camera"] != "x" || !strings.Contains(e.Source.UserAgent, "minio-go") {
			t.Errorf("the event is %+v", e)
		}
	}
	ok(nil, client.RemoveAllBucketNotification(ctx, bucket))
	ok(nil, client.RemoveObject(ctx, bucket, key, minio.RemoveObjectOptions{}))
	for _, stream := range streams {
		wantEvent(t, stream, "s3:ObjectRemoved:Delete", key)
	}
}

func awsNotifications(t *testing.T, c *devcluster.Cluster, address string) {
	ctx, ok, bucket := t.Context(), failOnError(t), new("aws-events")
	client := s3.New(s3.Options{
		BaseEndpoint: new("http://" + address), UsePathStyle: true, Region: "eu-west-9",
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey}, nil
		}),
	})
	messages := startWebhook(t, c, "thumbs")
	ok(client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: bucket}))
	rule := types.LambdaFunctionConfiguration{
		LambdaFunctionArn: new("arn:aws:lambda:eu-west-9:123456789012:function:thumbs"), Events: []types.Event{types.EventS3ObjectCreated},
		Filter: &types.NotificationConfigurationFilter{Key: &types.S3KeyFilter{FilterRules: []types.FilterRule{{Name: types.FilterRuleNameSuffix, Value: new(".jpg")}}}},
	}
	ok(client.PutBucketNotificationConfiguration(ctx, &s3.PutBucketNotificationConfigurationInput{
		Bucket: bucket, NotificationConfiguration: &types.NotificationConfiguration{LambdaFunctionConfigurations: []types.LambdaFunctionConfiguration{rule}},
	}))
	stored, err := client.GetBucketNotificationConfiguration(ctx, &s3.GetBucketNotificationConfigurationInput{Bucket: bucket})
	if err != nil || len(stored.LambdaFunctionConfigurations) != 1 || *stored.LambdaFunctionConfigurations[0].LambdaFunctionArn != *rule.LambdaFunctionArn {
		t.Fatalf("GetBucketNotificationConfiguration: %+v, %v", stored, err)
	}
	ok(client.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: new("img/a b.jpg"), Body: strings.NewReader("hello")}))
	if e := wantEvent(t, messages, "ObjectCreated:Put", "img/a+b.jpg"); e.S3.ConfigurationID != *stored.LambdaFunctionConfigurations[0].Id {
		t.Errorf("the event is %+v", e)
	}
}

func TestNotifications(t *testing.T) {
	c := startCluster(t)
	address := spread(t, c.S3Endpoints())
	t.Run("minio-go", func(t *testing.T) { minioNotifications(t, c, address) })
	t.Run("aws", func(t *testing.T) { awsNotifications(t, c, address) })
}
