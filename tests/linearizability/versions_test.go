package linearizability

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/internal/test/history"
	"github.com/partstore/partstore/internal/test/testnodes"
	"github.com/partstore/partstore/node/admin"
)

// newVersionedWork creates a bucket with versioning and object lock, and returns a history on it.
func newVersionedWork(ctx context.Context, c *cluster, name string, seed uint64) (*work, error) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	r := qsclient.Request{Method: http.MethodPut, Bucket: name, Header: http.Header{"X-Amz-Bucket-Object-Lock-Enabled": {"true"}}}
	var resp testnodes.Response
	var err error
	c.Eventually("a new cluster raises its version", func() bool {
		resp, err = c.sendS3(ctx, 1, r)
		return resp.Status != http.StatusServiceUnavailable
	})
	if err != nil {
		return nil, fmt.Errorf("create bucket %s: %w", name, err)
	}
	if resp.Status != http.StatusOK && resp.Status != http.StatusConflict {
		return nil, fmt.Errorf("create bucket %s: status %d: %s", name, resp.Status, resp.Body)
	}
	return &work{c: c, rec: history.NewRecorder(), name: name, seed: seed, versioned: history.NewWorkload(name, maxSmallPart/2)}, nil
}

// chooseVersioned picks the next operation on a versioned bucket. The caller holds w.mu.
func (w *work) chooseVersioned(rnd *rand.Rand, speaks string) (in history.Input, body []byte) {
	in = w.versioned.Next(rnd)
	in.Dialect = speaks
	if in.Lock != (history.Lock{}) || in.Bypass || in.Kind == history.SetRetention || in.Kind == history.SetHold {
		in.Dialect = s3 // QingStor has no object lock
	}
	switch in.Kind {
	case history.PutObject, history.PutPart:
		body = w.body(rnd, maxSmallPart)
		in.Parts = []history.Part{partOf(1, body)}
	case history.Complete:
		in.Dialect = qingStor // S3 needs the ETag of each part
	}
	return in, body
}

// setQuota uses the admin API, and treats any failure as an unknown outcome.
func (c *cluster) setQuota(ctx context.Context, node int, in history.Input) (history.Output, error) {
	client := c.Admin(node)
	change := admin.QuotaChange{QuotaSubject: admin.QuotaSubject{Bucket: in.Bucket}, Bytes: &in.Quota.Bytes, Objects: &in.Quota.Objects}
	if _, err := client.SetQuota(ctx, change); err != nil {
		pause(ctx, time.Second)
		return history.Output{}, nil
	}
	return history.Output{Outcome: history.OK}, nil
}

var lockModes = map[history.Mode]string{history.Governance: "GOVERNANCE", history.Compliance: "COMPLIANCE"}

// addVersioning adds to a request what concerns versions and locks.
func (d *dialect) addVersioning(r *qsclient.Request, in history.Input) {
	r.Bucket = in.Bucket
	if in.Version != "" {
		r.Query.Set(d.versionID, in.Version)
	}
	if in.Bypass {
		r.Header.Set("X-Amz-Bypass-Governance-Retention", "true")
	}
	mode, until := lockModes[in.Lock.Mode], time.Unix(in.Lock.Until, 0).UTC().Format(time.RFC3339)
	switch {
	case in.Kind == history.ListVersions:
		r.Method, r.Query = http.MethodGet, url.Values{"versions": {""}, d.limit: {"1000"}}
	case in.Kind == history.SetHold:
		putDocument(r, "legal-hold", "<LegalHold><Status>"+map[bool]string{true: "ON", false: "OFF"}[in.Lock.Hold]+"</Status></LegalHold>")
	case in.Kind == history.SetRetention && mode == "":
		putDocument(r, "retention", "<Retention/>")
	case in.Kind == history.SetRetention:
		putDocument(r, "retention", "<Retention><Mode>"+mode+"</Mode><RetainUntilDate>"+until+"</RetainUntilDate></Retention>")
	case mode != "":
		r.Header.Set("X-Amz-Object-Lock-Mode", mode)
		r.Header.Set("X-Amz-Object-Lock-Retain-Until-Date", until)
	}
}

func putDocument(r *qsclient.Request, resource, text string) {
	sum := md5.Sum([]byte(text))
	r.Method, r.Body, r.Size = http.MethodPut, strings.NewReader(text), int64(len(text))
	r.Query.Set(resource, "")
	r.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
}

// readVersioning adds to out what a definite response says about versions and locks.
func (d *dialect) readVersioning(out *history.Output, in history.Input, h http.Header, text []byte) (err error) {
	out.Version, out.Marker = h.Get(d.prefix+"Version-Id"), h.Get(d.prefix+"Delete-Marker") == "true"
	switch {
	case out.Outcome != history.OK:
	case in.Kind == history.ListVersions:
		out.Versions, err = d.versions(text)
	case in.Dialect == s3 && (in.Kind == history.GetObject || in.Kind == history.HeadObject):
		out.Lock, err = lockOf(h)
	}
	if err != nil {
		return fmt.Errorf("%w to %s: %w", errWrong, in.Kind, err)
	}
	return nil
}

func lockOf(h http.Header) (*history.Lock, error) {
	lock := &history.Lock{Hold: h.Get("X-Amz-Object-Lock-Legal-Hold") == "ON"}
	for mode, name := range lockModes {
		if h.Get("X-Amz-Object-Lock-Mode") == name {
			until, err := time.Parse(time.RFC3339, h.Get("X-Amz-Object-Lock-Retain-Until-Date"))
			lock.Mode, lock.Until = mode, until.Unix()
			return lock, err
		}
	}
	return lock, nil
}

var errTruncated = errors.New("the version listing is truncated")

func qingStorVersions(text []byte) (versions []history.Version, err error) {
	var page struct {
		HasMore bool `json:"has_more"`
		Keys    []struct {
			Key, ETag string
			VersionID string `json:"version_id"`
		}
	}
	if err = json.Unmarshal(text, &page); page.HasMore {
		return nil, errTruncated
	}
	for _, v := range page.Keys {
		versions = append(versions, history.Version{Key: v.Key, ID: v.VersionID, ETag: v.ETag})
	}
	return versions, err
}

func s3Versions(text []byte) (versions []history.Version, err error) {
	var page struct {
		IsTruncated bool
		Elements    []struct { // versions and delete markers, in their common order
			Key, ETag string
			VersionID string `xml:"VersionId"`
		} `xml:",any"`
	}
	if err = xml.Unmarshal(text, &page); page.IsTruncated {
		return nil, errTruncated
	}
	for _, v := range page.Elements {
		if v.Key != "" {
			versions = append(versions, history.Version{Key: v.Key, ID: v.VersionID, ETag: unquoted(v.ETag)})
		}
	}
	return versions, err
}

// versionedRefusal returns the outcome of a refusal that only a versioned bucket gives, or Unknown.
func (d *dialect) versionedRefusal(in history.Input, status int, code string) history.Outcome {
	changes := in.Version != "" && !in.Kind.Reads()
	switch {
	case status == http.StatusForbidden && code == d.overQuota:
		return history.OverQuota
	case status == http.StatusForbidden && code == d.locked && changes:
		return history.Locked
	case status == http.StatusNotFound && code == d.noVersion && in.Version != "",
		status == http.StatusMethodNotAllowed && in.Version != "": // a delete marker
		return history.NotFound
	}
	return history.Unknown
}
