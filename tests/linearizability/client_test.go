package linearizability

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/history"
	"github.com/partstore/partstore/internal/test/testnodes"
)

// errWrong reports an answer that is wrong whatever happened before.
var errWrong = errors.New("wrong answer")

// errDown reports that a node refused the connection, so that nothing was sent.
var errDown = errors.New("the node is down")

// performOnAny calls perform on the first node from i on that is not down, and also returns that node. Without
// this, a long outage would leave too many indefinite operations to check.
func (c *cluster) performOnAny(ctx context.Context, i int, in history.Input, body []byte) (history.Output, int, error) {
	for ; ; i = i%nodes + 1 {
		if out, err := c.perform(ctx, i, in, body); !errors.Is(err, errDown) {
			return out, i, err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// perform makes one request to node i and says what was answered. The error is errDown, or is
// about answers no history could excuse. Body is what PutPart and PutObject send.
func (c *cluster) perform(ctx context.Context, i int, in history.Input, body []byte) (history.Output, error) {
	if in.Kind == history.SetQuota {
		return c.setQuota(ctx, i, in)
	}
	d := dialects[in.Dialect]
	r := qsclient.Request{Bucket: bucket, Key: in.Key, Query: url.Values{}, Header: http.Header{}}
	if in.Upload != "" {
		r.Query.Set(d.uploadID, in.Upload)
	}
	if in.IfAbsent {
		r.Header.Set("If-None-Match", "*")
	}
	if in.IfETag != "" {
		r.Header.Set("If-Match", `"`+in.IfETag+`"`)
	}
	want := http.StatusOK
	switch in.Kind {
	case history.Initiate:
		r.Method = http.MethodPost
		r.Query.Set("uploads", "")
	case history.PutPart, history.PutObject:
		r.Method, r.Body, r.Size, want = http.MethodPut, bytes.NewReader(body), int64(len(body)), d.created
		if in.Kind == history.PutPart {
			r.Query.Set(d.partNumber, strconv.Itoa(in.Parts[0].Number))
		}
	case history.ListParts, history.GetObject:
		r.Method = http.MethodGet
	case history.HeadObject:
		r.Method = http.MethodHead
	case history.Complete:
		text := d.complete(in.Parts)
		r.Method, r.Body, r.Size, want = http.MethodPost, bytes.NewReader(text), int64(len(text)), d.created
		r.Header.Set("Content-Type", d.mediaType)
	case history.Abort, history.DeleteObject:
		r.Method, want = http.MethodDelete, http.StatusNoContent
	}
	if in.Bucket != "" {
		d.addVersioning(&r, in)
	}
	resp, err := d.send(c, ctx, i, r)
	if errors.Is(err, syscall.ECONNREFUSED) && ctx.Err() == nil {
		return history.Output{}, errDown
	}
	if err != nil {
		return history.Output{}, nil // no response, or only part of one
	}
	text := []byte(resp.Body)
	var out history.Output
	if resp.Status == want {
		out, err = d.understand(in.Kind, resp, text)
	} else {
		var why answer
		_ = d.unmarshal(text, &why) // answers to HEAD have no body
		if comesAtOnce(in, resp.Status, why.Code) {
			// Whoever asked again at once would leave more open than can be decided.
			pause(ctx, time.Second)
		}
		out, err = d.refusal(in, resp.Status, why)
	}
	if err == nil && in.Bucket != "" && out.Outcome != history.Unknown {
		err = d.readVersioning(&out, in, resp.Header, text)
	}
	if err != nil {
		id := cmp.Or(resp.Header.Get("X-Qs-Request-Id"), resp.Header.Get("X-Amz-Request-Id"))
		err = fmt.Errorf("%s by %s, node %d: %w (request %s)", in.Kind, in.Dialect, i, err, id)
	}
	return out, err
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// comesAtOnce reports whether a node refused an operation without attempting it, because it lacks capacity or
// because the cluster version is too low for conditional writes.
func comesAtOnce(in history.Input, status int, code string) bool {
	return status == http.StatusInsufficientStorage || code == "SlowDown" || status == http.StatusServiceUnavailable && in.Conditional()
}

// understand reads the answer of an operation that succeeded.
func (d *dialect) understand(k history.Kind, resp testnodes.Response, text []byte) (out history.Output, err error) {
	out = history.Output{Outcome: history.OK, ETag: unquoted(resp.Header.Get("ETag"))}
	var a answer
	switch k {
	case history.Initiate:
		err = d.unmarshal(text, &a)
		out.Upload = a.UploadID
	case history.Complete:
		if out.ETag == "" {
			err = d.unmarshal(text, &a)
			out.ETag = unquoted(a.ETag)
		}
	case history.ListParts:
		err = d.unmarshal(text, &a)
		if a.Truncated || a.Count != nil && *a.Count != len(a.Parts) {
			err = errors.Join(err, fmt.Errorf("not the whole list: %s", text))
		}
		for _, p := range a.Parts {
			out.Parts = append(out.Parts, history.Part{Number: p.Number, Size: p.Size, ETag: unquoted(p.ETag)})
		}
	case history.GetObject:
		out.Parts, err = splitBodies(text)
	case history.HeadObject:
		out.Size, err = strconv.ParseInt(resp.Header.Get("Content-Length"), 10, 64)
	}
	if err != nil {
		err = fmt.Errorf("%w to %s: %w", errWrong, k, err)
	}
	return out, err
}

func unquoted(etag string) string { return strings.Trim(etag, `"`) }

// refusal reads an answer other than success. Of a 503 nothing is known, and
// each of the others must be the right one for the operation.
func (d *dialect) refusal(in history.Input, status int, why answer) (history.Output, error) {
	if outcome := d.versionedRefusal(in, status, why.Code); in.Bucket != "" && outcome != history.Unknown {
		return history.Output{Outcome: outcome}, nil
	}
	absent := d.noObject
	if in.Upload != "" {
		absent = d.noUpload
	}
	switch {
	case status == http.StatusServiceUnavailable, status == http.StatusInsufficientStorage:
		return history.Output{}, nil
	case status == http.StatusNotFound && (why.Code == absent || in.Kind == history.HeadObject || in.IfETag != "" && why.Code == d.noObject):
		return history.Output{Outcome: history.NotFound}, nil
	case status == http.StatusPreconditionFailed && in.Conditional(),
		status == http.StatusBadRequest && in.Kind == history.Complete && slices.Contains(d.badParts, why.Code):
		return history.Output{Outcome: history.Refused}, nil
	}
	return history.Output{}, fmt.Errorf("%w: status %d %s: %s", errWrong, status, why.Code, why.Message)
}
