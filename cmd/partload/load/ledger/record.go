// Package ledger records write requests and their responses, and derives from them which contents a
// store may hold.
//
// An intent is written before its request is sent, and an outcome after the response arrives. The
// lines are therefore in causal order without a clock, and the file stays valid if the process dies
// at any byte. cmd/partload/load/DESIGN.md describes the format.
package ledger

import (
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/content"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
)

// version is the version of the ledger format. It also covers the bytes that package content generates from a seed.
const version = 1

// Head is the first line of a run.
type Head struct {
	Version   int          `json:"ledger"`
	Began     time.Time    `json:"began"`
	Seed      content.Seed `json:"seed"`
	Dialect   string       `json:"dialect"`
	Region    string       `json:"region,omitempty"`
	Endpoints []string     `json:"endpoints"`
	Bucket    string       `json:"bucket"`
	Prefix    string       `json:"prefix"` // the prefix of all keys of the run

	Encryption  string `json:"encryption,omitempty"`
	VirtualHost bool   `json:"virtual_host,omitempty"`

	spans []span // where File.Heads found the lines for these keys
}

// headStart is the start of an encoded Head, and therefore of every ledger.
const headStart = `{"ledger":`

// The operations of an intent.
const (
	Put      = "put" // writes an object, or a part if Upload is set
	Delete   = "delete"
	Initiate = "initiate"
	Complete = "complete"
	Abort    = "abort"
)

// Intent is one write request. Each retry is a separate intent.
type Intent struct {
	Do              string         `json:"do,omitempty"`
	Key             string         `json:"key,omitempty"`
	Upload          string         `json:"upload,omitempty"`
	Part            int            `json:"part,omitempty"` // counted from 0
	content.Content                // for Put
	Parts           content.Object `json:"parts,omitempty"` // for Complete
}

// Object returns the content of the key or part after the intent takes effect, or nil if there is none.
func (i Intent) Object() content.Object {
	if i.Do == Put {
		return content.Object{i.Content}
	}
	return i.Parts
}

// End is how a write ended.
type End string

// The values of End.
const (
	OK      End = "ok"      // acknowledged
	Refused End = "refused" // it has no effect
	Unknown End = "unknown" // it may take effect at any time, or never
)

// EndOf classifies the error that a write returned.
func EndOf(err error) End {
	var network *net.OpError
	switch status := qsclient.StatusOf(err); {
	case err == nil:
		return OK
	case status == http.StatusNotImplemented:
		return Refused
	case status/100 == 4 && status != http.StatusRequestTimeout, errors.As(err, &network) && network.Op == "dial":
		return Refused
	}
	return Unknown
}

// Outcome is the result of an intent.
type Outcome struct {
	End       End    `json:"end,omitempty"`
	Node      int    `json:"node,omitempty"` // the endpoint, counted from 1
	RequestID string `json:"request_id,omitempty"`
	Opened    string `json:"opened,omitempty"`    // the upload that Initiate opened
	Encrypted bool   `json:"encrypted,omitempty"` // the store said so, and its ETag need not be the MD5
}

// record is a line with an intent or an outcome. Within a run, an intent and its outcome have the same N.
type record struct {
	N  int64   `json:"n"`
	At float64 `json:"at"` // seconds since the start of the run; informational
	Intent
	Outcome
}

// Recorder stores the records of a run. It is safe for concurrent use.
type Recorder interface {
	// Begin returns once the intent would survive a crash of the process. After an error the request must not be sent.
	Begin(Intent) (n int64, err error)
	End(n int64, o Outcome) error
}
