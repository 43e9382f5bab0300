package object_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
	"github.com/partstore/partstore/node/object"
)

// anySourceRegistry accepts a copy of a source that it does not have.
type anySourceRegistry struct{ *metadatatest.Registry }

func (anySourceRegistry) CopyObject(_ context.Context, c metadata.CopyObject) (metadata.Object, error) {
	return c.Source, nil
}

func TestOnlySharedCopiesMayExceedTheSizeLimit(t *testing.T) {
	service := object.New(object.Config{Registry: anySourceRegistry{newVersionedBench(t).registry}, Now: time.Now})
	for _, tc := range []struct {
		anySize, appendable bool
		want                error
	}{{false, false, front.ErrBodyTooLarge}, {true, false, nil}, {true, true, front.ErrBodyTooLarge}} {
		source := func(context.Context) (metadata.Object, error) {
			return metadata.Object{Bucket: "bucket", Key: "key", Size: metadata.MaxPartSize + 1, Appendable: tc.appendable}, nil
		}
		_, err := service.Copy(t.Context(), object.Copy{Bucket: "bucket", Key: "copy", Source: source, ShareAnySize: tc.anySize})
		if !errors.Is(err, tc.want) {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}
