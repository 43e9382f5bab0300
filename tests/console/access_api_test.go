package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/testtier"
	"github.com/partstore/partstore/node/admin"
)

// accessSession calls the console's API as the page does.
type accessSession struct {
	site  *site
	token string
}

func (s *site) accessSignIn(key accessKey) accessSession {
	s.T.Helper()
	c := accessSession{site: s}
	var session struct{ Token string }
	c.decode("POST /session", fmt.Sprintf(`{"access_key":%q,"secret_key":%q}`, key.id, key.secret), &session)
	return accessSession{s, session.Token}
}

func (c accessSession) call(route, body string) response {
	c.site.T.Helper()
	method, path, _ := strings.Cut(route, " ")
	return c.site.fetch(method, c.site.console(1)+"api"+path, body, "Authorization", "Bearer "+c.token, "Content-Type", "application/json")
}

func (c accessSession) want(status int, route, body string) response {
	c.site.T.Helper()
	r := c.call(route, body)
	if r.Status != status {
		c.site.T.Fatalf("%s %s: %d %s; want %d", route, body, r.Status, r.Body, status)
	}
	return r
}

func (c accessSession) decode(route, body string, v any) {
	c.site.T.Helper()
	c.site.Must(json.Unmarshal([]byte(c.want(http.StatusOK, route, body).Body), v))
}

// accessUser creates a user whose policy allows one action, and returns its key.
func (s *site) accessUser(name, action string) accessKey {
	s.T.Helper()
	_, err := s.admin.PutPolicy(s.T.Context(), name, admin.Document(`{"Statement":{"Effect":"Allow","Action":"`+action+`","Resource":"*"}}`))
	s.Must(err)
	return s.newUser(name, name)
}

// accessRoutes maps the routes that the console serves to the actions that allow them:
// ViewCluster, ManageAccess and ManageOwnKeys, as v, a and k.
func accessRoutes() map[string]string {
	allowedBy := map[string]string{}
	for actions, routes := range map[string]string{
		"v":  "GET overview, GET nodes, GET events, GET buckets, GET feed, GET migrations, GET config",
		"va": "GET quotas",
		"ak": "GET keys, POST keys/create, POST key, DELETE key",
		"a": "GET users, GET user, POST users/create, POST user, DELETE user, POST user/revoke-sessions, GET roles, " +
			"GET user-groups, POST user-groups, DELETE user-group, POST user-group/add, POST user-group/remove, " +
			"GET policies, GET policy, POST policy, DELETE policy, POST policy/attach, POST policy/detach, POST policy/explain, " +
			"GET kms/keys, POST kms/keys, GET kms/key, POST kms/key, DELETE kms/key, POST kms/key/rotate, GET kms/missing-grants, " +
			"POST quota, DELETE quota, GET bucket/restore, GET bucket/restore/plan, POST bucket/restore, POST bucket/restore/abort",
	} {
		for route := range strings.SplitSeq(routes, ", ") {
			allowedBy[strings.Replace(route, " ", " /v1/", 1)] = actions
		}
	}
	return allowedBy
}

func TestAccessRoutesNeedTheirAction(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	s, allowedBy := startSite(t, 1), accessRoutes()
	page, err := os.ReadFile("../../docs/reference/admin-api.md") // a test in node/admin keeps it complete
	s.Must(err)
	routes := regexp.MustCompile("(?m)^\\| `([A-Z]+) (/[^`]+)`").FindAllStringSubmatch(string(page), -1)
	if len(routes) <= len(allowedBy) {
		t.Fatalf("found only %d routes of the admin API", len(routes))
	}
	for name, who := range map[string]struct {
		key accessKey
		has string
	}{
		"root":                    {rootKey, "vak"},
		"ViewCluster":             {s.accessUser("viewer", "admin:ViewCluster"), "v"},
		"ManageAccess":            {s.accessUser("manager", "admin:ManageAccess"), "a"},
		"ManageOwnKeys":           {s.accessUser("self", "admin:ManageOwnKeys"), "k"},
		"a bare star":             {s.accessUser("star", "*"), ""},
		"an ordinary user":        {s.newUser("tenant"), ""},
		"a read-only key of root": {s.newKey(admin.KeyRequest{BucketScope: admin.BucketScope{Bucket: "photos", Access: admin.ReadOnly}}), ""},
		"an expiring key of root": {s.newKey(admin.KeyRequest{User: "usr-root", Expires: time.Now().Add(time.Hour)}), "v"},
	} {
		c := s.accessSignIn(who.key)
		var session struct{ Can map[string]bool }
		c.decode("GET /session", "", &session)
		for field, letter := range map[string]string{"view_cluster": "v", "manage_access": "a", "manage_own_keys": "k"} {
			if session.Can[field] != strings.Contains(who.has, letter) {
				t.Errorf("%s: can = %v", name, session.Can)
			}
		}
		for _, m := range routes {
			// Without parameters and a body, an authorized request is either a listing or invalid.
			want := []int{http.StatusOK, http.StatusBadRequest}
			if actions, served := allowedBy[m[1]+" "+m[2]]; !served {
				want = []int{http.StatusNotFound}
			} else if !strings.ContainsAny(actions, who.has) {
				want = []int{http.StatusForbidden}
			}
			r := c.call(m[1]+" /admin"+m[2], "")
			if strings.Contains(r.Body, `"bucket_not_found"`) { // how some routes refuse an empty name
				r.Status = http.StatusBadRequest
			}
			if !slices.Contains(want, r.Status) {
				t.Errorf("%s: %s %s: %d %.200s; want %d", name, m[1], m[2], r.Status, r.Body, want)
			}
		}
	}
	for route := range allowedBy {
		accessSession{site: s}.want(http.StatusUnauthorized, strings.Replace(route, " ", " /admin", 1), "")
	}
}

func TestAccessToOwnKeysOnly(t *testing.T) {
	testtier.Slow(t)
	t.Parallel()
	s := startSite(t, 6)
	s.s3("PUT", "/photos", "")
	first, other := s.accessUser("alice", "admin:ManageOwnKeys"), s.newUser("bob")
	alice := s.accessSignIn(first)

	var made admin.NewKey
	alice.decode("POST /admin/v1/keys/create", `{"bucket":"photos"}`, &made)
	if r := s.s3As(accessKey{made.ID, made.Secret}, "GET", "/photos", ""); made.User != "usr-alice" || r.Status != http.StatusForbidden {
		t.Errorf("a key for root's bucket belongs to %s, and lists it with status %d", made.User, r.Status)
	}
	alice.want(http.StatusForbidden, "POST /admin/v1/keys/create", `{"user":"usr-root"}`)
	alice.want(http.StatusForbidden, "POST /admin/v1/keys/create", `{"id":"chosen","secret":"0123456789abcdef"}`)
	alice.want(http.StatusBadRequest, "POST /admin/v1/keys/create", `{"description":"`+strings.Repeat("x", 256<<10)+`"}`)

	var listed admin.KeyList
	alice.decode("GET /admin/v1/keys", "", &listed)
	if len(listed.Keys) != 2 || len(listed.Configured) != 0 || slices.ContainsFunc(listed.Keys, func(k admin.Key) bool { return k.User != "usr-alice" }) {
		t.Errorf("alice sees %+v", listed)
	}
	for _, route := range []string{"POST /admin/v1/key?disabled=true&id=", "DELETE /admin/v1/key?id="} {
		absent := alice.want(http.StatusNotFound, route+"absent", "")
		for _, id := range []string{other.id, rootKey.id} {
			if r := alice.want(http.StatusNotFound, route+id, ""); r.Body != absent.Body {
				t.Errorf("%s%s reveals that the key exists: %s", route, id, r.Body)
			}
		}
		alice.want(http.StatusBadRequest, route+other.id+"&id="+made.ID, "")
		alice.want(http.StatusNoContent, route+made.ID, "")
	}
	s.accessSignIn(other)

	audited := fmt.Sprintf(`delete key id=%q (console user "alice", ID "usr-alice", key %q, from 127.0.0.1)`, made.ID, first.id)
	var events struct{ Events []struct{ Reason string } }
	s.accessSignIn(rootKey).decode("GET /admin/v1/events", "", &events)
	if !slices.Contains(events.Events, struct{ Reason string }{audited}) {
		t.Errorf("no event says %s: %q", audited, events.Events)
	}

	for range admin.MaxOwnKeys - 1 {
		alice.want(http.StatusOK, "POST /admin/v1/keys/create", "{}")
	}
	alice.want(http.StatusConflict, "POST /admin/v1/keys/create", "{}")

	s.Must(s.admin.DetachPolicy(t.Context(), admin.Attachment{Policy: "alice", User: "usr-alice"}))
	alice.want(http.StatusForbidden, "GET /admin/v1/keys", "")
	s.Must(s.admin.SetKey(t.Context(), first.id, true))
	alice.want(http.StatusUnauthorized, "GET /admin/v1/keys", "")
}
