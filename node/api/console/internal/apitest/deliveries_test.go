package apitest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

// addTarget adds a target whose server fails every request.
func (f *fixture) addTarget(name, kind string, users ...string) {
	f.T.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	f.T.Cleanup(server.Close)
	request := admin.TargetRequest{Name: name, Type: kind, URL: new(server.URL + "/?token=hush"), Users: &users, Secret: new("hush")}
	if kind == "s3" {
		request.URL, request.Bucket, request.AccessKeyID = &server.URL, new("copy"), new("id")
	}
	_, err := f.admin.AddTarget(f.T.Context(), request)
	f.Must(err)
}

func replicationTo(target, status string) string {
	return "<ReplicationConfiguration><Rule><Status>" + status + "</Status><Destination><Bucket>arn:aws:s3:::" + target +
		"</Bucket></Destination></Rule></ReplicationConfiguration>"
}

func TestUsersSeeOnlyTheirTargetsAndDeliveries(t *testing.T) {
	testtier.Gate(t)
	f := start(t, 1, func(c *node.Config) { c.FeedInterval = 20 * time.Millisecond })
	root, owner, stranger := f.root(), f.newUser("owner"), f.newUser("stranger")
	scoped := func(id, action string) user {
		return f.newKey(admin.KeyRequest{User: id, Scope: admin.Document(`{"Statement":{"Effect":"Allow","Action":"` + action + `","Resource":"*"}}`)})
	}
	reader, limitedRoot := scoped("usr-owner", "s3:GetBucketNotification"), scoped("usr-root", "s3:*")
	f.addTarget("hook", "webhook", "usr-owner")
	f.addTarget("site", "s3", "usr-owner")
	f.addTarget("private", "webhook", "usr-stranger")
	notify := func(u user, bucket, target string) {
		f.put(u, bucket, "", "")
		f.want(200, f.signed(u, call{method: "PUT", bucket: bucket, query: "notification=", body: "<NotificationConfiguration><QueueConfiguration>" +
			"<Queue>arn:aws:sqs:::" + target + "</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>"}))
		f.put(u, bucket, "a", "data")
	}
	notify(owner, "own", "hook")
	notify(root, "other", "private")
	f.want(200, f.signed(owner, call{method: "PUT", bucket: "own", query: "replication=", body: replicationTo("site", "Enabled")}))

	const notifications, replication = "?bucket=own&kind=notification", "?bucket=own&kind=replication"
	for _, tc := range []struct {
		user        user
		query, want string
	}{
		{owner, notifications, `{"may_change":true,"targets":[{"name":"hook","type":"webhook"}]}`},
		{owner, replication, `{"may_change":true,"targets":[{"name":"site","type":"s3"}]}`},
		{reader, notifications, `{"may_change":false,"targets":[]}`},
		{limitedRoot, "?bucket=other&kind=notification", `{"may_change":true,"targets":[]}`},
	} {
		if got := f.api(tc.user, "GET", "targets"+tc.query, "").body; got != tc.want {
			t.Errorf("%s: got %s, want %s", tc.query, got, tc.want)
		}
	}
	for _, route := range []string{"targets", "deliveries"} {
		f.want(403, f.api(stranger, "GET", route+notifications, ""))
		f.want(403, f.api(reader, "GET", route+replication, ""))
		f.want(404, f.api(owner, "GET", route+"?bucket=missing&kind=replication", ""))
		f.want(400, f.api(owner, "GET", route+"?bucket=own&kind=other", ""))
	}

	state := func(u user) string { return f.want(200, f.api(u, "GET", "deliveries"+notifications, "")).body }
	f.Eventually("the owner sees the error", func() bool { return strings.Contains(state(owner), "last_error") })
	if got := state(owner); strings.Count(got, `"target"`) != 1 || strings.Contains(got, "hush") {
		t.Errorf("the owner sees %s", got)
	}
	if got := state(reader); !strings.Contains(got, admin.FeedFailing) || strings.Contains(got, "last_error") {
		t.Errorf("the reader sees %s", got)
	}
}
