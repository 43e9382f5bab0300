package console

import (
	"net/http"
	"strings"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/sts"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
)

const (
	adminPrefix  = "/api/admin"
	maxAdminBody = 256 << 10
)

func (h *handler) addAdminRoutes() {
	for route, needs := range admin.ConsoleRoutes() {
		method, path, _ := strings.Cut(route, " ")
		h.private(method+" "+adminPrefix+path, func(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) error {
			return h.callAdmin(w, r, s, path, needs)
		})
	}
}

// anyOf names the actions that would allow a refused request, the weakest first.
func anyOf(actions policy.AdminActions) string {
	var names []string
	for i, action := range []policy.AdminActions{policy.ViewCluster, policy.ManageOwnKeys, policy.ManageAccess} {
		if actions.HasAny(action) {
			names = append(names, []string{"admin:ViewCluster", "admin:ManageOwnKeys", "admin:ManageAccess"}[i])
		}
	}
	return strings.Join(names, " or ")
}

// callAdmin authorizes a request, and passes it to a path of the admin handler.
func (h *handler) callAdmin(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession, path string, needs policy.AdminActions) error {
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
		return refuse(http.StatusForbidden, "AccessDenied", "This needs the permission %s.", anyOf(needs))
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
	who := api.Subject(r, &s.Credential, h.TrustedProxies)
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
