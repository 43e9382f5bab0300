package changes

import (
	"bufio"
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/internal/test/testwait"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/notify"
)

// eventStream is a response of the listen API.
type eventStream struct {
	site  site
	lines *bufio.Scanner
}

// listen opens a stream on node i, and expects a status.
func (s site) listen(i int, key signature.Signer, target string, status int) eventStream {
	s.T.Helper()
	ctx, cancel := context.WithTimeout(s.T.Context(), testwait.Timeout)
	s.T.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, "GET", s.s3URL(i)+target, nil)
	s.Must(err)
	key.Sign(r, signature.UnsignedPayload, time.Now())
	resp, err := s.Client(i).HTTP.Do(r)
	s.Must(err)
	s.T.Cleanup(func() { resp.Body.Close() })
	if resp.StatusCode != status {
		s.T.Fatalf("GET %s: status %d, want %d", target, resp.StatusCode, status)
	}
	return eventStream{s, bufio.NewScanner(resp.Body)}
}

// scan moves to the next line that is not a keepalive.
func (st eventStream) scan() bool {
	for st.lines.Scan() {
		if strings.TrimLeft(st.lines.Text(), " ") != `{"Records":null}` {
			return true
		}
	}
	return false
}

// want expects the next event, such as "s3:ObjectCreated:Put bucket/key".
func (st eventStream) want(want string) s3Event {
	st.site.T.Helper()
	if !st.scan() {
		st.site.T.Fatalf("the stream ended before %s: %v", want, st.lines.Err())
	}
	e := s3EventOf(st.site, st.lines.Text())
	if got := e.EventName + " " + e.S3.Bucket.Name + "/" + e.S3.Object.Key; got != want {
		st.site.T.Fatalf("got %s, want %s", got, want)
	}
	return e
}

// wantEnd expects a clean end, after which clients reconnect.
func (st eventStream) wantEnd() {
	st.site.T.Helper()
	if st.scan() || st.lines.Err() != nil {
		st.site.T.Fatalf("want the end of the stream, got %q, %v", st.lines.Text(), st.lines.Err())
	}
}

func TestListenOnEveryNode(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 3, func(c *node.Config) {
		if c.DrainTimeout = 2 * testwait.Timeout; strings.HasSuffix(c.Name, "3") {
			c.RegistryTimeout = 5 * time.Second // after which it reports the lost quorum
		}
	})
	s.ok("PUT", "/photos", "")
	var streams []eventStream
	for i := 1; i <= 3; i++ {
		streams = append(streams, s.listen(i, rootKey, "/photos?events=s3:ObjectCreated:*&events=s3:ObjectRemoved:*&prefix=img/&suffix=*.jpg", 200))
	}
	pinged := s.listen(1, rootKey, "/photos?events=s3:ObjectAccessed:*&ping=1", 200)
	for _, key := range []string{"img/a.png", "other/a.jpg", "img/a%20b.jpg"} {
		s.ok("PUT", "/photos/"+key, "data")
	}
	s.ok("DELETE", "/photos/img/a%20b.jpg", "")
	for _, st := range streams {
		st.want("s3:ObjectCreated:Put photos/img/a b.jpg")
		st.want("s3:ObjectRemoved:Delete photos/img/a b.jpg")
	}
	if pinged.lines.Scan(); pinged.lines.Text() != `{"Records":null}` {
		t.Errorf("the keepalive is %q", pinged.lines.Text())
	}

	everything := s.listen(3, rootKey, "/?events=", 200)

	// If the stream held up the shutdown, it would reach its deadline before the drain's.
	s.Must(s.Stop(2))
	streams[1].wantEnd()

	s.Isolate(3)
	streams[2].wantEnd()
	everything.wantEnd()
}

func TestListenPermissions(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 1)
	operator, ctx := s.Admin(1), t.Context()
	user, err := operator.AddUser(ctx, admin.UserRequest{Name: "app"})
	s.Must(err)
	key, err := operator.AddKey(ctx, admin.KeyRequest{User: user.ID})
	s.Must(err)
	app := signature.Signer{AccessKeyID: key.ID, Secret: key.Secret, Region: rootKey.Region}
	allow := func(actions, condition string) {
		s.ok("PUT", "/shared?policy", `{"Statement":{"Effect":"Allow","Principal":{"AWS":"`+user.ID+`"},"Action":[`+actions+`],`+
			`"Resource":["arn:aws:s3:::shared","arn:aws:s3:::shared/*"]`+condition+`}}`)
	}
	const listens, created = `"s3:ListenBucketNotification"`, "s3:ObjectCreated:Put shared/"
	s.ok("PUT", "/shared", "")
	s.ok("PUT", "/private", "")
	s.listen(1, app, "/shared?events=", 403)
	s.ok("PUT", "/shared?policy", `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:*","Resource":"arn:aws:s3:::shared"}}`)
	s.listen(1, app, "/shared?events=", 403)

	allow(listens, `,"Condition":{"StringLike":{"s3:prefix":"team-?/*"}}`)
	s.listen(1, app, "/shared?events=&prefix=team-*/", 403)

	allow(listens, `,"Condition":{"StringLike":{"s3:prefix":"app/*"}}`)
	s.listen(1, app, "/shared?events=", 403)
	one := s.listen(1, app, "/shared?events=&prefix=app/", 200)

	allow(listens, "")
	all := s.listen(1, app, "/?events=", 200)
	s.ok("PUT", "/private/app/a", "data")
	s.ok("PUT", "/shared/app/a", "data", "X-Amz-Meta-Secret", "x")
	for _, st := range []eventStream{one, all} {
		if o := st.want(created + "app/a").S3.Object; o.UserMetadata != nil {
			t.Errorf("a user who may not read the object sees %+v", o)
		}
	}
	allow(listens+`,"s3:GetObject"`, "")
	s.ok("PUT", "/shared/app/b", "data", "X-Amz-Meta-Secret", "x")
	for _, st := range []eventStream{one, all} {
		if o := st.want(created + "app/b").S3.Object; o.UserMetadata["X-Amz-Meta-Secret"] != "x" {
			t.Errorf("a user who may read the object sees %+v", o)
		}
	}

	allow(`"s3:GetObject"`, "")
	s.ok("PUT", "/shared/app/c", "data")
	one.wantEnd()
	s.Must(operator.SetKey(ctx, key.ID, true))
	all.wantEnd()

	// A Deny on one bucket hides that bucket.
	denied, err := operator.AddKey(ctx, admin.KeyRequest{User: "usr-root", Scope: `{"Statement":[{"Effect":"Allow","Action":"s3:ListenNotification","Resource":"*"},` +
		`{"Effect":"Deny","Action":"s3:*","Resource":"arn:aws:s3:::private"}]}`})
	s.Must(err)
	all = s.listen(1, signature.Signer{AccessKeyID: denied.ID, Secret: denied.Secret, Region: rootKey.Region}, "/?events=", 200)
	s.ok("PUT", "/private/d", "data")
	s.ok("PUT", "/shared/d", "data")
	all.want(created + "d")

	scoped, err := operator.AddKey(ctx, admin.KeyRequest{BucketScope: admin.BucketScope{Bucket: "shared"}})
	s.Must(err)
	s.listen(1, signature.Signer{AccessKeyID: scoped.ID, Secret: scoped.Secret, Region: rootKey.Region}, "/?events=", 403)
}

func TestStreamsAreLimitedAndEndWithTheirBucket(t *testing.T) {
	testtier.Gate(t)
	t.Parallel()
	s := startSite(t, 1)
	s.ok("PUT", "/photos", "")
	var streams []eventStream
	for range notify.MaxStreams {
		streams = append(streams, s.listen(1, rootKey, "/photos?events=", 200))
	}
	s.listen(1, rootKey, "/?events=", 503)
	s.ok("DELETE", "/photos", "")
	for _, st := range streams {
		st.wantEnd()
	}
	s.listen(1, rootKey, "/?events=", 200)
}
