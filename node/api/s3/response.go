package s3

import (
	"bytes"
	"encoding/xml"
	"errors"
	"net/http"
	"time"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/api"
)

// namespace is the XML namespace of all responses except errors.
const namespace = "http://s3.amazonaws.com/doc/2006-03-01/"

// timeForm is the format of times in XML.
const timeForm = "2006-01-02T15:04:05.000Z"

// empty answers without a body.
func (c *call) empty(status int) error { return api.Empty(c.w, status, nil) }

// xml answers 200 with a document.
func (c *call) xml(v any) error {
	if c.keptAlive {
		return c.finishKeptAlive(v)
	}
	text, err := encodeXML(v)
	if err == nil {
		err = api.HoldResponse(c.r, c.body.Body, cap(text))
	}
	if err != nil {
		return err
	}
	return api.Document(c.w, http.StatusOK, xmlType, text)
}

const xmlType = "application/xml"

// writeXML responds with a document. It sets Content-Length, because clients do not read a body without it.
func writeXML(w http.ResponseWriter, status int, v any) error {
	text, err := encodeXML(v)
	if err != nil {
		return err
	}
	return api.Document(w, status, xmlType, text)
}

func encodeXML(v any) ([]byte, error) {
	b := bytes.NewBufferString(xml.Header)
	err := xml.NewEncoder(b).Encode(v)
	return b.Bytes(), err
}

// errorAnswer has no namespace, unlike all other answers.
type errorAnswer struct {
	XMLName   xml.Name `xml:"Error"`
	Code      signature.Code
	Message   string
	Details   []detail
	Key       string `xml:",omitempty"`
	Bucket    string `xml:"BucketName,omitempty"`
	Resource  string
	RequestID string `xml:"RequestId"`
	HostID    string `xml:"HostId"`
}

// detail is an element with a name of its own.
type detail struct {
	XMLName xml.Name
	Value   string `xml:",chardata"`
}

// Refuse implements api.Call.
func (c *call) Refuse(err error) api.Refusal {
	row := rowOf(err)
	return api.Refusal{Status: row.status, Code: string(row.code), Answer: func() { c.answerError(err, row) }, InBody: c.keptAlive}
}

func (c *call) answerError(err error, row errorRow) {
	if errors.Is(err, errMethodNotAllowed) {
		c.w.Header().Set("Allow", allowedMethods(c.addr.level))
	}
	if c.r.Method == http.MethodHead {
		_ = c.empty(row.status)
		return
	}
	message, more := wordsOf(c.nameCondition(err), row)
	answer := errorAnswer{
		Code: row.code, Message: message, Key: c.addr.key, Bucket: c.addr.bucket,
		Resource: c.addr.path, RequestID: c.id, HostID: c.id,
	}
	for _, d := range more {
		answer.Details = append(answer.Details, detail{xml.Name{Local: d.Name}, d.Value})
	}
	if c.keptAlive {
		_ = c.finishKeptAlive(answer) // front.Answer records a failure
		return
	}
	_ = writeXML(c.w, row.status, answer)
}

func httpTime(t time.Time) string { return t.UTC().Format(http.TimeFormat) }

func xmlTime(t time.Time) string { return t.UTC().Format(timeForm) }

func quoted(etag string) string { return `"` + etag + `"` }
