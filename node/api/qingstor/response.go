package qingstor

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"net/http"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/node/api"
)

// errorHelp is the url member of error bodies: where the codes are explained.
const errorHelp = "http://docs.qingcloud.com/qingstor/api/common/error_code.html"

// The formats of times in JSON bodies.
const (
	timeMillis  = "2006-01-02T15:04:05.000Z"
	timeSeconds = "2006-01-02T15:04:05Z"
)

// empty answers without a body.
func (c *call) empty(status int) error { return api.Empty(c.w, status, nil) }

// json responds with v. Clients compare the content type exactly, and do not read a body without Content-Length.
func (c *call) json(status int, v any) error {
	var b bytes.Buffer // MarshalWrite fills it directly; a json.Encoder would first grow a buffer of its own
	if err := jsonv2.MarshalWrite(&b, v, json.DefaultOptionsV1(), jsontext.EscapeForHTML(false)); err != nil {
		return err
	}
	b.WriteByte('\n')
	if status == http.StatusOK {
		if err := api.HoldResponse(c.r, c.body, b.Cap()); err != nil {
			return err
		}
	}
	return api.Document(c.w, status, "application/json", b.Bytes())
}

// Refuse implements api.Call.
func (c *call) Refuse(err error) api.Refusal {
	row := rowOf(err)
	return api.Refusal{Status: row.status, Code: row.code, Answer: func() { c.answerError(row, err) }}
}

func (c *call) answerError(row errorRow, err error) {
	if row.status == http.StatusMethodNotAllowed {
		c.w.Header().Set("Allow", allowedMethods(c.addr.level))
	}
	tellMarker(c.w.Header(), err)
	if c.r.Method == http.MethodHead {
		// A Content-Type makes SDKs try to parse even an empty body.
		_ = c.empty(row.status)
		return
	}
	_ = c.json(row.status, map[string]string{
		"code":       row.code,
		"message":    messageOf(err, row),
		"request_id": c.id,
		"url":        errorHelp,
	})
}

// ServeStarting tells clients that the node is unavailable because it has not found its cluster yet.
func ServeStarting(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Retry-After", "1")
	turnAway(w, r, http.StatusServiceUnavailable, "service_unavailable", "The node is starting.")
}

// ServeUnencrypted responds to a plain HTTP request on a port that requires TLS.
func ServeUnencrypted(w http.ResponseWriter, r *http.Request) {
	turnAway(w, r, http.StatusBadRequest, "invalid_request", front.TLSRequired)
}

// turnAway answers a request that no handler has seen, and ends its connection.
func turnAway(w http.ResponseWriter, r *http.Request, status int, code, message string) {
	w.Header().Set("Connection", "close")
	text, _ := json.Marshal(map[string]string{"code": code, "message": message, "request_id": "", "url": ""}) // strings never fail
	front.NewBody(r, 0).Leave(w, func() { _ = api.Document(w, status, "application/json", text) })
}

func jsonTime(t time.Time) string { return t.UTC().Format(timeMillis) }

func quoted(etag string) string { return `"` + etag + `"` }
