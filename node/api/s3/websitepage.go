package s3

import (
	"cmp"
	"context"
	"io"
	"maps"
	"net/http"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/fetch"
	"github.com/partstore/partstore/node/object"
)

// servePage applies the routing rules and the error document around serveKey.
func (v *visit) servePage(ctx context.Context) error {
	if rule, ok := v.site.Match(v.request.Key, 0); ok {
		return v.redirect(rule.Location(v.request))
	}
	err := v.serveKey(ctx)
	if err == nil || v.w.Status != 0 {
		return err
	}
	if rule, ok := v.site.Match(v.request.Key, rowOf(err).status); ok {
		if !rule.Rewrites() {
			return v.redirect(rule.Location(v.request))
		}
		err = v.sendObject(ctx, *rule.Redirect.Key, 0)
	}
	if v.site.Error == nil || !v.foundNothing(err) {
		return err
	}
	return v.sendErrorDocument(ctx, err)
}

// foundNothing reports whether an object was missing or private, so that another one can be sent.
func (v *visit) foundNothing(err error) bool {
	if err == nil || v.w.Status != 0 {
		return false
	}
	status := rowOf(err).status
	return status == http.StatusNotFound || status == http.StatusForbidden
}

// serveKey sends the requested object, the index of a folder, or the redirect to a folder.
func (v *visit) serveKey(ctx context.Context) error {
	key, index := v.request.Key, v.site.Index.Suffix
	if key == "" || strings.HasSuffix(key, "/") {
		return v.sendObject(ctx, key+index, 0)
	}
	err := v.sendObject(ctx, key, 0)
	if index = key + "/" + index; !v.foundNothing(err) || len(index) > maxKeyBytes {
		return err
	}
	switch _, _, errIndex := v.open(ctx, index, false); {
	case errIndex == nil:
		return v.redirect(http.StatusFound, v.request.Folder())
	case !v.foundNothing(errIndex):
		return errIndex
	}
	return err
}

// sendErrorDocument sends all of it: the range and the conditions were meant for another object.
func (v *visit) sendErrorDocument(ctx context.Context, cause error) error {
	maps.DeleteFunc(v.r.Header, func(name string, _ []string) bool { return name == "Range" || strings.HasPrefix(name, "If-") })
	row := rowOf(cause)
	v.w.Header().Set("X-Amz-Error-Code", string(row.code))
	err := v.sendObject(ctx, v.site.Error.Key, row.status)
	if err != nil && rowOf(err).status < http.StatusInternalServerError {
		return cause
	}
	return err
}

// open authorizes and looks up a key. Unlike the API, it reports that a key is missing to everyone
// who could read it. The reader is nil without withData.
func (v *visit) open(ctx context.Context, key string, withData bool) (info metadata.Object, o *object.Reader, err error) {
	if err := checkKey(key); err != nil {
		return info, nil, err
	}
	v.addr.level, v.addr.key = objectLevel, key
	switch err = v.authorise(ctx); {
	case err != nil:
	case withData:
		read := fetch.Read{Bucket: &v.bucket, Target: v.target(), Part: v.partNumber(), Header: v.r.Header}
		if o, err = v.Fetcher.ReadMirrored(ctx, v.Objects, read); err == nil {
			info, err = o.Info(), v.unlock(o, ownKey)
		}
	default:
		if info, err = v.Objects.Stat(ctx, v.target()); err == nil {
			err = admit(info, nil)
		}
	}
	return info, o, v.Objects.Doubt(v.revealAbsent(err))
}

// sendObject sends an object or its redirect. errorStatus is 0 except for the error document.
func (v *visit) sendObject(ctx context.Context, key string, errorStatus int) error {
	info, o, err := v.open(ctx, key, v.r.Method == http.MethodGet)
	if err != nil {
		return err
	}
	if location := info.Headers[object.WebsiteRedirect]; location != "" && errorStatus == 0 {
		if caching := info.Headers["cache-control"]; caching != "" {
			v.w.Header().Set("Cache-Control", caching)
		}
		return v.redirect(http.StatusMovedPermanently, location)
	}
	switch object.ReadConditions(v.r.Header, "").Judge(info) {
	case object.Fail:
		return object.ErrPrecondition
	case object.Fresh:
		v.writeAttributes(ctx, info)
		return v.empty(http.StatusNotModified)
	}
	wanted, err := v.wantedPiece(info, o)
	if err != nil {
		return err
	}
	var body io.ReadCloser
	if o != nil { // before the headers, so that an error page does not get the object's encoding and lifetime
		if body, err = o.Range(ctx, wanted.Offset, wanted.Length); err != nil {
			return err
		}
		defer body.Close()
		v.w.Gather(wanted.Length)
	}
	v.writeAttributes(ctx, info)
	wanted.describe(v.w.Header(), info.Size)
	if errorStatus != 0 { // a cache must not revalidate a later page against these
		v.w.Header().Del("ETag")
		v.w.Header().Del("Last-Modified")
	}
	v.w.WriteHeader(cmp.Or(errorStatus, wanted.status()))
	if body == nil {
		return nil
	}
	return api.Send(v.w, body, wanted.Length)
}

func (v *visit) redirect(status int, location string) error {
	v.w.Header().Set("Location", location)
	return v.empty(status)
}
