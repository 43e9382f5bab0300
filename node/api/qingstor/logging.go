package qingstor

import (
	"context"
	"net/http"

	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/bucketlog"
	"github.com/partstore/partstore/node/object"
)

type logging struct {
	Bucket *string `json:"target_bucket"`
	Prefix *string `json:"target_prefix"`
}

func checkLogging(_ *call, text []byte) (any, error) {
	l, err := readSetting[logging](text)
	if err != nil {
		return nil, err
	}
	if l.Bucket == nil || l.Prefix == nil {
		return nil, object.Refuse(errInvalidRequest, "A target_bucket and a target_prefix are required")
	}
	return bucketlog.Target{Bucket: *l.Bucket, Prefix: *l.Prefix}, nil
}

func (c *call) putLogging(ctx context.Context) error {
	t, err := c.checkedSetting()
	if err != nil {
		return err
	}
	return api.Empty(c.w, http.StatusOK, bucketlog.Enable(ctx, c.Objects, c.subject(), c.bucket, t.(bucketlog.Target)))
}
