package replicate

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/remote"
)

const (
	metaPrefix       = "X-Amz-Meta-"
	classHeader      = "X-Amz-Storage-Class"
	encryptionHeader = "X-Amz-Server-Side-Encryption"
	modeHeader       = "X-Amz-Object-Lock-Mode"
	untilHeader      = "X-Amz-Object-Lock-Retain-Until-Date"
	holdHeader       = "X-Amz-Object-Lock-Legal-Hold"

	namespace  = "http://s3.amazonaws.com/doc/2006-03-01/"
	timeLayout = "2006-01-02T15:04:05.000Z"
)

// httpHeaders are the standard headers that S3 stores with an object.
var httpHeaders = append(slices.Clone(object.HTTPAttributes), "content-language")

var lockModes = map[metadata.LockMode]string{metadata.Governance: "GOVERNANCE", metadata.Compliance: "COMPLIANCE"}

// mark identifies a request as replication; see Admit.
func (l link) mark(r remote.Request) remote.Request {
	header := http.Header{Header: {feedText(l.consumer.Feed)}}
	maps.Copy(header, r.Header)
	r.Header = header
	return r
}

// do sends a request whose response has nothing but headers. what completes "cannot".
func (l link) do(ctx context.Context, what string, r remote.Request) (http.Header, error) {
	resp, err := l.dest.Do(ctx, l.mark(r))
	if err != nil {
		return nil, fmt.Errorf("cannot %s: %w", what, err)
	}
	return resp.Header, resp.Body.Close()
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

// head returns nil if the destination has no such object.
func (l link) head(ctx context.Context, key string) (*remoteObject, error) {
	header, err := l.do(ctx, "look up the copy", remote.Request{Method: http.MethodHead, Key: key})
	if remote.Status(err) == http.StatusBadRequest { // only the response to a GET says why
		_, why := l.do(ctx, "look up the copy", remote.Request{Method: http.MethodGet, Key: key})
		if remote.Status(why) == http.StatusBadRequest && remote.Code(why) != "" && !slices.Contains(destinationCodes, remote.Code(why)) {
			return nil, nil // the store cannot have this key, or a client wrote it with SSE-C
		}
		err = cmp.Or(why, err)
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
	if have.header.Get("Content-Length") != fmt.Sprint(o.Size) {
		return false
	}
	if have.stamp != (stamp{}) || want.owned {
		return l.wrote(have) && have.stamp.content == newStamp(l.consumer.Feed, o).content
	}
	stored := http.Header{}
	for name, values := range have.header {
		if strings.HasPrefix(name, metaPrefix) || slices.Contains(httpHeaders, strings.ToLower(name)) {
			stored[name] = values
		}
	}
	return object.Unquote(have.header.Get("Etag")) == o.ETag && maps.EqualFunc(stored, metadataHeaders(o), slices.Equal) &&
		(len(o.DataKey) == 0 || have.header.Get(encryptionHeader) != "")
}

// metadataHeaders returns the standard headers and the user metadata of an object.
func metadataHeaders(o *metadata.Object) http.Header {
	h := http.Header{"Content-Type": {"binary/octet-stream"}}
	for _, name := range httpHeaders {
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
	h.Set(stampHeader, newStamp(l.consumer.Feed, o).String())
	if class := want.rule.StorageClass; class != "" {
		h.Set(classHeader, class)
	} else if class := object.Attributes(o.Headers).StorageClass(); class != object.Standard {
		h.Set(classHeader, class)
	}
	if len(o.DataKey) > 0 {
		h.Set(encryptionHeader, object.KeyAlgorithm)
	}
	if len(o.Tags) > 0 {
		tags := url.Values{}
		for key, value := range o.Tags {
			tags.Set(key, value)
		}
		h.Set("X-Amz-Tagging", strings.ReplaceAll(tags.Encode(), "+", "%20"))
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
