package dialect

import (
	"net/http"

	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/traffic"
)

// Access is the record of a request, which a dialect helps to fill in.
type Access traffic.Request

// SetClient says who asks. The caller is nil if nobody knows him.
func (a *Access) SetClient(r *http.Request, caller *object.Credential, proxies front.Proxies) {
	a.Client = proxies.Source(r.RemoteAddr, r.Header["X-Forwarded-For"])
	if caller != nil {
		a.User, a.AccessKey = caller.Owner, caller.ID
	}
}
