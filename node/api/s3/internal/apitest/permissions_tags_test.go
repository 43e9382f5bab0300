package apitest

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/admin"
)

// Every write that gives an object tags needs s3:PutObjectTagging if any policy tests them, and only then.
func TestTagsThatDecideAccessNeedThePermission(t *testing.T) {
	l := newPermissionLab(t)
	const tags = "X-Amz-Tagging: k=old"
	ifTagged, _ := is("s3:ExistingObjectTag/k", "old")
	byTag := func(user, keys string) string { return rule("Allow", user, "GetObject:"+keys, ifTagged) }
	uploader := func(more ...string) {
		for _, action := range []string{"PutObject:*", "GetObject*:*", "DeleteObject:*"} {
			more = append(more, rule("Allow", l.user.id, action, ""))
		}
		l.setPolicy(l.bucket, more...)
	}
	scopedKey := func(user string) {
		l.addKey(admin.KeyRequest{User: user, Scope: identityPolicy(l.bucket, byTag("", "*"))})
	}
	for name, tc := range map[string]struct {
		refused bool
		prepare func()
	}{
		"no rule on tags":  {false, func() { uploader() }},
		"another tag":      {false, func() { uploader(strings.Replace(byTag("*", "*"), "Tag/k", "Tag/other", 1)) }},
		"a rule elsewhere": {false, func() { uploader(byTag("*", "other/*")) }},
		"with the action":  {false, func() { uploader(byTag("*", "*"), rule("Allow", l.user.id, "PutObjectTagging:*", "")) }},
		"a bucket policy":  {true, func() { uploader(byTag("*", "*")) }},
		"a Deny":           {true, func() { uploader(rule("Deny", "usr-other", "GetObject:*", ifTagged)) }},
		"other tags allowed": {true, func() {
			uploader(byTag("*", "*"), rule("Allow", l.user.id, "PutObjectTagging:*", `"StringEquals":{"`+keyTag+`":"new"}`))
		}},
		"another user's policy": {true, func() {
			uploader()
			l.restrictedUser("reader", admin.Document(strings.Replace(string(identityPolicy(l.bucket, byTag("", "*"))), "Existing", `\u0045xisting`, 1)))
		}},
		"a scope of the owner": {true, func() { uploader(); scopedKey(root.id) }},
		"a scope of a stranger": {false, func() {
			uploader()
			stranger, err := l.admin.AddUser(l.T.Context(), admin.UserRequest{Name: "stranger"})
			l.Must(err)
			scopedKey(stranger.ID)
		}},
	} {
		l.run(t, name, func(*testing.T) {
			l.newBucket()
			tc.prepare()
			for _, w := range []struct {
				api bool
				r   request
			}{
				{viaS3, call("PUT", "/new", "x", tags)},
				{viaS3, call("POST", "/new?uploads", "", tags)},
				{viaS3, formOf("key", "new", "tagging", strings.Replace(oneTag, "new", "old", 1))},
				{viaS3, call("PUT", "/new", "", s3Source+"object", tags, "X-Amz-Tagging-Directive: REPLACE")},
				{viaS3, call("PUT", "/new", "", s3Source+"log")},
				{viaS3, call("PUT", "/log", "", s3Source+"log?versionId=null", "X-Amz-Storage-Class: STANDARD_IA")},
				{viaS3, call("PUT", "/log", "", s3Source+"log", "X-Amz-Metadata-Directive: REPLACE")},
				{viaQingStor, call("PUT", "/log", "", qsSource+"log", "X-Qs-Metadata-Directive: REPLACE")},
				{viaS3, renameTo("new", "log")},
				{viaS3, appendAt("fresh", 0, "x", tags)},
				{viaS3, appendAt("log", 1, "x")},
				{viaQingStor, call("PUT", "/new", "", qsSource+"log")},
				{viaQingStor, call("PUT", "/new", "", qsMove+"log")},
				{viaQingStor, call("POST", "/log?append&position=1", "x")},
			} {
				l.newLog()
				l.tagLog()
				if tc.refused {
					l.expectDenied(w.api, w.r)
					l.prepare(w.api, w.r) // the owner may
				} else {
					l.expectSuccess(w.api, w.r)
				}
			}
			l.expectSuccess(viaS3, call("PUT", "/new", "x"))
			l.expectSuccess(viaS3, call("PUT", "/new", "", s3Source+"tagged", "X-Amz-Tagging-Directive: REPLACE"))
		})
	}

	l.run(t, "tagged during an append", func(t *testing.T) {
		l.newBucket()
		uploader(byTag("*", "*"))
		l.newLog()
		r := l.fillRequest(appendAt("log", 1, "x", "Expect: 100-continue"))
		r.signer = &signature.Signer{AccessKeyID: l.user.key, Secret: l.user.secret, Region: "r"}
		h := r.build(t, l.endpoint) // the server asks for the body once it has authorized the append
		h.Body, h.GetBody = io.NopCloser(io.MultiReader(readHook(l.tagLog), h.Body)), nil
		resp, err := (&http.Transport{ExpectContinueTimeout: time.Minute, DisableKeepAlives: true}).RoundTrip(h)
		l.Must(err)
		defer resp.Body.Close()
		if resp.StatusCode != 403 {
			t.Errorf("status %d, want 403", resp.StatusCode)
		}
	})
}

func (l *permissionLab) newLog() {
	l.prepare(viaS3, call("DELETE", "/log", ""))
	l.prepare(viaQingStor, call("POST", "/log?append&position=0", "x"))
}

func (l *permissionLab) tagLog() {
	l.prepare(viaS3, call("PUT", "/log?tagging", strings.Replace(oneTag, "new", "old", 1)))
}

// readHook is an empty reader that calls a function.
type readHook func()

func (f readHook) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}
