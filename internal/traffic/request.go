package traffic

import (
	"net/netip"
	"strings"
	"time"
)

// Request is what there is to say of a request once it is over. It never has what proves
// who somebody is: no signature, no query, no header but the name of the program.
type Request struct {
	Time      time.Time  `json:"time"` // it began
	RequestID string     `json:"request_id"`
	Node      string     `json:"node,omitempty"` // that answered it
	Dialect   string     `json:"dialect"`        // qingstor or s3
	Op        string     `json:"op"`             // as the dialect's route table names it, or "unknown"
	Status    int        `json:"status"`
	Code      string     `json:"code,omitempty"` // of the error
	Client    netip.Addr `json:"client"`         // as far as proxies are believed
	User      string     `json:"user,omitempty"` // "" if nobody knows him
	AccessKey string     `json:"access_key,omitempty"`
	Bucket    string     `json:"bucket,omitempty"`
	Key       string     `json:"key,omitempty"`
	VersionID string     `json:"version_id,omitempty"` // that the request names
	Upload    string     `json:"upload,omitempty"`
	Part      string     `json:"part,omitempty"`
	BytesIn   int64      `json:"bytes_in"` // of the body, as it came
	BytesOut  int64      `json:"bytes_out"`
	Seconds   float64    `json:"seconds"` // from its first line to the end of the answer
	Answer    float64    `json:"answer"`  // of those, from the end of its body to the begin of the answer
	Agent     string     `json:"agent,omitempty"`

	DecidedBy string `json:"decided_by,omitempty"` // the layer of permissions that allowed or denied it
	ParentKey string `json:"parent_key,omitempty"` // that requested the temporary credentials
	Session   string `json:"session,omitempty"`    // the name of their session
	Subject   string `json:"subject,omitempty"`    // of their web identity
	Console   bool   `json:"console,omitempty"`    // the request came through the web console

	Method string `json:"-"` // of HTTP
	Reads  bool   `json:"-"` // it is to change nothing
	Sets   bool   `json:"-"` // it is to change a setting of a bucket
}

// maxText bounds a text that a client chose, in bytes: it is that of a key.
const maxText = 1024

// clip returns text within its bound, and apart from the request that it may be a piece of.
func clip(text string) string { return strings.Clone(text[:min(len(text), maxText)]) }

// clipped returns r as it is kept, and about how many bytes that takes.
func (r Request) clipped() (_ Request, bytes int) {
	bytes = 496
	for _, text := range []*string{&r.Method, &r.Bucket, &r.Key, &r.VersionID, &r.Upload, &r.Part, &r.Agent, &r.ParentKey, &r.Session, &r.Subject} {
		*text = clip(*text)
		bytes += len(*text)
	}
	return r, bytes
}
