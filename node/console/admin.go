package console

import (
	"net/http"
	"strings"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/dialect"
	"github.com/partstore/partstore/node/iam"
	"github.com/partstore/partstore/node/policy"
	"github.com/partstore/partstore/node/sts"
)

const (
	adminPrefix  = "/api/admin"
	maxAdminBody = 256 << 10
)

// adminRoutes are the only routes of the admin API that the console serves. A user needs one of the
// actions of a route's group.
var adminRoutes = []struct {
	needs  policy.AdminActions
	named  string // for a refusal
	routes []string
}{
	{policy.ViewCluster, "admin:ViewCluster", []string{
		"GET /v1/overview", "GET /v1/nodes", "GET /v1/events", "GET /v1/buckets", "GET /v1/feed", "GET /v1/migrations",
	}},
	{policy.ViewCluster | policy.ManageAccess, "admin:ViewCluster or admin:ManageAccess", []string{"GET /v1/quotas"}},
	// admin.ConsoleUser.OwnKeysOnly limits exactly these.
	{policy.ManageOwnKeys | policy.ManageAccess, "admin:ManageOwnKeys or admin:ManageAccess", []string{
		"GET /v1/keys", "POST /v1/keys/create", "POST /v1/key", "DELETE /v1/key",
	}},
	{policy.ManageAccess, "admin:ManageAccess", []string{
		"GET /v1/users", "GET /v1/user", "POST /v1/users/create", "POST /v1/user", "DELETE /v1/user", "POST /v1/user/revoke-sessions",
		"GET /v1/roles",
		"GET /v1/user-groups", "POST /v1/user-groups", "DELETE /v1/user-group", "POST /v1/user-group/add", "POST /v1/user-group/remove",
		"GET /v1/policies", "GET /v1/policy", "POST /v1/policy", "DELETE /v1/policy",
		"POST /v1/policy/attach", "POST /v1/policy/detach", "POST /v1/policy/explain",
		"POST /v1/quota", "DELETE /v1/quota",
	}},
}

func (h *handler) addAdminRoutes() {
	for _, group := range adminRoutes {
		for _, route := range group.routes {
			method, path, _ := strings.Cut(route, " ")
			h.private(method+" "+adminPrefix+path, func(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) error {
				return h.callAdmin(w, r, s, path, group.needs, group.named)
			})
		}
	}
}

// callAdmin authorizes a request, and passes it to a path of the admin handler.
func (h *handler) callAdmin(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession, path string, needs policy.AdminActions, named string) error {
	actions, err := h.adminActions(r, s)
	if err != nil {
		return err
	}
	user := admin.ConsoleUser{ID: s.User.ID, Name: s.User.Name, Key: s.Key.ID, Subject: subjectOf(s), OwnKeysOnly: !actions.HasAny(policy.ManageAccess)}
	ctx := admin.AsConsoleUser(r.Context(), user, h.client(r).String())
	if !actions.HasAny(needs) {
		if r.Method != http.MethodGet {
			h.Logger.Info(admin.AuditMessage, "actor", admin.ActorOf(ctx).String(), "what", r.Method+" "+path, "result", "forbidden")
		}
		return refuse(http.StatusForbidden, "AccessDenied", "This needs the permission %s.", named)
	}
	call := r.Clone(ctx)
	call.URL.Path, call.URL.RawPath, call.Header = path, "", http.Header{}
	h.Admin.ServeHTTP(w, call)
	return nil
}

// adminActions evaluates the current policies, so a change applies to the very next request on any node.
func (h *handler) adminActions(r *http.Request, s *sts.ConsoleSession) (_ policy.AdminActions, err error) {
	var p iam.Principal
	if s.Key.ID != "" {
		p, err = h.IAM.KeyPrincipal(r.Context(), s.Key.ID, iam.Linearizable)
	} else {
		p, err = h.IAM.UserPrincipal(r.Context(), s.User.ID, iam.Linearizable)
	}
	if iam.Inactive(err) || err == nil && (p.User.ID != s.User.ID || p.User.Epoch != s.User.Epoch) {
		err = sts.ErrSessionEnded
	}
	if err != nil {
		return 0, err
	}
	who := dialect.Subject(r, &s.Credential, h.TrustedProxies)
	if who.At, err = h.IAM.Now(); err != nil {
		return 0, err
	}
	return h.IAM.AdminActions(p, who)
}

// permissions tells the page which views to offer.
type permissions struct {
	ViewCluster   bool `json:"view_cluster"`
	ManageAccess  bool `json:"manage_access"`
	ManageOwnKeys bool `json:"manage_own_keys"`
}

func permissionsOf(a policy.AdminActions) permissions {
	return permissions{a.HasAny(policy.ViewCluster), a.HasAny(policy.ManageAccess), a.HasAny(policy.ManageOwnKeys)}
}
