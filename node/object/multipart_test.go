package object_test

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// Older nodes would complete the upload without its condition.
func TestConditionOfAnUploadNeedsVersion11(t *testing.T) {
	absent := metadata.Condition{Kind: metadata.IfAbsent}
	for version, want := range map[metadata.Version]error{metadata.Version10: metadata.ErrNotYet, metadata.Version11: nil} {
		b := newACLBench(t, version)
		_, byService := b.service.CreateUpload(t.Context(), object.Draft{Bucket: "bucket", Key: "new", If: absent}, nil)
		byRegistry := b.registry.CreateUpload(t.Context(), metadata.Upload{
			UploadRef: metadata.UploadRef{Bucket: "bucket", Key: "new", ID: layout.NewUploadID()}, Optional: metadata.Optional{UploadIf: absent},
		})
		if !errors.Is(byService, want) || !errors.Is(byRegistry, want) {
			t.Errorf("version %d: the service returns %v and the registry %v, want %v", version, byService, byRegistry, want)
		}
	}
}
