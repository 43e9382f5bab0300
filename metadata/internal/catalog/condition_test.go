package catalog

import (
	"errors"
	"testing"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

func TestConditions(t *testing.T) {
	o := &objects.Object{ETag: "1"}
	for _, tc := range []struct {
		i              objects.Condition
		missing, there error
	}{
		{objects.Condition{}, nil, nil},
		{objects.Condition{Kind: objects.IfAbsent}, nil, txn.ErrPrecondition},
		{objects.Condition{Kind: objects.IfPresent}, txn.ErrObjectNotFound, nil},
		{objects.Condition{Kind: objects.IfETag, ETag: "1"}, txn.ErrObjectNotFound, nil},
		{objects.Condition{Kind: objects.IfETag, ETag: "2"}, txn.ErrObjectNotFound, txn.ErrPrecondition},
		{objects.Condition{Kind: objects.IfOtherETag, ETag: "1"}, nil, txn.ErrPrecondition},
		{objects.Condition{Kind: objects.IfOtherETag, ETag: "2"}, nil, nil},
	} {
		if missing, there := tc.i.Judge(nil), tc.i.Judge(o); !errors.Is(missing, tc.missing) || !errors.Is(there, tc.there) {
			t.Errorf("%+v: %v of nothing, %v of an object; want %v, %v", tc.i, missing, there, tc.missing, tc.there)
		}
	}
}

// Every command that creates an object evaluates its condition when it is applied. A refused command changes
// nothing, and a duplicate of it is refused even if the condition holds by then.
func TestCommandsEvaluateTheirConditionWhenApplied(t *testing.T) {
	absent := objects.Condition{Kind: objects.IfAbsent}
	b := newStockedBench(t)
	ref := b.open(1, "k")
	b.must(commitOf(ref, testPart(1, 5, b.attempt(1))))
	b.putSmall(2, "source")
	commands := func(n uint64) []txn.Command {
		c := b.copyOf("source", "k")
		c.If = absent
		return []txn.Command{
			&objects.PutObjectCommand{PutObject: objects.PutObject{Bucket: "b", Key: "k", ID: testUpload(10 + n), Part: testPart(0, 7, b.attempt(10+n)), If: absent}},
			c,
			&objects.CompleteUploadCommand{Request: testRequest(100 + n), CompleteUpload: objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{Number: 1}}, If: absent}},
		}
	}
	b.putSmall(3, "k")
	refused := commands(0)
	before := b.rows(txn.RowObject)
	for _, cmd := range refused {
		b.want(cmd, txn.ErrPrecondition)
	}
	b.must(&objects.DeleteObject{Request: testRequest(90), Bucket: "b", Key: "k"})
	for _, cmd := range refused {
		b.want(cmd, txn.ErrPrecondition)
	}
	if after := b.rows(txn.RowObject); after != before-1 || b.rows(txn.RowUpload) != 1 {
		t.Errorf("%d objects, %d before one was deleted; %d open uploads", after, before, b.rows(txn.RowUpload))
	}
	for n, cmd := range commands(1) {
		b.must(cmd)
		b.must(cmd)
		b.want(commands(uint64(n) + 2)[n], map[bool]error{true: txn.ErrPrecondition}[n < 2])
		b.must(&objects.DeleteObject{Request: testRequest(uint64(n) + 91), Bucket: "b", Key: "k"})
	}
}

// The condition is in the upload's row, so snapshots and backups have it too.
func TestCompleteEvaluatesTheConditionOfItsUpload(t *testing.T) {
	b := newStockedBench(t)
	ref := objects.UploadRef{Bucket: "b", Key: "k", ID: testUpload(1)}
	absent := objects.Optional{UploadIf: objects.Condition{Kind: objects.IfAbsent}}
	b.must(&objects.CreateUpload{Upload: objects.Upload{UploadRef: ref, Optional: absent}})
	b.must(commitOf(ref, testPart(1, 5, b.attempt(1))))
	complete := func(n uint64) txn.Command {
		request := objects.CompleteUpload{UploadRef: ref, Parts: []objects.CompletePart{{Number: 1}}}
		return &objects.CompleteUploadCommand{Request: testRequest(n), CompleteUpload: request}
	}
	b.putSmall(2, "k")
	b.want(complete(100), txn.ErrPrecondition)
	b.must(&objects.DeleteObject{Request: testRequest(90), Bucket: "b", Key: "k"})
	b.want(complete(100), txn.ErrPrecondition) // a duplicate
	b.must(complete(101))
	b.must(complete(102)) // the client's retry
}

func TestEncodingOfUploadCondition(t *testing.T) {
	const encoded = "\x80\x08\x03\x01e"
	want := objects.Optional{UploadIf: objects.Condition{Kind: objects.IfETag, ETag: "e"}}
	var c codec.Coder
	if want.CodeAlone(&c); string(c.Buf) != encoded || txn.Version(c.Needs) != txn.Version11 {
		t.Errorf("it encodes as %q and needs version %d", c.Buf, c.Needs)
	}
	var got objects.Optional
	if err := codec.Decode([]byte(encoded), got.CodeAlone); err != nil || got.UploadIf != want.UploadIf {
		t.Errorf("it decodes as %+v, %v", got, err)
	}
}
