package qingstor

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// fetchObject creates an object by downloading it from another server.
func (c *call) fetchObject(ctx context.Context) error {
	if c.Fetcher == nil {
		return errNotImplemented
	}
	if err := c.noBody(); err != nil {
		return err
	}
	attributes, err := readAttributes(c.r.Header)
	if err != nil {
		return err
	}
	source, err := fetchURL(c.r.Header.Get(fetchSource))
	if err != nil {
		return err
	}
	if err := c.checkReplaced(ctx); err != nil {
		return err
	}
	body, err := c.Fetcher.Open(ctx, source)
	if err != nil {
		return err
	}
	defer body.Close()
	if body.Size > metadata.MaxPartSize {
		return front.ErrBodyTooLarge
	}
	if attributes["content-type"] == "" {
		if err := keep(attributes, "content-type", http.Header{"Content-Type": body.Header["Content-Type"]}); err != nil {
			return err
		}
	}
	return c.created(c.Objects.Put(ctx, c.draft(c.addr.key, attributes), object.Payload{Body: body, Size: body.Size}))
}

// checkReplaced evaluates the only condition that a fetch supports. The condition applies to the object that will
// be replaced, not to the source, and fails if there is no such object. It is not evaluated again for an object
// that is written while the source is being read.
func (c *call) checkReplaced(ctx context.Context) error {
	date := c.r.Header.Get("X-Qs-Fetch-If-Unmodified-Since")
	if _, err := http.ParseTime(date); err != nil {
		return nil // as with other dates, one that cannot be read does not count
	}
	unmodified := object.Conditions{UnmodifiedSince: date}
	o, err := c.Objects.Stat(ctx, c.target())
	if errors.Is(err, metadata.ErrObjectNotFound) || err == nil && unmodified.Judge(o) != object.Hold {
		return object.ErrPrecondition
	}
	return err
}

// fetchURL parses the source URL, which may be percent-encoded as a whole. The default scheme is http.
func fetchURL(text string) (*url.URL, error) {
	if !strings.Contains(text, "://") {
		text = decodeLeniently(text)
	}
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	text, _, _ = strings.Cut(text, "#") // drop the fragment
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
		return nil, object.Refuse(object.ErrInvalid, "The source must be an HTTP or HTTPS URL without credentials")
	}
	return u, nil
}
