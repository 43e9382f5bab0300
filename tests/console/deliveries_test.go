package console

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
)

func TestNotificationAndReplicationSettings(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	b, s := startBrowser(t), startProxiedSite(t, 1, func(c *node.Config) { c.FeedInterval = 20 * time.Millisecond })
	var down atomic.Bool
	store := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Addrs(1).S3})
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		} else if r.URL.Path != "/hook" {
			store.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(other.Close)
	s.s3("PUT", "/photos", "")
	s.s3("PUT", "/copy", "")
	b.signIn(s.console(1), rootKey)
	p := settingsPage{b, s, "photos"}
	p.show("notifications")
	p.awaitText("partctl target add")
	p.awaitNoText("Add rule")
	for _, target := range []admin.TargetRequest{
		{Name: "thumbs", Type: "webhook", URL: new(other.URL + "/hook")},
		{Name: "site2", Type: "s3", URL: &other.URL, Bucket: new("copy"), AccessKeyID: &rootKey.id, Secret: &rootKey.secret},
	} {
		_, err := s.admin.AddTarget(t.Context(), target)
		s.Must(err)
	}
	p.testNotifications(&down)
	p.testReplication(&down)
}

// awaitDelivery waits until the only consumer has a state, and the page shows the text.
func (p settingsPage) awaitDelivery(state, text string) {
	p.t.Helper()
	p.s.Eventually(state, func() bool {
		feeds, err := p.s.admin.FeedStatus(p.t.Context())
		return err == nil && len(feeds.Consumers) == 1 && feeds.Consumers[0].State == state
	})
	p.refresh()
	p.awaitText(text)
}

func (p settingsPage) testNotifications(down *atomic.Bool) {
	const topic = "<Event>s3:ObjectAccessed:*</Event><Topic>arn:aws:sns:eu-west-1:1:thumbs</Topic>"
	p.store("notification", "<NotificationConfiguration><TopicConfiguration><Id>old</Id>"+topic+"</TopicConfiguration></NotificationConfiguration>")
	p.show("notifications")
	p.awaitText("(never sent)")
	p.click("Edit old")
	p.fill("Rule name", "renamed")
	p.submit("Save rule")
	p.click("Add rule")
	p.fill("Rule name", settingsMarkup)
	p.fill("Suffix", ".jpg")
	p.choose("Message format", "MinIO")
	p.checkView("settings-notification-form")
	p.submit("Save rule")
	p.expect("notification", "<Id>renamed</Id>"+topic, "arn:minio:sqs::thumbs:webhook", "<Value>.jpg</Value>")

	down.Store(true)
	p.s.s3("PUT", "/photos/cat.jpg", "cat")
	p.awaitDelivery(admin.FeedFailing, "thumbs Failing")
	down.Store(false)
	p.checkView("settings-notifications")
	p.awaitDelivery(admin.FeedIdle, "thumbs Idle")

	p.s.storeByQingStor("photos", "notification",
		`{"notifications":[{"id":"q","cloudfunc":"notifier","notify_url":"arn:aws:sqs:::thumbs","event_types":["create_object"]}]}`)
	p.show("notifications")
	p.awaitText("cannot show these rules")
	p.click("Add rule")
	p.fill("Rule name", "last")
	p.click("Save rule")
	p.submit("Replace")
	p.click("Delete last")
	p.submit("Delete rule")
	p.awaitText("No notification rules")
	p.awaitNoText("Delivery status")
}

func (p settingsPage) testReplication(down *atomic.Bool) {
	const tagged = "<Role>kept</Role><Rule><ID>tagged</ID><Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter><Status>Disabled</Status>" +
		"<Destination><Bucket>arn:aws:s3:::site2</Bucket></Destination></Rule>"
	p.store("replication", "<ReplicationConfiguration>"+tagged+"</ReplicationConfiguration>")
	p.show("replication")
	p.awaitText("edited as XML")
	p.click("Add rule")
	p.fill("Rule name", "cats")
	p.fill("Prefix", "cat")
	p.click("Replicate permanent deletes")
	p.checkView("settings-replication-form")
	p.submit("Save rule")
	p.expect("replication", tagged, "<Prefix>cat</Prefix>", "<DeleteReplication><Status>Enabled")
	p.awaitDelivery(admin.FeedIdle, "site2 Idle")
	p.s.s3("HEAD", "/copy/cat.jpg", "")
	p.checkView("settings-replication")

	down.Store(true) // with nothing to copy
	p.refresh()
	p.awaitText("site2 Failing")
	for _, rule := range []string{"tagged", "cats"} {
		p.click("Delete " + rule)
		p.submit("Delete rule")
	}
	p.expect("replication", "ReplicationConfigurationNotFound")
}
