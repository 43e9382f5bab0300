package replicate

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/cache"
	"github.com/partstore/partstore/internal/checksum"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/carry"
	"github.com/partstore/partstore/node/transfer/inflight"
	"github.com/partstore/partstore/node/transfer/remote"
)

const (
	checksumPrefix = "X-Amz-Checksum-"
	abortTimeout   = 5 * time.Second
	maxAbandoned   = 10_000
)

// checkEncryption refuses an object that cannot be read, or must not be sent in the clear.
func (l link) checkEncryption(o *metadata.Object) error {
	switch {
	case object.Attributes(o.Headers).Encrypted():
		return reject("the object is encrypted with a customer-provided key (SSE-C), so it cannot be read")
	case sse.Of(o.DataKey).Encrypts() && !l.dest.Secure():
		return reject("the object is encrypted (SSE-S3 or SSE-KMS), so it is sent only to a target with an https URL")
	}
	return nil
}

// upload writes a new copy. If the destination does not know the source's storage class or
// checksum algorithm, or has no tags, the copy goes without; Content-MD5 still protects the bytes.
func (l link) upload(ctx context.Context, want goal) (err error) {
	o := want.object
	header := l.creationHeaders(want)
	pieces, multipart := split(o, want.data.Parts)
	if multipart && l.Carriers.Shares(o.Size) {
		l.carriers = l.Carriers
	}
	for {
		if multipart {
			err = l.putMultipart(ctx, want.data, header, pieces)
		} else {
			_, err = l.put(ctx, "write the copy", want.data, remote.Request{Header: header}, pieces[0])
		}
		switch {
		case remote.Code(err) == "InvalidStorageClass" && want.rule.StorageClass == "" && header.Get(classHeader) != "":
			header.Del(classHeader)
		case pieces[0].checksum.Algorithm != 0 && refusesChecksum(err):
			withoutChecksums(pieces)
		case remote.Status(err) == http.StatusNotImplemented && header.Get(taggingHeader) != "":
			header.Del(taggingHeader)
		case remote.Code(err) == "InvalidPart" && l.carriers != nil: // a late duplicate of an encrypted part has another ETag
			l.carriers = nil
		case err == nil && sse.Of(o.DataKey).IsKMS():
			have, err := l.head(ctx, o.Key, false)
			return cmp.Or(err, checkEncrypted(have, o))
		default:
			return err
		}
	}
}

// refusesChecksum reports whether an error may mean that a checksum is unsupported. A checksum that
// does not match has other codes.
func refusesChecksum(err error) bool {
	e, ok := errors.AsType[*remote.Error](err)
	return ok && (e.Status == http.StatusNotImplemented ||
		(e.Code == "InvalidRequest" || e.Code == "InvalidArgument") && strings.Contains(strings.ToLower(e.Message), "checksum"))
}

// put sends one piece of an object as the body of r, and returns its ETag at the destination.
func (l link) put(ctx context.Context, what string, data *object.Snapshot, r remote.Request, p piece) (etag string, err error) {
	header := http.Header{}
	if p.md5 != nil {
		header.Set("Content-Md5", base64.StdEncoding.EncodeToString(p.md5))
	}
	maps.Copy(header, r.Header)
	if sum := p.checksum; sum.Algorithm != 0 {
		header.Set(checksumPrefix+sum.Algorithm.String(), checksum.Encode(sum.Sum))
	}
	r.Method, r.Key, r.Header = http.MethodPut, data.Object.Key, header
	part := carry.Part{Consumer: l.consumer, Dest: l.dest, Data: data, Span: object.Span{Offset: p.offset, Length: p.size}, Proof: "Etag"}
	resp, err := l.carriers.Send(ctx, part, l.mark(r))
	response, err := headersOf(what, r, resp, err)
	return response.Get("Etag"), err
}

type completion struct {
	XMLName xml.Name        `xml:"CompleteMultipartUpload"`
	Space   string          `xml:"xmlns,attr"`
	Parts   []completedPart `xml:"Part"`
}

type completedPart struct {
	PartNumber int
	ETag       string
	Checksum   *checksumElement
}

type checksumElement struct {
	XMLName xml.Name
	Value   string `xml:",chardata"`
}

func (l link) putMultipart(ctx context.Context, data *object.Snapshot, header http.Header, pieces []piece) error {
	o := &data.Object
	create := subresource(http.MethodPost, o.Key, "uploads")
	create.Header = header.Clone()
	finish := http.Header{}
	if sum := o.Checksum; pieces[0].checksum.Algorithm != 0 {
		create.Header.Set(checksumPrefix+"Algorithm", sum.Algorithm.String())
		if !sum.Composite {
			create.Header.Set(checksumPrefix+"Type", "FULL_OBJECT")
			finish.Set(checksumPrefix+"Type", "FULL_OBJECT")
			finish.Set(checksumPrefix+sum.Algorithm.String(), checksum.Encode(sum.Sum))
		}
	}
	created, err := l.startUpload(ctx, create)
	if err != nil {
		return err
	}
	err = l.putParts(ctx, data, created.ID, finish, pieces)
	if err != nil {
		l.abort(ctx, o.Key, created.ID)
	}
	return err
}

type startedUpload struct {
	ID  string `xml:"UploadId"`
	Key string
}

func (l link) startUpload(ctx context.Context, r remote.Request) (u startedUpload, err error) {
	if err = l.call(ctx, "start the upload", r, &u); err == nil && u.ID == "" {
		err = fmt.Errorf("cannot start the upload: %w", remote.ErrMalformed)
	}
	return u, err
}

// checkKey makes sure that the destination does not treat a key as a path. MinIO stores "/a" as
// "a", which would overwrite another copy. The start of an upload shows this, and changes nothing.
func (l link) checkKey(ctx context.Context, want goal) error {
	key := want.object.Key
	if name := "/" + strings.TrimSuffix(key, "/"); path.Clean(name) == name && key != "/" {
		return nil
	}
	if err := l.mayRead(ctx, want.object); err != nil {
		return err
	}
	create := subresource(http.MethodPost, key, "uploads")
	create.Header = l.creationHeaders(want) // a policy may require them
	create.Header.Del(classHeader)
	u, err := l.startUpload(ctx, create)
	if err != nil {
		return err
	}
	l.abort(ctx, key, u.ID)
	if u.Key != "" && strings.Count(u.Key, "/") != strings.Count(key, "/") { // XML cannot carry every character
		return reject("the destination would store the key as %.200q", u.Key)
	}
	return nil
}

func (l link) putParts(ctx context.Context, data *object.Snapshot, uploadID string, finish http.Header, pieces []piece) error {
	done := completion{Space: namespace, Parts: make([]completedPart, len(pieces))}
	err := inflight.EachPart(ctx, len(pieces), func(ctx context.Context, i int) error {
		p := pieces[i]
		query := url.Values{"uploadId": {uploadID}, "partNumber": {strconv.Itoa(i + 1)}}
		etag, err := l.put(ctx, fmt.Sprintf("write part %d", i+1), data, remote.Request{Query: query}, p)
		if err != nil {
			return err
		}
		part := completedPart{PartNumber: i + 1, ETag: etag}
		if sum := p.checksum; sum.Algorithm != 0 {
			part.Checksum = &checksumElement{xml.Name{Space: namespace, Local: "Checksum" + sum.Algorithm.String()}, checksum.Encode(sum.Sum)}
		}
		done.Parts[i] = part
		return nil
	})
	if err != nil {
		return err
	}
	complete := remote.Request{Method: http.MethodPost, Key: data.Object.Key, Query: url.Values{"uploadId": {uploadID}}, Header: finish}
	return l.send(ctx, "complete the upload", complete, done)
}

// abandonedUploads are the uploads that could not be aborted, usually because the destination was
// down. They are kept in memory only.
type abandonedUploads = cache.Map[abandonedKey, string]

type abandonedKey struct {
	metadata.ConsumerID
	key string
}

// abort ends an upload even if ctx has ended. If that fails, the key's next Sync tries again.
func (l link) abort(ctx context.Context, key, uploadID string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	err := l.call(ctx, "abort the upload", remote.Request{Method: http.MethodDelete, Key: key, Query: url.Values{"uploadId": {uploadID}}}, nil)
	if err == nil || remote.Status(err) == http.StatusNotFound {
		return
	}
	l.abandoned.Put(abandonedKey{l.consumer.ConsumerID, key}, uploadID, 1, maxAbandoned)
}

func (l link) abortAbandoned(ctx context.Context, key string) {
	if uploadID, _ := l.abandoned.Take(abandonedKey{l.consumer.ConsumerID, key}); uploadID != "" {
		l.abort(ctx, key, uploadID)
	}
}
