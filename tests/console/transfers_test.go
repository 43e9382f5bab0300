package console

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestNotificationsAndMigrations(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startSite(t, 1, func(c *node.Config) { c.FeedInterval = 20 * time.Millisecond })
	// The other server passes the bucket "old" on to the node, and fails for everything else.
	mux := http.NewServeMux()
	mux.Handle("/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Addrs(1).S3}))
	mux.HandleFunc("/hook", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	refuse := func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		io.WriteString(w, "<Error><Code>AccessDenied</Code><Message>&lt;img src=x&gt;</Message></Error>")
	}
	mux.HandleFunc("/old/bad", refuse)
	mux.HandleFunc("/closed/", refuse)
	mux.HandleFunc("HEAD /closed/", http.NotFound)
	mux.HandleFunc("/closed", refuse)
	other := httptest.NewServer(mux)
	t.Cleanup(other.Close)

	for _, path := range []string{"/photos", "/standby", "/old", "/old/a", "/old/b", "/old/c", "/old/bad"} {
		s.s3("PUT", path, "")
	}
	s.Await("cluster version 7", func() error { return s.admin.MakeReplica(t.Context(), "standby") })
	b.signIn(s.console(1)+"#/buckets", rootKey)
	b.awaitText("standby Replica")

	store := func(name, bucket string) admin.TargetRequest {
		return admin.TargetRequest{Name: name, Type: "s3", URL: &other.URL, Bucket: &bucket, AccessKeyID: &rootKey.id, Secret: &rootKey.secret}
	}
	for _, target := range []admin.TargetRequest{{Name: "thumbs", Type: "webhook", URL: new(other.URL + "/hook")}, store("minio", "old"), store("site2", "closed")} {
		_, err := s.admin.AddTarget(t.Context(), target)
		s.Must(err)
	}
	s.s3("PUT", "/photos?notification", "<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::thumbs:webhook</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>")
	s.s3("PUT", "/photos?replication", "<ReplicationConfiguration><Rule><Status>Enabled</Status><Destination><Bucket>arn:aws:s3:::site2</Bucket></Destination></Rule></ReplicationConfiguration>")
	s.s3("PUT", "/photos/cat.jpg", "cat")
	for _, bucket := range []string{"archive", "given-up"} {
		_, err := s.admin.StartMigrationFor(t.Context(), admin.MigrationStart{Bucket: bucket, From: "minio"})
		s.Must(err)
	}
	s.Eventually("only the failed version is left", func() bool {
		m, err := s.admin.Migration(t.Context(), "given-up", 0)
		return err == nil && m.State == admin.MigrationFailed
	})
	_, err := s.admin.CancelMigration(t.Context(), "given-up")
	s.Must(err)

	b.goTo("#/cluster")
	for _, want := range []string{
		`photos thumbs Notification Failing \d+ seconds? 1 0 0 .*503`, `photos site2 Replication .*<img src=x>`, `archive minio \w+ 75%: 3 of 4 versions copied, 0 B left 1 See partctl`,
		`given-up minio Canceled 75%: 3 of 4 versions copied, 0 B left, 1 dropped 0 See partctl`,
	} {
		b.await(js(`document.dispatchEvent(new Event('visibilitychange')) &&
			[...document.querySelectorAll('.transfers tr')].some(row => new RegExp(%s).test(row.innerText.replace(/\s+/g, ' ')))`, want))
	}
	b.await("!document.querySelector('main img')")
	b.checkView("cluster-transfers")
}
