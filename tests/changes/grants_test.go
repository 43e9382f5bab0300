package changes

import (
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// as sends a request with another key, and expects a status.
func (s site) as(key admin.NewKey, status int, method, path, body string) {
	s.T.Helper()
	r, err := s.S3(1).As(key.ID, key.Secret).Do(s.T.Context(), method, path, body)
	s.Must(err)
	if r.Status != status {
		s.T.Fatalf("%s %s: status %d, want %d", method, path, r.Status, status)
	}
}

func TestTargetsAreGrantedToWhoSetsTheRule(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	const (
		notify    = "<NotificationConfiguration><QueueConfiguration><Queue>arn:aws:sqs:::used</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>"
		replicate = "<ReplicationConfiguration><Rule><Status>Enabled</Status><Destination><Bucket>arn:aws:s3:::used</Bucket></Destination></Rule></ReplicationConfiguration>"
		all       = `{"Statement":{"Effect":"Allow","Action":"s3:*","Resource":["arn:aws:s3:::own","arn:aws:s3:::own/*"]}}`
	)
	for setting, document := range map[string]string{"notification": notify, "replication": replicate} {
		t.Run(setting, func(t *testing.T) {
			t.Parallel()
			s, ctx := startSite(t, 1), t.Context()
			operator := s.Admin(1)
			var delivered func(key string) bool
			if setting == "notification" {
				r := startReceiver(t)
				_, err := operator.AddTarget(ctx, admin.TargetRequest{Name: "used", Type: "webhook", URL: &r.URL})
				s.Must(err)
				delivered = func(key string) bool { return strings.Contains(strings.Join(r.messages(), ""), key) }
			} else {
				delivered = s.addIndependent("used").has
			}
			grant := func(users ...string) {
				_, err := operator.UpdateTarget(ctx, admin.TargetRequest{Name: "used", Users: &users})
				s.Must(err)
			}
			_, err := operator.PutPolicy(ctx, "own", all)
			s.Must(err)
			bob, err := operator.AddUser(ctx, admin.UserRequest{Name: "bob", Restricted: true, Policies: []string{"own"}})
			s.Must(err)
			restricted, err := operator.AddKey(ctx, admin.KeyRequest{User: bob.ID})
			s.Must(err)
			limited, err := operator.AddKey(ctx, admin.KeyRequest{User: "usr-root", Scope: all})
			s.Must(err)
			s.as(restricted, 200, "PUT", "/own", "")
			s.as(restricted, 400, "PUT", "/own?"+setting, document)
			s.as(limited, 400, "PUT", "/own?"+setting, document)

			grant(bob.ID, "usr-root")
			s.as(limited, 200, "PUT", "/own?"+setting, document)
			s.as(restricted, 200, "PUT", "/own?"+setting, document)
			s.ok("PUT", "/own/granted", "data")
			s.Eventually("the delivery", func() bool { return delivered("granted") })

			grant("usr-root")
			s.ok("PUT", "/own/revoked", "data")
			awaitConsumer(s, 1, "the refusal", func(c admin.FeedConsumer) bool { return strings.Contains(c.LastError, "not granted") })
			if delivered("revoked") {
				t.Error("a change was delivered after the grant was removed")
			}
			grant(bob.ID)
			s.Eventually("the delivery after a new grant", func() bool { return delivered("revoked") })
		})
	}
}

func TestStreamsFollowTheirKeyAndTheVersionOfEachEvent(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s, ctx := startSite(t, 1, func(c *node.Config) { c.FeedInterval = time.Hour }), t.Context() // no periodic check
	operator := s.Admin(1)
	allow := func(more string) {
		_, err := operator.PutPolicy(ctx, "watch", admin.Document(`{"Statement":[{"Effect":"Allow","Action":"s3:ListenBucketNotification","Resource":"*"}`+more+`]}`))
		s.Must(err)
	}
	allow(`,{"Effect":"Allow","Action":"s3:GetObject*","Resource":"*","Condition":{"StringEquals":{"s3:ExistingObjectTag/shared":"yes"}}}`)
	user, err := operator.AddUser(ctx, admin.UserRequest{Name: "watcher", Restricted: true, Policies: []string{"watch"}})
	s.Must(err)
	key, err := operator.AddKey(ctx, admin.KeyRequest{User: user.ID})
	s.Must(err)
	s.ok("PUT", "/docs", "")
	s.ok("PUT", "/docs?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	stream := s.listen(1, signature.Signer{AccessKeyID: key.ID, Secret: key.Secret, Region: rootKey.Region}, "/docs?events=s3:ObjectCreated:*", 200)
	for range 20 { // the stream often lags by a version
		s.ok("PUT", "/docs/a", "private", "X-Amz-Meta-Kind", "private")
		s.ok("PUT", "/docs/a", "shared", "X-Amz-Meta-Kind", "shared", "X-Amz-Tagging", "shared=yes")
	}
	for i := range 40 {
		if got := stream.want("s3:ObjectCreated:Put docs/a").S3.Object.UserMetadata["X-Amz-Meta-Kind"]; got != []string{"", "shared"}[i%2] {
			t.Fatalf("event %d shows the metadata %q", i, got)
		}
	}
	allow(`,{"Effect":"Deny","Action":"s3:*","Resource":"*"}`)
	s.ok("PUT", "/docs/hidden", "data")
	stream.wantEnd()
}
