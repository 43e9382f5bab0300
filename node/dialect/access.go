package dialect

import (
	"net/http"
	"net/netip"
	"time"

	"github.com/partstore/partstore/node/front"
	"github.com/partstore/partstore/node/object"
)

// Access is what there is to say of a request once it is over. It never has what proves
// who somebody is: no signature, no query, no header but the name of the program.
type Access struct {
	Time      time.Time  `json:"time"` // it began
	RequestID string     `json:"request_id"`
	Dialect   string     `json:"dialect"` // qingstor or s3
	Op        string     `json:"op"`      // as the dialect's route table names it, or "unknown"
	Status    int        `json:"status"`
	Code      string     `json:"code,omitempty"` // of the error
	Client    netip.Addr `json:"client"`         // as far as proxies are believed
	User      string     `json:"user,omitempty"` // "" if nobody knows him
	AccessKey string     `json:"access_key,omitempty"`
	Bucket    string     `json:"bucket,omitempty"`
	Key       string     `json:"key,omitempty"`
	Upload    string     `json:"upload,omitempty"`
	Part      string     `json:"part,omitempty"`
	BytesIn   int64      `json:"bytes_in"` // of the body, as it came
	BytesOut  int64      `json:"bytes_out"`
	Seconds   float64    `json:"seconds"` // from its first line to the end of the answer
	Answer    float64    `json:"answer"`  // of those, from the end of its body to the begin of the answer
	Agent     string     `json:"agent,omitempty"`

	Sets bool `json:"-"` // it is to change a setting of a bucket
}

// SetClient says who asks. The caller is nil if nobody knows him.
func (a *Access) SetClient(r *http.Request, caller *object.Credential, proxies front.Proxies) {
	a.Client = proxies.Source(r.RemoteAddr, r.Header["X-Forwarded-For"])
	if caller != nil {
		a.User, a.AccessKey = caller.Owner, caller.ID
	}
}
