package replicate

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/s3header"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/remote"
)

const (
	metaPrefix    = "X-Amz-Meta-"
	classHeader   = "X-Amz-Storage-Class"
	modeHeader    = "X-Amz-Object-Lock-Mode"
	untilHeader   = "X-Amz-Object-Lock-Retain-Until-Date"
	taggingHeader = "X-Amz-Tagging"
	holdHeader    = "X-Amz-Object-Lock-Legal-Hold"

	namespace  = "http://s3.amazonaws.com/doc/2006-03-01/"
	timeLayout = "2006-01-02T15:04:05.000Z"
)

var lockModes = map[metadata.LockMode]string{metadata.Governance: "GOVERNANCE", metadata.Compliance: "COMPLIANCE"}

// mark identifies a request as replication; see Admit.
func (l link) mark(r remote.Request) remote.Request {
	header := http.Header{Header: {feedText(l.consumer.Feed)}}
	maps.Copy(header, r.Header)
	r.Header = header
	return r
}

// do sends a request about an object, and returns the headers of the response. what completes "cannot".
func (l link) do(ctx context.Context, what string, r remote.Request) (http.Header, error) {
	resp, err := l.dest.Do(ctx, l.mark(r))
	return headersOf(what, r, resp, err)
}

// headersOf checks and closes the response to a request about an object.
func headersOf(what string, r remote.Request, resp *http.Response, err error) (http.Header, error) {
	if err != nil {
		return nil, fmt.Errorf("cannot %s: %w", what, err)
	}
	if r.Method != http.MethodPut && resp.Header.Get("Last-Modified") != "" || resp.Header.Get("Etag") != "" {
		return resp.Header, resp.Body.Close()
	}
	return nil, errors.Join(fmt.Errorf("cannot %s: %w: it has no ETag", what, remote.ErrNotS3), resp.Body.Close())
}

// call sends a request, and reads the XML response into into unless that is nil.
func (l link) call(ctx context.Context, what string, r remote.Request, into any) error {
	if err := l.dest.XML(ctx, l.mark(r), into); err != nil {
		return fmt.Errorf("cannot %s: %w", what, err)
	}
	return nil
}

// send is call with a document as the request's body.
func (l link) send(ctx context.Context, what string, r remote.Request, document any) error {
	text, err := xml.Marshal(document)
	if err != nil {
		return err
	}
	sum := md5.Sum(text)
	header := http.Header{"Content-Type": {"application/xml"}, "Content-Md5": {base64.StdEncoding.EncodeToString(sum[:])}}
	maps.Copy(header, r.Header)
	r.Header, r.Body, r.Size = header, bytes.NewReader(text), int64(len(text))
	return l.call(ctx, what, r, nil)
}

// remoteObject is the destination's current object under a key.
type remoteObject struct {
	header http.Header
	stamp  stamp // zero unless replication wrote it
}

// head returns nil if the destination has no such object. A proxy's 404 looks the same, so it is
// confirmed if there is any doubt, and always with certain.
func (l link) head(ctx context.Context, key string, certain bool) (*remoteObject, error) {
	look := remote.Request{Method: http.MethodHead, Key: key}
	header, err := l.do(ctx, "look up the copy", look)
	refusal, _ := errors.AsType[*remote.Error](err)
	absent := remote.Status(err) == http.StatusNotFound
	if remote.Status(err) == http.StatusBadRequest || absent && (certain || refusal.Header.Get("X-Amz-Request-Id") == "") {
		look.Method = http.MethodGet // only its response says why
		_, why := l.do(ctx, "look up the copy", look)
		ofKey := remote.FromS3(why) && !slices.Contains(destinationCodes, remote.Code(why)) && !remote.AboutKMSKey(why)
		switch {
		case ofKey && remote.Status(why) == refusal.Status:
			return nil, nil // 400: the store cannot have this key, or a client wrote it with SSE-C
		case why == nil:
			return nil, errReplaced
		case remote.Status(why) == http.StatusNotFound && !remote.FromS3(why):
			if page, err := l.dest.Browse(ctx, remote.Query{Prefix: key, Limit: 1}); err == nil && (len(page.Entries) == 0 || page.Entries[0].Key != key) {
				return nil, nil // the store is there, and merely sends no error documents
			}
			return nil, fmt.Errorf("%w: %w", remote.ErrNotS3, why)
		}
		return nil, why
	}
	switch status := remote.Status(err); {
	case status == http.StatusNotFound:
		return nil, nil
	case status == http.StatusForbidden: // the response to HEAD does not say why
		return nil, fmt.Errorf("%w; check the target's key and its permissions, and whether the destination should be a replica or was promoted", err)
	case err != nil:
		return nil, err
	}
	s, _ := parseStamp(header.Get(stampHeader), key)
	return &remoteObject{header, s}, nil
}

// wrote reports whether an object is a copy from this source.
func (l link) wrote(have *remoteObject) bool { return have.stamp.source == feedText(l.consumer.Feed) }

// isCopy reports whether the destination already has the bytes and metadata of an object. An equal
// object that replication did not write counts too, unless it would have to be deleted later.
func (l link) isCopy(have *remoteObject, want goal) bool {
	o := want.object
	// Some stores describe a gzip object as they would send it, decompressed. Asking them not to would
	// make proxies compress other objects.
	sized := have.header.Get("Content-Length") == fmt.Sprint(o.Size)
	if have.stamp != (stamp{}) || want.owned {
		return (sized || o.Headers["content-encoding"] != "") && l.wrote(have) && have.stamp.content == newStamp(l.consumer.Feed, o).content
	}
	if !sized {
		return false
	}
	stored := http.Header{}
	for name, values := range have.header {
		if strings.HasPrefix(name, metaPrefix) || s3header.IsStored(name) {
			stored[name] = values
		}
	}
	return object.Unquote(have.header.Get("Etag")) == o.ETag && maps.EqualFunc(stored, metadataHeaders(o), slices.Equal) &&
		have.encryptsAs(l.plan.ordinaryEncryption(o))
}

// metadataHeaders returns the standard headers and the user metadata of an object.
func metadataHeaders(o *metadata.Object) http.Header {
	h := http.Header{"Content-Type": {"binary/octet-stream"}}
	for _, name := range s3header.Stored {
		if value := o.Headers[name]; value != "" {
			h.Set(name, value)
		}
	}
	for name, value := range object.Attributes(o.Headers).User() {
		h.Set(metaPrefix+name, value)
	}
	return h
}

// creationHeaders returns what PutObject and CreateMultipartUpload say about a copy.
func (l link) creationHeaders(want goal) http.Header {
	o := want.object
	h := metadataHeaders(o)
	s := newStamp(l.consumer.Feed, o)
	if l.tracks() { // a leader of an earlier release would not recognize the copy
		s.change = want.change
	}
	h.Set(stampHeader, s.String())
	if class := want.rule.StorageClass; class != "" {
		h.Set(classHeader, class)
	} else if class := object.Attributes(o.Headers).StorageClass(); class != object.Standard {
		h.Set(classHeader, class)
	}
	l.plan.ordinaryEncryption(o).SetHeader(h)
	if len(o.Tags) > 0 {
		tags := url.Values{}
		for key, value := range o.Tags {
			tags.Set(key, value)
		}
		h.Set(taggingHeader, strings.ReplaceAll(tags.Encode(), "+", "%20"))
	}
	if l.retained(o) {
		h.Set(modeHeader, lockModes[o.Lock.Mode])
		h.Set(untilHeader, o.Lock.Until.UTC().Format(timeLayout))
	}
	if o.Lock.Hold == metadata.HoldOn {
		h.Set(holdHeader, "ON")
	}
	return h
}

// retained reports whether an object's retention has yet to end. Stores refuse a date in the past.
func (l link) retained(o *metadata.Object) bool {
	return o.Lock.Mode != 0 && o.Lock.Until.After(l.Objects.Now().Add(time.Second))
}
