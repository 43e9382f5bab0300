package object

import (
	"encoding/base64"
	"errors"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
)

// versioned is a registry whose Require returns err, to simulate an old cluster version.
type versioned struct {
	Registry
	err error
}

func (v versioned) Require(metadata.Version) error { return v.err }

func sealer(t *testing.T, err error, keys ...byte) *Service {
	t.Helper()
	text := ""
	for _, key := range keys {
		text += base64.StdEncoding.EncodeToString(append(make([]byte, 31), key)) + " "
	}
	ring, parsed := sealing.ParseRing(text)
	if parsed != nil {
		t.Fatal(parsed)
	}
	return New(Config{Registry: versioned{err: err}, Sealing: ring})
}

func TestDataKeysOpenWhereTheyBelong(t *testing.T) {
	id, sseS3 := layout.NewUploadID(), sse.Mode{Algorithm: sse.S3}
	key, sealed, err := sealer(t, nil, 1).keyForWrite(t.Context(), "b", id, sseS3, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := sealer(t, nil, 2, 1).openDataKey(t.Context(), id, sealed); err != nil || *got != *key {
		t.Errorf("a node with a newer key in front: %v", err)
	}
	old := metadata.Object{ID: id, Optional: metadata.Optional{DataKey: sealed}}
	if renewed, err := sealer(t, nil, 2, 1).reseal(t.Context(), old, sseS3); err != nil {
		t.Error(err)
	} else if got, err := sealer(t, nil, 2).openDataKey(t.Context(), id, renewed); err != nil || *got != *key {
		t.Errorf("a copy still needs the old sealing key: %v", err)
	}
	if _, err := sealer(t, nil, 2).openDataKey(t.Context(), id, sealed); !errors.Is(err, metadata.ErrUnavailable) {
		t.Errorf("a node without the sealing key: %v", err)
	}
	if _, err := sealer(t, nil, 1).openDataKey(t.Context(), layout.NewUploadID(), sealed); err == nil || errors.Is(err, metadata.ErrUnavailable) {
		t.Errorf("in the row of another upload: %v", err)
	}
	if got, err := sealer(t, nil).openDataKey(t.Context(), id, nil); got != nil || err != nil {
		t.Errorf("of nothing: %v, %v", got, err)
	}
	if _, _, err := sealer(t, nil).keyForWrite(t.Context(), "b", id, sseS3, nil); !errors.Is(err, ErrNoSealingKey) {
		t.Errorf("without a sealing key: %v", err)
	}
	if _, _, err := sealer(t, metadata.ErrNotYet, 1).keyForWrite(t.Context(), "b", id, sseS3, nil); !errors.Is(err, metadata.ErrNotYet) {
		t.Errorf("before the cluster has the version: %v", err)
	}
}
