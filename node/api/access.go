package api

import (
	"net/http"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// Access is the record of a request, which a dialect helps to fill in.
type Access traffic.Request

// SetClient says who asks. The caller is nil if nobody knows him.
func (a *Access) SetClient(r *http.Request, caller *iam.Credential, proxies front.Proxies) {
	a.Client = proxies.Source(r.RemoteAddr, r.Header["X-Forwarded-For"])
	if caller != nil {
		a.User, a.AccessKey = caller.Owner, caller.ID
		if s := caller.Session; s != nil {
			a.ParentKey, a.Session, a.Subject = s.ParentKey, s.Name, s.Subject
		}
	}
}

// SetDecision records which layer of permissions decided. Status must be set.
func (a *Access) SetDecision(j *object.Judge) {
	a.DecidedBy = string(j.DecidedBy(a.Status == http.StatusForbidden))
}

// Subject is who sends a request, as far as its connection and its usual headers tell. The
// caller is nil if nobody knows him.
func Subject(r *http.Request, caller *iam.Credential, proxies front.Proxies) policy.Subject {
	who := policy.Subject{
		From:  proxies.Source(r.RemoteAddr, r.Header["X-Forwarded-For"]),
		Agent: r.UserAgent(), Secure: proxies.Secure(r), Forwarded: proxies.Untrusted(r),
	}
	if len(r.Header["Referer"]) > 0 {
		who.SetReferer(r.Referer())
	}
	if caller != nil {
		who.User, who.Identity = caller.Owner, caller.Identity
	}
	return who
}
