package qingstor

import (
	"context"
	"net/http"

	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/fetch"
	"github.com/partstore/partstore/node/object"
)

func checkMirror(_ *call, text []byte) (any, error) {
	m, err := readSetting[fetch.Mirror](text)
	if err != nil {
		return nil, err
	}
	return m, m.Validate()
}

func (c *call) putMirror(ctx context.Context) error {
	m, err := c.checkedSetting()
	if err != nil {
		return err
	}
	return api.Empty(c.w, http.StatusOK, c.Fetcher.SetMirror(ctx, c.Objects, c.subject(), c.bucket, m.(fetch.Mirror)))
}

// readMirrored opens an object. A missing one may come from the mirror source of the request's bucket.
func (c *call) readMirrored(ctx context.Context, t object.Target) (*object.Reader, error) {
	return c.Fetcher.ReadMirrored(ctx, c.Objects, fetch.Read{Bucket: &c.bucket, Target: t, Header: c.r.Header})
}
